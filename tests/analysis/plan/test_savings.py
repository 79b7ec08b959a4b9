"""`plan --cheapest` without a group: what it may offer, and its answer against a plain run."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path

import pytest
from typer.testing import CliRunner

import netsim
from netsim.analysis.hardware.savings import offer_savings
from netsim.analysis.inputs.loading import loads
from netsim.cli.main import app
from netsim.network.build import build_model

#: Web needs one CPU and 2 GiB. The need of db is unknown, and that of the files is known.
SWARM = """\
netsim: 1
duration: 10s
nodes:
  manager: {role: manager, count: 3, cores: 2, memory: 4GiB, price: 20 EUR/month,
    availability: drain}
  app: {count: 4, cores: 8, memory: 16GiB, price: 80 EUR/month, labels: {tier: app}}
  data: {count: 2, cores: 8, memory: 16GiB, price: 80 EUR/month, labels: {tier: data}}
  files: {count: 2, cores: 2, memory: 4GiB, price: 20 EUR/month, labels: {tier: files}}
services:
  web:
    replicas: 4
    ports: ["80:80"]
    placement: {constraints: [node.labels.tier == app]}
    resources: {limits: {memory: 512M}}
    work: {cpu: 20ms}
    calls: [{to: db, timeout: 1s}]
  db: {placement: {constraints: [node.labels.tier == data]}, work: {cpu: 2ms}}
  store:
    storage: local
    placement: {constraints: [node.labels.tier == files]}
    resources: {limits: {memory: 512M}}
load:
  users: {from: outside, to: "web:80", rate: 50/s, connection: new, timeout: 3s}
thresholds: [users.latency.p99 < 1s, users.errors < 1%]
"""
CATALOG = """\
small: {cores: 2, memory: 4GiB, price: 20 EUR/month}
overpriced: {cores: 2, memory: 4GiB, price: 25 EUR/month}
roomy: {cores: 2, memory: 16GiB, price: 40 EUR/month}
large: {cores: 8, memory: 16GiB, price: 80 EUR/month}
"""


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    Path("swarm.yaml").write_text(SWARM)
    Path("offers.yaml").write_text(CATALOG)
    return tmp_path


def test_only_a_group_whose_memory_is_known_can_shrink(folder: Path) -> None:
    offers, notes = offer_savings(build_model(loads(SWARM)), "offers.yaml", 1.0)

    fewest = {name: min(each.nodes for each in offered) for name, offered in offers.items()}
    types = {name: {x.machine.name for x in each if x.machine} for name, each in offers.items()}
    assert fewest == {"manager": 3, "app": 1, "data": 2, "files": 2}
    assert (types["app"], types["data"]) == ({"small", "roomy"}, {"roomy"})
    assert [(x.code, *x.params["services"]) for x in notes] == [("saving.unknown_memory", "db")]


@pytest.mark.slow
def test_cheapest_swarm_is_a_patch_that_passes(folder: Path) -> None:
    arguments = [
        "plan",
        "--cheapest",
        "swarm.yaml",
        "--catalog",
        "offers.yaml",
        "--jobs",
        "1",
        "-o",
        "out",
    ]

    assert CliRunner().invoke(app, arguments).exit_code == 0

    purchase = json.loads(Path("out/plan.json").read_text())["purchase"]
    subprocess.run(["git", "apply", "out/plan.patch"], check=True)
    nodes = netsim.load("swarm.yaml").nodes
    # One small node has the CPUs for 60 req/s, and 2.4 GiB for the tasks besides its own memory.
    assert (nodes["app"].count, nodes["app"].cores, nodes["data"].cores) == (1, 2, 2)
    assert {step["kind"] for step in purchase["steps"]} == {"save"}
    assert purchase["monthly_cost"] == pytest.approx(20 - 4 * 80 + 2 * (40 - 80))
    longer = netsim.load("swarm.yaml", netsim.Overrides({"duration": "60s"}, load=1.2))
    assert netsim.run(longer, effort="verdict", runs=2, seed=7).status == "pass"
