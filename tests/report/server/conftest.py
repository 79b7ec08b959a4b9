"""A small stack, and a scenario that includes it."""

from __future__ import annotations

from pathlib import Path

import pytest

STACK = """services:
  web:
    image: registry.example/web:1
    ports: ["80:80"]
    deploy: {replicas: 3}
"""
SCENARIO = """netsim: 1
stack: stack.yml
duration: 10s
runs: 2
nodes:
  node: {count: 3, role: manager, cores: 1}
services:
  web: {work: {cpu: 20ms}}
load:
  users: {from: outside, to: "web:80", rate: 30/s, timeout: 2s}
"""


@pytest.fixture
def scenario_file(tmp_path: Path) -> Path:
    (tmp_path / "stack.yml").write_text(STACK)
    (tmp_path / "shop.yaml").write_text(SCENARIO)
    return tmp_path / "shop.yaml"
