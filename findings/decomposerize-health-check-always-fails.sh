#!/bin/sh
# decomposerize 1.4.4 (npm) converts a Compose file to `docker run` commands.
#
# Expected: The common `test: ["CMD-SHELL", "exit 0"]` becomes `--health-cmd "exit 0"`, which a
#   shell runs in the container.
# Actual: All list items, including the first, are joined with a comma:
#   `--health-cmd "CMD-SHELL,exit 0"`. No such command exists, so every check fails and a working
#   container stays unhealthy forever.
# Impact: Load balancers exclude a service that was migrated with this tool, and Swarm kills its
#   tasks one after another.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
npm install --silent --no-audit --no-fund --prefix "$dir" decomposerize@1.4.4
cat > compose.yaml <<'YAML'
services:
  web:
    image: nginx:1.27
    healthcheck:
      test: ["CMD-SHELL", "exit 0"]
YAML
NODE_PATH=$dir/node_modules node - <<'JS' > run.txt
const decomposerize = require("decomposerize");
console.log((decomposerize.default || decomposerize)(require("node:fs").readFileSync("compose.yaml", "utf8")));
JS
cat run.txt
check=$(sed -n 's/.*--health-cmd "\([^"]*\)".*/\1/p' run.txt)
test "$check" = "CMD-SHELL,exit 0"
status=0
sh -c "$check" || status=$?
echo "the check ends with $status"
test "$status" -eq 127
