name: CI
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions: { contents: read }

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          fetch-depth: 0 # CI compares HEAD with the commits that passed on kind
          persist-credentials: false
      - run: bash scripts/in-image.sh bash .ci/run
      - if: always()
        uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        with: { name: reports, path: "scripts/nightly/last-runs.json\nreports/nightly", overwrite: true }
