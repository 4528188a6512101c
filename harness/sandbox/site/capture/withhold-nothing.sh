# shellcheck shell=bash
# Replaces withhold.sh on a drill's own machines. Their files never reach the project, and the drill needs every value.
learn_names() { :; }
learn_settings() { :; }
learn_variables() { cat >/dev/null; }
withhold() { cat; }
