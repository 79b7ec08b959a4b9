"""The overlay's neighbor and forwarding entries go and return with the gossip."""

from __future__ import annotations

from typing import Any

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.results.records.failures import FailedRequests
from netsim.simulation.run import SimulationRun

SWARM = """netsim: 1
duration: 30s
warmup: 1s
swarm: {engine: "28.5"}
nodes: {manager: {role: manager}, worker: {count: 3}}
networks: {app: {attachable: true}}
services:
  db:
    networks: [app]
    endpoint_mode: dnsrr
    image: {shutdown_time: 0s}
    placement: {constraints: [node.hostname == worker-3]}
containers:
  client: {node: worker-1, networks: [app]}
load:
  calls:
    {from: client, to: db, rate: {constant: 5/s}, timeout: 1s, connection: new, dns: {once: true}}
"""
#: The others drop the client's node, whose own tables stay as they are.
CALLER_DROPPED = {"faults": "[{kill_daemon: worker-1}]"}


def find_missing_entries(overrides: dict[str, Any]) -> list[FailedRequests]:
    record = SimulationRun(build_model(loads(SWARM, overrides=overrides)), 1, 0).run()
    return [each for each in record.failures if each.cause.code == "missing_entry"]


def describe(failures: list[FailedRequests]) -> set[tuple[Any, ...]]:
    keys = ("node", "name", "owner", "is_reply")
    return {tuple(each.cause.message.params[key] for key in keys) for each in failures}


def test_a_cached_address_is_silent_while_gossip_has_dropped_its_node() -> None:
    faults = "[{block: worker-3, traffic: gossip, for: 12s}]"
    (failure,) = find_missing_entries({"faults": faults, "duration": "90s"})
    assert describe([failure]) == {("worker-1", "db", "worker-3", False)}
    # Gossip needs at least 4 s, and a push/pull and a bulk sync at most 60 s. A bucket is 0.1 s.
    assert 40 < min(failure.counts) < 100
    assert 100 < max(failure.counts) < 720


def test_a_task_still_answers_a_dropped_caller_that_it_knows() -> None:
    assert not find_missing_entries(CALLER_DROPPED)


def test_a_task_cannot_answer_a_dropped_caller_that_starts_later() -> None:
    faults = "[{block: worker-1, traffic: gossip}]"
    failures = find_missing_entries({"faults": faults, "load.calls.start": "8s"})
    assert ("worker-3", "client", "worker-1", True) in describe(failures)


@pytest.mark.slow
def test_a_crash_is_not_blamed_on_the_entries() -> None:
    assert not find_missing_entries({"faults": "[{crash: worker-3}]"})


@pytest.mark.parametrize(("mode", "caller"), [("dnsrr", "client"), ("vip", None)])
def test_trace_lists_the_entries_of_both_directions(mode: str, caller: str | None) -> None:
    scenario = loads(SWARM, overrides={"services.db.endpoint_mode": mode})
    entries = netsim.trace(scenario, "client", "db").peer_entries
    assert [(each.node, each.endpoint, each.owner) for each in entries] == [
        ("worker-1", "db.1", "worker-3"),
        ("worker-3", caller, "worker-1"),
    ]


def test_trace_says_when_an_entry_is_missing() -> None:
    overrides = {"faults": "[{block: worker-3, traffic: gossip, for: 12s}]", "duration": "90s"}
    request, reply = netsim.trace(loads(SWARM, overrides=overrides), "client", "db").peer_entries
    ((start_s, end_s),) = request.missing_s
    (failure,) = find_missing_entries(overrides)
    # A request every 0.2 s, which can still succeed within its timeout of 1 s
    assert start_s == pytest.approx(min(failure.counts) / 10, abs=0.3)
    assert end_s == pytest.approx(max(failure.counts) / 10, abs=1.3)
    assert not reply.missing_s  # Without confirmations, worker-3 needs 24 s to drop a node.


@pytest.mark.parametrize(
    ("faults", "ends"),
    [
        ("[{block: worker-3, traffic: gossip}]", [None]),
        ("[{block: worker-2, traffic: gossip}]", []),
        ("[{kill_task: db.1}, {block: worker-3, traffic: gossip}]", []),
    ],
)
def test_trace_misses_only_the_entries_of_its_own_path(faults: str, ends: list[None]) -> None:
    scenario = loads(SWARM, overrides={"faults": faults, "duration": "12s"})
    request, _ = netsim.trace(scenario, "client", "db").peer_entries
    assert [end_s for _, end_s in request.missing_s] == ends


def test_trace_through_the_routing_mesh_needs_the_entries_of_its_entry_node() -> None:
    published = {"services.db.endpoint_mode": "vip", "services.db.ports": "['80:80']"}
    entries = netsim.trace(loads(SWARM, overrides=published), "outside", "db:80").peer_entries
    assert [(each.node, each.endpoint, each.owner) for each in entries] == [
        ("manager-1", "db.1", "worker-3"),
        ("worker-3", None, "manager-1"),
    ]
