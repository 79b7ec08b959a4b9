"""`netsim check` tells limits, and `netsim run` starts with them."""

from __future__ import annotations

import json
from pathlib import Path
from unittest.mock import Mock, patch

import pytest
from typer.testing import CliRunner

from netsim.cli import main as cli
from netsim.network import build
from netsim.network.limits import base as limit
from netsim.simulation.runner import run as runner

RUN = CliRunner()
FULL = """netsim: 1
duration: 1s
warmup: 0s
runs: 1
nodes: {m: {role: manager, count: 2}}
networks:
  shop: {subnet: 10.9.0.0/29}
services:
  web: {replicas: 4, networks: [shop], work: {cpu: 1ms}}
"""


@pytest.fixture
def full(tmp_path: Path) -> str:
    (tmp_path / "full.yaml").write_text(FULL)
    return str(tmp_path / "full.yaml")


def test_check_tells_the_limit_its_line_and_exits_4(full: str) -> None:
    done = RUN.invoke(cli.app, ["check", full])
    assert done.exit_code == 4
    assert done.stderr == (
        f"{full}:7: LIMIT networks.shop.subnet: addresses of shop: expected at most 6, got 8 "
        "(1 gateway, 1 virtual, 2 load balancers, 4 tasks and containers)\n"
        "  help: a /28 is large enough\n"
        "1 hard limit is exceeded: this cannot work\n"
    )
    first = done.stdout.splitlines()[2].split()
    assert first[:6] == ["addresses", "shop", "8", "6", "exceeded", "7"]


def test_check_as_json(full: str) -> None:
    done = RUN.invoke(cli.app, ["check", full, "--format", "json"])
    assert done.exit_code == 4
    worst = json.loads(done.stdout)["limits"][0]
    assert {k: worst[k] for k in ("id", "where", "used", "max", "status", "line")} == {
        "id": "addresses",
        "where": "shop",
        "used": 8,
        "max": 6,
        "status": "exceeded",
        "line": 7,
    }


def test_check_within_limits(full: str) -> None:
    done = RUN.invoke(cli.app, ["check", full, "--set", "services.web.replicas=2"])
    assert done.exit_code == 0
    assert "exceeded" not in done.output
    quiet = RUN.invoke(cli.app, ["check", full, "--set", "services.web.replicas=2", "-q"])
    assert quiet.exit_code == 0
    assert quiet.output == ""


def test_run_refuses_before_any_work(full: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(runner, "get_simulator", lambda name: pytest.fail("it was simulated"))
    done = RUN.invoke(cli.app, ["run", full])
    assert done.exit_code == 4
    assert "1 hard limit is exceeded: this cannot work\nnetsim run --ignore-limits" in done.stderr


def test_run_goes_on_when_told(full: str) -> None:
    load = "load.x={from: web, to: web, rate: {constant: 20/s}}"
    done = RUN.invoke(
        cli.app, ["run", full, "--ignore-limits", "--add", load, "--engine", "reference"]
    )
    assert done.exit_code == 0, done.output
    assert "netsim: 2 tasks get no address and do not run: web.3, web.4" in done.stderr


GROWS = """netsim: 1
duration: 20s
warmup: 1s
runs: 2
nodes: {m: {role: manager, count: 2}}
networks:
  shop: {subnet: 10.9.0.0/28}
services:
  web: {replicas: 4, networks: [shop]}
operations:
  - {at: 1s, scale: {web: 12}}
thresholds:
  - failover.replaced < 15s
"""


def test_what_an_operation_makes_too_many_is_told_before_and_shown_by_a_run(tmp_path: Path) -> None:
    file = tmp_path / "grows.yaml"
    file.write_text(GROWS)
    done = RUN.invoke(cli.app, ["check", str(file)])
    assert done.exit_code == 4
    assert done.stderr.startswith(
        f"{file}:11: LIMIT operations[0].scale.web: addresses.scale of shop: expected at most 14, got 16 "
    )
    assert "help: a /27 is large enough" in done.stderr
    done = RUN.invoke(cli.app, ["run", str(file)])
    assert done.exit_code == 99, done.output
    why = "all 14 addresses of network shop are taken"
    assert f"never: {why}\n" in done.stdout  # the failover clock
    told = " ".join(done.stdout.split())
    assert f"fails failover.replaced < 15s: never: 2 tasks of web have no address: {why} " in told
    assert (
        RUN.invoke(
            cli.app, ["run", str(file), "--set", "networks.shop.subnet=10.9.0.0/27"]
        ).exit_code
        == 0
    )


def test_a_run_places_and_counts_once(full: str) -> None:
    """Both take seconds where there are 100,000 tasks."""
    rule = Mock(return_value=[])
    with (
        patch.object(build, "Placer", wraps=build.Placer) as placer,
        patch.object(limit, "RULES", [rule]),
    ):
        done = RUN.invoke(
            cli.app, ["run", full, "--set", "services.web.replicas=2", "--advice", "none"]
        )
    assert (done.exit_code, placer.call_count, rule.call_count) == (0, 1, 1)
