"""Tests of plans for small swarms whose managers run tasks. The answers follow from counting."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.analysis.recommend.node_counts import add_nodes
from netsim.api.plan import Plan
from netsim.scenario.node_removal import choose_nodes_to_remove, remove_nodes

#: The load needs half a core, so one node is enough.
THREE_MANAGERS = """netsim: 1
duration: 2s
warmup: 200ms
nodes: {node: {count: 3, role: manager}}
services:
  web: {replicas: 3, ports: ["80:80"], work: {cpu: 10ms}}
load:
  users: {from: outside, to: "web:80", rate: 50/s, timeout: 2s}
thresholds: [users.errors < 1%]
"""
ONE_PER_NODE = {"services.web.placement.max_replicas_per_node": 1}
LABELED = {"nodes.node.labels": {"db": ["no", "no", "yes"]}}
DATABASE = {"placement": {"constraints": ["node.labels.db == yes"]}, "work": {}}


def plan(folder: Path, values: dict[str, Any], db: Any = None, **question: Any) -> Plan:
    file = folder / "swarm.yaml"
    file.write_text(THREE_MANAGERS)
    overrides = netsim.Overrides(set=values, add={"services.db": db} if db else {})
    search = netsim.SearchOptions(max_runs=5)
    return netsim.plan(file, overrides=overrides, search=search, **question)


def list_note_codes(result: Plan) -> list[str]:
    return [note.code for note in result.notes]


@pytest.mark.full
def test_pending_replica_that_clients_do_not_notice_passes(tmp_path: Path) -> None:
    result = plan(tmp_path, ONE_PER_NODE, n_plus=1)

    assert result.status == "pass"
    assert "analysis.lasting_damage" in list_note_codes(result)


@pytest.mark.full
def test_pending_replica_fails_if_the_others_are_overloaded(tmp_path: Path) -> None:
    """Each task serves 100 req/s, so 240 req/s need all three."""
    values = {"services.web.work.workers": 1, "load.users.rate": "240/s", "duration": "20s"}

    result = plan(tmp_path, ONE_PER_NODE | values, n_plus=1)

    assert (result.status, result.limited_by.nodes_down) == ("fail", ("node-1",))
    assert result.limited_by.runs > 0


@pytest.mark.slow
@pytest.mark.sample("services.web.placement.constraints")
@pytest.mark.parametrize(
    "values",
    [
        {"nodes.node.hostnames": ["vm1", "vm2", "vm3"]},
        {"faults": [{"at": "1s", "link": "node-3", "delay": "1ms", "for": "100ms"}]},
        {"outside.load_balancer.nodes": ["node-2", "node-3"]},
        {"load.users.from": "node-3", "load.users.to": "node-3:80"},
        {"hypervisors": {"host": {"cores": 8, "nodes": ["node-3"]}}},
        LABELED | {"services.web.placement": DATABASE["placement"]},
        {"services.web.placement.constraints": ["node.hostname == node-2"]},
    ],
    ids=lambda values: next(iter(values)),
)
def test_references_to_nodes_do_not_raise_the_minimum(tmp_path: Path, values: Any) -> None:
    result = plan(tmp_path, values, min_nodes="node")

    assert (result.status, result.summary.value) == ("found", 1)
    assert "analysis.no_redundancy" in list_note_codes(result)


@pytest.mark.full
def test_managers_need_three_nodes_to_survive_a_failure(tmp_path: Path) -> None:
    result = plan(tmp_path, {}, min_nodes="node", n_plus=1)

    assert (result.status, result.summary.value) == ("found", 3)
    assert result.limited_by.reason.code == "analysis.quorum_lost"


@pytest.mark.slow
def test_all_replicas_must_fit_while_all_nodes_are_up(tmp_path: Path) -> None:
    result = plan(tmp_path, ONE_PER_NODE | {"services.web.replicas": 5}, min_nodes="node")

    assert (result.status, result.summary.value) == ("found", 5)
    assert result.limited_by.reason.code == "analysis.invalid_scenario"


@pytest.mark.full
def test_more_nodes_do_not_help_a_pinned_database(tmp_path: Path) -> None:
    values = LABELED | {"services.web.calls": [{"to": "db"}]}

    result = plan(tmp_path, values, DATABASE, min_nodes="node", n_plus=1)

    assert result.status == "impossible"
    assert result.limited_by.nodes_down == ("node-3",)


@pytest.mark.full
def test_outage_of_an_unused_service_is_only_noted(tmp_path: Path) -> None:
    result = plan(tmp_path, LABELED, DATABASE, n_plus=1)

    assert result.status == "pass"
    assert "analysis.lasting_damage" in list_note_codes(result)


def test_invalid_scenario_is_an_error_and_not_an_answer(tmp_path: Path) -> None:
    with pytest.raises(netsim.ScenarioError):
        plan(tmp_path, {}, DATABASE, n_plus=1)


@pytest.mark.full
def test_inconclusive_plan_names_the_undecided_threshold(tmp_path: Path) -> None:
    """The limit is the expected rate itself, which no number of runs can decide."""
    result = plan(tmp_path, {}, n_plus=1, thresholds=["throughput > 50/s"])

    assert result.status == "inconclusive"
    assert result.notes[0].params["reason"].params["threshold"] == "users.throughput > 50/s"


def test_shrinking_keeps_a_node_in_every_zone() -> None:
    values = {"nodes.node.count": 4, "nodes.node.labels": {"zone": ["a", "a", "a", "b"]}}
    scenario = loads(THREE_MANAGERS, overrides=values)

    shrunk = remove_nodes(scenario, choose_nodes_to_remove(scenario, "node", 2))

    assert shrunk.nodes["node"].labels == {"zone": ("a", "b")}


def test_new_nodes_repeat_zones_but_not_the_label_of_a_database() -> None:
    labels = {"db": ["yes", "no", "no"], "zone": ["a", "b", "c"]}
    overrides = netsim.Overrides(set={"nodes.node.labels": labels}, add={"services.db": DATABASE})

    grown = add_nodes(loads(THREE_MANAGERS, overrides=overrides), "node", 5)

    assert grown.nodes["node"].labels == {
        "db": ("yes", "no", "no", "none", "no"),
        "zone": ("a", "b", "c", "a", "b"),
    }
