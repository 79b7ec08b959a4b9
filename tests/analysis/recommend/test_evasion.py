"""A change is judged against the same faults, and equal effects give equal answers."""

from __future__ import annotations

from functools import cache

import pytest

import netsim
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.inputs.loading import loads
from netsim.analysis.recommend.change import propose_settings
from netsim.analysis.recommend.search import ChangeSearch
from netsim.core.messages import message
from netsim.scenario.schema.fault_spec import FAULT_KINDS, Damage
from tests.analysis.recommend.small_swarm import make_swarm

PINNED = """
netsim: 1
duration: 90s
runs: 2
nodes: {manager: {role: manager}, worker: {count: 3}}
outside: {load_balancer: {nodes: [manager]}}
services:
  web: {ports: ["80:80"], placement: {constraints: [node.hostname == worker-2]}}
load: {users: {from: outside, to: "web:80", rate: 10/s, timeout: 2s}}
faults: [{at: 5s, %s}]
thresholds: [users.errors < 30%%]
"""
STACK = """
services:
  web: {image: example/web, ports: ["80:80"]}
  db: {image: "postgres:16"}
"""
STORE = """
netsim: 1
stack: stack.yml
duration: 150s
runs: 1
nodes: {node: {role: manager, cores: 4}}
services: {web: {work: {cpu: 5ms}, calls: [{to: db}]}, db: {work: {cpu: 1ms}}}
load: {users: {from: outside, to: "web:80", rate: 2/s, timeout: 5s}}
thresholds: [users.errors < 90%]
"""
#: Every way to take worker-2 away for the rest of the run.
LOSSES = {
    verb: f"{verb}: {'[[worker-2]]' if kind.target == 'sides' else 'worker-2'}, for: 1h"
    for verb, kind in FAULT_KINDS.items()
    if kind.takes_nodes_away and kind.target != "switch" and verb != "flap"
    # With these, the containers go on serving.
    if not kind.damage & (Damage.FILTER | Damage.TUNNEL | Damage.DAEMON_HANG)
    if verb != "kill_daemon"
}
#: Every way to replace the task of db.
REPLACEMENTS = {
    verb: f"{verb}: {'db' if kind.target == 'tasks' else 'node-1'}"
    + ("" if kind.ends_by_itself or kind.target == "tasks" else ", for: 5s")
    for verb, kind in FAULT_KINDS.items()
    if kind.damage & (Damage.SHUTDOWN | Damage.TASK_EXIT)
    if kind.target != "random" and verb != "unhealthy"
}


@pytest.mark.parametrize(
    ("constraint", "vetoes", "tasks"),
    [
        ("node.hostname == app-2", ["veto.evades_fault"], None),
        ("node.hostname != app-4", [], ("api.1",)),
    ],
)
def test_task_stays_on_the_node_of_a_fault_or_the_change_is_not_tried(
    constraint: str, vetoes: list[str], tasks: tuple[str] | None
) -> None:
    api = "placement: {constraints: [node.hostname == app-3]}"
    web = "placement: {constraints: [node.hostname == app-4]}"
    scenario = make_swarm(web, api=api, faults="[{at: 1s, crash: app-3}]")
    moved = {("services", "api", "placement", "constraints"): [constraint]}
    reasons = []
    search = ChangeSearch(
        Experiment(scenario).with_changes, on_veto=lambda _, why: reasons.append(why.code)
    )

    step = message("change.remove_constraints", service="api", constraints=[])
    proposals = propose_settings(scenario, moved, step)
    changed = [each.apply_to(scenario) for each in search.iter_admitted(proposals)]

    assert reasons == vetoes
    assert [each.swarm.tasks["app-3"] for each in changed] == ([tasks] if tasks else [])


@cache
def run_pinned(fault: str) -> netsim.Result:
    return netsim.run(loads(PINNED % fault), effort="quick", failure_matrix=False)


@pytest.mark.full
@pytest.mark.parametrize("verb", LOSSES)
def test_every_loss_of_a_node_gives_the_same_verdict_and_advice(verb: str) -> None:
    """Five plain runs in which web starts on worker-2 fail 169 requests without the constraint."""
    result, crash = run_pinned(LOSSES[verb]), run_pinned(LOSSES["crash"])

    first = result.summary.recommendations[0]
    assert (result.status, first.set) == ("fail", crash.summary.recommendations[0].set)
    assert first.set["services.web.placement.constraints"] == "[]"
    assert 100 < first.after.failed_requests < 250


@pytest.mark.slow
@pytest.mark.sample("kill_task", "no change")
@pytest.mark.parametrize("name", [*REPLACEMENTS, "update", "no change"])
def test_store_without_a_volume_loses_its_data_whenever_its_task_is_replaced(
    name: str, tmp_path
) -> None:
    events = {verb: f"faults: [{{at: 5s, {text}}}]" for verb, text in REPLACEMENTS.items()}
    events["update"] = "operations: [{at: 5s, update: {db: {image: next}}}]"
    events["no change"] = "operations: [{at: 5s, update: {db: {}}}]"
    (tmp_path / "stack.yml").write_text(STACK)
    (tmp_path / "scenario.yaml").write_text(STORE + events[name])

    result = netsim.run(tmp_path / "scenario.yaml", effort="verdict")

    failed = [each.kind for each in result.thresholds if each.status == "fail"]
    assert (result.status, failed) == (("pass", []) if name == "no change" else ("fail", ["data"]))
