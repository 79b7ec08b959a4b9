#!/bin/sh
# yamltrip 0.6.0 (PyPI) edits YAML files and preserves their formatting. PyYAML 6.0.2 reads them.
#
# Expected: Setting web.deploy.replicas changes that value alone, or raises an error.
# Actual: If `deploy` is an alias, the anchor is edited, so all of its users change. If `deploy`
#   comes from a merge key, it is replaced by a mapping with only the new key.
# Impact: Scaling one service of a Compose file also scales a database, or drops the service's
#   placement constraints.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
python3 -m pip install --quiet --target "$dir" yamltrip==0.6.0 PyYAML==6.0.2

PYTHONPATH="$dir" python3 - <<'PYTHON'
import yaml
import yamltrip


def scale_web(text):
    edited = yamltrip.loads(text).upsert("web", "deploy", "replicas", value=3).dumps()
    print(edited)
    return yaml.safe_load(edited)


aliased = scale_web("x: &d\n  replicas: 1\nweb:\n  deploy: *d\ndb:\n  deploy: *d\n")
assert aliased["db"]["deploy"] == {"replicas": 3}

merged = scale_web("x: &d\n  deploy:\n    replicas: 1\n    mode: replicated\nweb:\n  <<: *d\n  image: a\n")
assert merged["web"]["deploy"] == {"replicas": 3}
PYTHON
