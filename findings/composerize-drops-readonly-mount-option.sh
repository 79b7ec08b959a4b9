#!/bin/sh
# composerize 1.7.6 (npm) converts a `docker run` command to a Compose file.
#
# Expected: `--mount type=volume,source=data,target=/data,readonly`, the syntax in Docker's
#   documentation, becomes a volume with `read_only: true`, just as `--volume data:/data:ro` keeps
#   its `:ro`. Otherwise the tool should list the option as ignored.
# Actual: The option is dropped without a warning, so the volume is writable.
# Impact: A container that should only read another container's data can modify or delete it.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
npm install --silent --no-audit --no-fund --prefix "$dir" composerize@1.7.6
NODE_PATH=$dir/node_modules node - <<'JS'
const assert = require("node:assert");
const composerize = require("composerize");

const mounted = composerize("docker run --mount type=volume,source=data,target=/data,readonly nginx:1.27");
const bound = composerize("docker run --volume data:/data:ro nginx:1.27");
console.log(mounted);
assert(bound.includes("- data:/data:ro"));
assert(mounted.includes("source: data") && !/read_?only|ignored/i.test(mounted));
JS
