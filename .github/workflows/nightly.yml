# Gives each slice of the nightly run a job. See CONTRIBUTING.md.
name: Nightly
on:
  schedule: [{ cron: "17 2 * * *" }]
  workflow_dispatch:
concurrency: nightly
permissions: { contents: read }
defaults:
  run: { shell: bash } # with pipefail

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs: { slices: "${{ steps.list.outputs.slices }}" }
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { persist-credentials: false }
      - id: list
        run: |
          slices=$(npm run --silent nightly -- --list --json | tail -n 1)
          echo "slices=$slices" >>"$GITHUB_OUTPUT"

  slice:
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix: { slice: "${{ fromJSON(needs.list.outputs.slices) }}" }
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { persist-credentials: false }
      - env: { SLICE: "${{ matrix.slice }}" }
        run: bash scripts/in-image.sh npm run nightly -- --only "$SLICE"
      - if: always()
        uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        with:
          {
            name: "slice-${{ strategy.job-index }}",
            path: "scripts/nightly/last-runs.json\nreports/nightly",
            overwrite: true,
          }
