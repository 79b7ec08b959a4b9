"""What a patch may change, in which file, and what it must say about it."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

import pytest

import netsim
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.hardware.catalog import load_machine_types
from netsim.analysis.hardware.size import Equipment, describe_equipment
from netsim.analysis.inputs.loading import load, loads
from netsim.analysis.recommend.change import (
    ScenarioChange,
    change_cores,
    change_replicas,
    propose_larger_machine,
)
from netsim.analysis.recommend.patch import Patcher, build_whole_patch
from netsim.analysis.recommend.vetoes import find_veto
from netsim.core.messages import message
from tests.helpers import REPO_ROOT

PINNED = """netsim: 1
nodes: {manager: {role: manager}, jobs: {cores: 2, labels: {tier: jobs}}}
services: {grader: {replicas: 2, placement: {constraints: [node.labels.tier == jobs]}}}
"""
BASE = """netsim: 1
nodes: {box: {count: 2, role: manager, price: 9 EUR/month}}
services:
  web: {replicas: 1, ports: ["80:80"], calls: [{to: db, timeout: 1s}, {to: cache}]}
  db: {}
  cache: {}
"""


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    return shutil.copytree(REPO_ROOT / "tests/data/patches", tmp_path / "files")


@pytest.mark.parametrize(
    ("code", "constraints", "values", "is_allowed"),
    [
        ("remove_constraints", (), {}, True),
        ("remove_constraints", (), {"nodes.jobs.labels.tier": "other"}, True),
        ("remove_constraints", (), {"services.grader.resources.reservations.cpus": "2"}, False),
        ("to_workers", ("node.role == worker",), {}, False),
        ("to_workers", ("node.labels.tier == jobs", "node.role == worker"), {}, True),
    ],
    ids=["outage", "no such node", "no room", "replaced", "added"],
)
def test_constraint_never_goes_for_capacity(code, constraints, values, *, is_allowed) -> None:
    swarm = Experiment(loads(PINNED, overrides=values))
    step = message(f"change.{code}", service="grader", constraints=["node.labels.tier == jobs"])
    path = "services", "grader", "placement", "constraints"
    change = ScenarioChange({path: constraints}, {".".join(path): str(list(constraints))}, (step,))

    veto = find_veto(change, swarm, lambda: change.apply_to(swarm.system))

    assert (veto and veto.code) == (None if is_allowed else "veto.constraints")


def test_patch_of_an_extending_scenario_leaves_its_base_alone(tmp_path: Path) -> None:
    (tmp_path / "base.yaml").write_text(BASE)
    (file := tmp_path / "spring.yaml").write_text("extends: base.yaml\n")
    scenario = load(file)
    path = "services", "web", "calls", 0, "timeout"
    timeout = ScenarioChange({path: 2 * 10**12}, {"services.web.calls[0].timeout": "2s"}, ())
    changes = change_replicas("web", 1, 5), timeout, change_cores(scenario, "box", 8)

    build_whole_patch(scenario, changes).write()

    patched = load(file)
    web = patched.services["web"]
    assert (tmp_path / "base.yaml").read_text() == BASE
    assert (web.replicas, web.calls[0].timeout, web.calls[1].to.name) == (5, 2 * 10**12, "cache")
    assert (patched.nodes["box"].cores, patched.nodes["box"].price) == (8, None)


def test_larger_nodes_say_what_becomes_of_the_users_price(folder: Path) -> None:
    own = load(folder / "own-price.yaml")

    (machine,) = propose_larger_machine(own, "data", 4)
    cores = change_cores(load(folder / "price.yaml"), "db", 4)

    data = Patcher(own).apply([machine]).nodes["data"]
    assert (data.machine, round(730 * data.price.per_h, 2)) == ("aws/m5.xlarge", 140.16)
    assert [each.code for each in machine.notes] == ["change.list_price"]
    assert [each.code for each in cores.notes] == ["change.price_unknown"]


@pytest.mark.parametrize(
    ("name", "count"), [(None, 1), (None, 5), ("hetzner/ccx23", 3), ("own", 1), ("discounted", 2)]
)
def test_patch_gives_a_group_the_planned_nodes(folder: Path, name: str | None, count: int) -> None:
    (catalog := folder / "offers.yaml").write_text(
        "own: {cores: 8, memory: 16GiB, price: 30 EUR/month}\n"
        "discounted: {machine: hetzner/ccx23, price: 70 EUR/month}\n"
    )
    today = load(folder / "one-manager.yaml")
    types = [x for y in ("hetzner", catalog) for x in load_machine_types(y, today.nodes["app"])[0]]
    machine = next((each for each in types if each.name == name), None)

    build_whole_patch(today, describe_equipment(today, "app", Equipment(count, machine))).write()

    app = load(folder / "one-manager.yaml").nodes["app"]
    wanted = machine.spec if machine else today.nodes["app"]
    assert (app.count, app.labels) == (count, today.nodes["app"].labels)
    assert (app.cores, app.memory, app.price) == (wanted.cores, wanted.memory, wanted.price)


@pytest.mark.full
def test_fix_buys_a_node_for_isolated_code(folder: Path) -> None:
    found = netsim.fix(folder / "isolated.yaml", overrides=netsim.Overrides(load=3))

    assert found.status == "pass"
    assert [each.set for each in found.changes] == [{"nodes.jobs.count": "2"}]


@pytest.mark.full
def test_fewest_nodes_come_with_a_patch_that_passes(folder: Path) -> None:
    file = folder / "min-nodes.yaml"

    plan = netsim.plan(file, min_nodes="app")

    plan.save(folder / "out")
    assert "count: 3" in plan.diff
    assert (folder / "out/plan.patch").read_text() == plan.patch
    subprocess.run(["git", "apply", "out/plan.patch"], cwd=folder, check=True)
    assert netsim.run(file, effort="verdict").status == "pass"


@pytest.mark.full
def test_plan_names_the_pinned_database_and_not_the_managers_that_it_can_buy(folder: Path) -> None:
    plan = netsim.plan(folder / "one-manager.yaml", n_plus=1, overrides=netsim.Overrides(load=3))

    assert (plan.status, plan.purchase.event.services) == ("impossible", ("db",))
