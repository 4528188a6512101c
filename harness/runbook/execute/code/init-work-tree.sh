#!/bin/bash
# Makes a directory a new git work tree with one commit. Does nothing on a machine without git.
#
# Usage: init-work-tree.sh DIRECTORY

# The site may have a stub for git, or variables such as GIT_DIR. Neither applies here, and no process may stay behind.
plain_git() {
  env -i /usr/bin/git -c gc.auto=0 -c maintenance.auto=false "$@"
}

init_work_tree() (
  set -e
  cd "$1"
  plain_git init --quiet --template= --initial-branch=main
  plain_git config user.name Drillbook
  plain_git config user.email drillbook@localhost

  # Store the files as they are, whatever .gitattributes says.
  mkdir -p .git/info
  echo '* -text -filter -ident -working-tree-encoding' >.git/info/attributes

  # With this threshold, git writes one pack instead of an object for each file, which the change log would have to watch.
  plain_git -c core.bigFileThreshold=1 -c core.compression=1 add --all --force
  plain_git commit --quiet --allow-empty --message "Copy the repository for a drill"
)

if [[ -x /usr/bin/git ]]; then
  init_work_tree "$1"
fi
