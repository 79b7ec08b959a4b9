#!/bin/sh
# yamltrip 0.6.0 (PyPI) edits YAML files and preserves their formatting.
#
# Expected: Replacing one value of a flow mapping, or removing one item of a flow list, changes
#   nothing else, as it does in block style.
# Actual: `replace` drops the other keys of the mapping, and `remove` deletes the whole list with
#   its key. Neither raises an error.
# Impact: Raising the CPU limit in `limits: {cpus: "1", memory: 1G}` removes the memory limit, and
#   removing one placement constraint removes all of them.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
python3 -m pip install --quiet --target "$dir" yamltrip==0.6.0

PYTHONPATH="$dir" python3 - <<'PYTHON'
import yamltrip

block = yamltrip.loads('limits:\n  cpus: "1"\n  memory: 1G\n').replace("limits", "cpus", value="2")
flow = yamltrip.loads('limits: {cpus: "1", memory: 1G}\n').replace("limits", "cpus", value="2")
print("block:", block.root, "flow:", flow.root)
assert block.root == {"limits": {"cpus": "2", "memory": "1G"}}
assert flow.root == {"limits": {"cpus": "2"}}

block = yamltrip.loads("constraints:\n  - a\n  - b\nn: 1\n").remove("constraints", 1)
flow = yamltrip.loads("constraints: [a, b]\nn: 1\n").remove("constraints", 1)
print("block:", block.root, "flow:", flow.root)
assert block.root == {"constraints": ["a"], "n": 1}
assert flow.root == {"n": 1}
PYTHON
