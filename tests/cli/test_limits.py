"""Tests of how `netsim check` and `netsim run` handle hard limits."""

from __future__ import annotations

from pathlib import Path
from unittest.mock import Mock, patch

import pytest

from netsim.network import build
from netsim.network.limits import base as limits
from tests.cli.helpers import FakeSimulator, invoke, invoke_json

#: The subnet has 6 addresses, but the gateway, the VIP, 2 load balancers and 4 tasks need 8.
FULL_SUBNET = """netsim: 1
duration: 1s
warmup: 0s
runs: 1
nodes: {m: {role: manager, count: 2}}
networks:
  shop: {subnet: 10.9.0.0/29}
services:
  web: {replicas: 4, networks: [shop], work: {cpu: 1ms}}
"""
FEWER_TASKS = "--set services.web.replicas=2"
#: The subnet is large enough at first, but not after the service is scaled.
SCALE_UP = """netsim: 1
duration: 20s
warmup: 1s
runs: 2
nodes: {m: {role: manager, count: 2}}
networks: {shop: {subnet: 10.9.0.0/28}}
services: {web: {replicas: 4, networks: [shop]}}
operations: [{at: 1s, scale: {web: 12}}]
thresholds: [failover.replaced < 15s]
"""


@pytest.fixture(autouse=True)
def scenario_files(workspace: None) -> None:
    Path("full.yaml").write_text(FULL_SUBNET)
    Path("scale.yaml").write_text(SCALE_UP)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("args", "exit_code", "verdict"),
    [("full.yaml", 4, "FAIL"), ("scale.yaml", 4, "FAIL"), (f"full.yaml {FEWER_TASKS}", 0, "PASS")],
)
def test_check_exits_4_if_a_limit_is_exceeded(args: str, exit_code: int, verdict: str) -> None:
    result = invoke(f"check {args}")

    assert result.exit_code == exit_code
    assert result.stdout.splitlines()[-1].split()[0] == verdict


def test_check_json_lists_the_exceeded_limit_first() -> None:
    expected = {"id": "addresses", "where": "shop", "used": 8, "max": 6, "line": 7}

    limit = invoke_json("check full.yaml")["limits"][0]

    assert {key: limit[key] for key in expected} == expected


def test_quiet_check_prints_only_errors() -> None:
    failing = invoke("check full.yaml -q")
    passing = invoke(f"check full.yaml -q {FEWER_TASKS}")

    assert failing.stdout == ""
    assert "full.yaml:7" in failing.stderr
    assert passing.output == ""


@pytest.mark.slow
def test_run_exits_4_without_simulating(simulator: FakeSimulator) -> None:
    result = invoke("run full.yaml")

    assert result.exit_code == 4
    assert "--ignore-limits" in result.stderr
    assert not simulator.calls


@pytest.mark.slow
def test_ignore_limits_simulates_and_names_the_tasks_without_an_address() -> None:
    load = "load.x={from: web, to: web, rate: {constant: 20/s}}"

    result = invoke(f"run full.yaml --ignore-limits --add '{load}'")

    assert result.exit_code == 99
    assert "web.3 and web.4" in result.stderr


@pytest.mark.slow
@pytest.mark.parametrize(("subnet", "exit_code"), [("10.9.0.0/28", 99), ("10.9.0.0/27", 0)])
def test_run_simulates_a_limit_that_is_exceeded_later(subnet: str, exit_code: int) -> None:
    assert invoke(f"run scale.yaml --set networks.shop.subnet={subnet}").exit_code == exit_code


@pytest.mark.slow
def test_run_places_tasks_and_checks_limits_only_once() -> None:
    """Each takes seconds with 100,000 tasks."""
    rule = Mock(return_value=[])
    with (
        patch.object(build, "choose_placement", wraps=build.choose_placement) as placer,
        patch.object(limits, "LIMIT_RULES", [rule]),
    ):
        result = invoke(f"run full.yaml {FEWER_TASKS} --effort verdict")

    assert (result.exit_code, placer.call_count, rule.call_count) == (0, 1, 1)
