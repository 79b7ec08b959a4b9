"""A proxy whose configured upstreams get no requests never passes silently."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from tests.helpers import load_scenario_text

NGINX = """events {}
http {
  upstream apps { server a:8000; server b:8000; }
  server { listen 80; location / { proxy_pass http://apps; } }
}
"""
STACK = """services:
  proxy:
    image: nginx:1.31
    ports: ["80:80"]
    configs: [{source: nginx, target: /etc/nginx/nginx.conf}]
  a: {image: example/app, ports: ["81:8000"]}
  b: {image: example/app}
configs: {nginx: {file: ./nginx.conf}}
"""
SCENARIO = """netsim: 1
stack: [stack.yml]
duration: 10s
runs: 2
nodes: {node: {role: manager}}
load: {users: {from: outside, to: "proxy:80", rate: 50/s}}
"""


@pytest.mark.parametrize("is_run", [False, pytest.param(True, marks=pytest.mark.slow)])
@pytest.mark.parametrize(
    ("overrides", "uncalled", "status"),
    [
        ({}, [("a", "b")], "inconclusive"),
        ({"services.proxy.calls": "[{to: a}]"}, [("b",)], "pass"),
        ({"services.proxy.calls": "[{to: [a, b]}]"}, [], "pass"),
        ({"load.users.to": "a:81"}, [], "pass"),
    ],
)
def test_uncalled_upstreams_are_reported(
    overrides: dict[str, str],
    uncalled: list[tuple[str, ...]],
    status: str,
    tmp_path: Path,
    *,
    is_run: bool,
) -> None:
    (tmp_path / "nginx.conf").write_text(NGINX)
    (tmp_path / "stack.yml").write_text(STACK)
    scenario = load_scenario_text(SCENARIO, tmp_path, overrides)

    findings = netsim.check(scenario).findings if is_run else scenario.findings

    found = [x for x in findings if x.code == "upstream-never-called"]
    assert [each.detail.params["services"] for each in found] == uncalled
    assert any(each.proxy_without_calls for each in found) == (status == "inconclusive")
    if is_run:
        assert netsim.run(scenario, effort="verdict").status == status
