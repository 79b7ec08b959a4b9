#!/bin/sh
# tree-sitter-bash 0.25.1 (PyPI) parses shell scripts for editors and linters.
#
# Expected: A line break ends a pipeline.
# Actual: After a pipeline of three commands, a following line with a redirection becomes the
#   arguments of the last command. The tree has no error.
# Impact: A tool that lists the commands of a script silently misses that line.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
python3 -m pip install --quiet --no-compile --target "$dir" tree-sitter==0.25.2 tree-sitter-bash==0.25.1
PYTHONPATH=$dir python3 -B - <<'PY'
import tree_sitter_bash
from tree_sitter import Language, Parser


def list_commands(node):
    own = [node.text.decode()] if node.type == "command" else []
    return own + [text for child in node.children for text in list_commands(child)]


parser = Parser(Language(tree_sitter_bash.language()))
two = parser.parse(b"env | sort\nserver --port 80 2>&1\n").root_node
three = parser.parse(b"env | grep A | sort\nserver --port 80 2>&1\n").root_node
print("after two commands:", list_commands(two))
print("after three commands:", list_commands(three))
assert list_commands(two) == ["env", "sort", "server --port 80"]
assert list_commands(three) == ["env", "grep A", "sort\nserver --port 80"]
assert not three.has_error
PY
