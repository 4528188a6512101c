name: CI
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the number of commits picks the slice
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 20
      # Ubuntu 24.04 forbids user namespaces to ordinary users, and drills in Docker need root.
      - name: CI
        if: github.event_name == 'push' || github.event_name == 'pull_request'
        run: sudo --set-home env "PATH=$PATH" bash .ci/run
      - name: Nightly run
        if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
        run: sudo --set-home env "PATH=$PATH" npm run nightly
      - if: always()
        run: sudo chown -R "$USER" reports
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: reports
          path: |
            docs/last-runs.md
            reports/nightly
