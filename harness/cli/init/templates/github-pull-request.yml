# Runs each drill that a pull request may affect, with and without the change, and comments with the results.
name: Runbooks
on:
  # Any label starts a run. Do not skip the job for other labels, because GitHub counts a skipped job as a success.
  pull_request: { types: [opened, reopened, synchronize, labeled] }
concurrency: { group: "runbooks-${{ github.ref }}", cancel-in-progress: true }
permissions:
  contents: read

jobs:
  drill:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: { fetch-depth: 2, persist-credentials: false } # the merge commit, whose first parent is the base
      - run: npm ci
      - run: npx --no-install drillbook-ci pull-request HEAD~
        env:
          DRILLBOOK_IMAGE: always
          DRILL_TIME_LIMIT: 50m # below timeout-minutes, so that there is time to report
          # True only in the run that adding the label starts, so a later push needs new consent.
          ACCEPT_WEAKENED: ${{ github.event.action == 'labeled' && github.event.label.name == 'accept-weakened-drills' }}
      - if: always() && hashFiles('comment.md') != ''
        run: cat comment.md >>"$GITHUB_STEP_SUMMARY"
      - if: always() && hashFiles('comment.md') != ''
        id: upload
        uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        with: { name: runbooks, path: "comment.md\nshards", retention-days: 7, overwrite: true }
    outputs: { upload: "${{ steps.upload.outcome }}" }

  # A job of its own, so that the pull request's code never has a token that can write. Forks get only the job summary.
  comment:
    needs: drill
    if: ${{ !cancelled() && needs.drill.outputs.upload == 'success' && github.event.pull_request.head.repo.full_name == github.repository }}
    runs-on: ubuntu-24.04
    permissions: { pull-requests: write }
    steps:
      - uses: actions/download-artifact@37930b1c2abaa49bbe596cd826c3c89aef350131 # v7.0.0
        with: { name: runbooks }
      # All workflows comment as the same user, so a hidden marker identifies the comment of this one.
      - name: Add or update the comment
        shell: bash
        run: |
          issues=repos/$GH_REPO/issues
          own='.[] | select(.user.login == "github-actions[bot]" and (.body | startswith(env.MARKER))) | .id'
          id=$(gh api --paginate "$issues/$NUMBER/comments" --jq "$own" | tail -n 1)

          { printf '%s\n\n' "$MARKER"; cat comment.md; } >body.md
          if [ -n "$id" ]; then
            gh api --silent --method PATCH "$issues/comments/$id" --field body=@body.md
          else
            gh api --silent --method POST "$issues/$NUMBER/comments" --field body=@body.md
          fi
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          NUMBER: ${{ github.event.number }}
          MARKER: "<!-- drillbook: ${{ github.workflow }} -->"
