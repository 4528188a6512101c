# shellcheck shell=bash
# Replaces withhold.sh on a drill's own machines. Their files never reach the project, and the drill needs every value.
learn_names() { :; }
learn_settings() { :; }
learn_variables() { cat >/dev/null; }
# Unlike cat, it ends the last line, so that the answer's next line stays apart.
withhold() { sed -e "\$a\\"; }
