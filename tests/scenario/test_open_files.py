"""Compares the presets with the limits on open files that real servers set for themselves.

`python -m validation.applications.open_files` records `tests/data/open_files.json`.
"""

from __future__ import annotations

import json

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.scenario.programs import identify_program
from tests.helpers import REPO_ROOT

MEASURED = json.loads((REPO_ROOT / "tests" / "data" / "open_files.json").read_text())


@pytest.mark.parametrize("name", MEASURED["servers"])
def test_preset_raises_the_limit_if_the_real_server_does(name: str) -> None:
    is_raised = MEASURED["servers"][name]["soft_limit"] > MEASURED["started_with"]["soft_limit"]

    assert ("open_files" in identify_program("", software=name).facts) == is_raised


@pytest.mark.parametrize(
    ("image", "code"), [("redis", None), ("memcached", "connections"), ("mongo", "open-files")]
)
def test_1500_connections_exceed_only_a_real_limit(image: str, code: str | None) -> None:
    scenario = loads(f"""
netsim: 1
nodes: {{node: {{role: manager}}}}
services:
  web:
    ports: ['80:80']
    replicas: 15
    calls: [{{to: store, connection: {{pool: 100, min_size: 100}}}}]
  store: {{image: {image}}}
load: {{users: {{from: outside, to: 'web:80', rate: 10/s}}}}
""")

    findings = netsim.check(scenario).findings

    limits = [each.code for each in findings if each.kind.group == "limit"]
    assert limits == ([code] if code else [])
