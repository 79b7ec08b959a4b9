"""The loader tells stack files from scenarios in any style of YAML."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    "text",
    [
        "{services: {web: {image: nginx, ports: ['80:80'], deploy: {replicas: 3}}}}",
        "  services:\n    web: {image: nginx, ports: ['80:80'], deploy: {replicas: 3}}",
        "{netsim: 1, nodes: {node: {role: manager}}, services: {web: {replicas: 3}}}",
    ],
)
def test_keys_need_not_start_a_line(tmp_path: Path, text: str) -> None:
    (file := tmp_path / "input.yml").write_text(text)
    assert netsim.load(file).services["web"].replicas == 3
