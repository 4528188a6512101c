# Checks each runbook that a pull request changes: `read` annotates its lines, and `compare` runs both versions.
name: Runbooks
on: pull_request
concurrency: { group: "runbooks-${{ github.ref }}", cancel-in-progress: true }
permissions:
  contents: read

jobs:
  drill:
    runs-on: ubuntu-24.04
    container: { image: "golang:1.26-bookworm", options: --privileged }
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with: { fetch-depth: 2, persist-credentials: false } # the merge commit, whose first parent is the base
      - name: Cache etcd
        uses: actions/cache@v4
        with:
          path: .drillbook-cache
          key: drillbook-programs-1-${{ hashFiles('package-lock.json', '__DRILLS__/**/drill.ts') }}
          restore-keys: drillbook-programs-
      - run: bash __DRILLS__/nightly.sh system
      - run: npm ci
      - run: bash __DRILLS__/nightly.sh pull-request HEAD~
      - if: always() && hashFiles('comment.md') != ''
        run: cat comment.md >>"$GITHUB_STEP_SUMMARY"
      - if: always() && hashFiles('comment.md') != ''
        id: upload
        uses: actions/upload-artifact@v4
        with: { name: runbooks, path: "comment.md\nshards", retention-days: 7, overwrite: true }
    outputs: { upload: "${{ steps.upload.outcome }}" }

  # A job of its own, so that the pull request's code never has a token that can write. Forks get only the job summary.
  comment:
    needs: drill
    if: ${{ !cancelled() && needs.drill.outputs.upload == 'success' && github.event.pull_request.head.repo.full_name == github.repository }}
    runs-on: ubuntu-24.04
    permissions: { pull-requests: write }
    steps:
      - uses: actions/download-artifact@v5
        with: { name: runbooks }
      - run: gh pr comment "$NUMBER" --body-file comment.md --edit-last --create-if-none
        env:
          { GH_TOKEN: "${{ github.token }}", GH_REPO: "${{ github.repository }}", NUMBER: "${{ github.event.number }}" }
