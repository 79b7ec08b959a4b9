"""keepalived in front of a port with `mode: host`: only the task on the VIP's node is used."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import ModelError, build_model
from netsim.network.demand import compute_demand

SCENARIO = """netsim: 1
duration: %s
warmup: 1s
nodes: {m: {role: manager, availability: drain}, edge: {count: 3}}
outside:
  load_balancer: {nodes: edge, vrrp: {priorities: {edge-1: 50, edge-2: 150, edge-3: 100}}}
services:
  proxy:
    mode: global
    ports: [{published: 80, target: 80, mode: host}]
    work: {cpu: 1ms}
load:
  users: {from: outside, to: "proxy:80", rate: {constant: 50/s}, connection: new, timeout: %s}
"""
CRASH = "faults: [{at: 2s, crash: edge-2}]\n"


def run(text: str) -> netsim.Result:
    return netsim.run(loads(text), runs=1, effort="verdict")


def list_serving_nodes(result: netsim.Result) -> set[str]:
    tasks = result.network.backends["proxy"]
    return {node for node, rps in zip(tasks.nodes, tasks.rps, strict=True) if rps}


def test_demand_is_on_the_node_with_the_highest_priority() -> None:
    demand = compute_demand(build_model(loads(SCENARIO % ("1s", "1s"))))

    assert {x.name for x in demand.resources if x.kind == "cpu"} == {"edge-2/cpu"}


def test_first_holder_without_a_task_is_an_error() -> None:
    placement = "placement: {constraints: [node.hostname != edge-2]}"
    text = (SCENARIO % ("1s", "1s")).replace("work: {cpu: 1ms}", placement)

    with pytest.raises(ModelError, match="edge-2"):
        build_model(loads(text))


@pytest.mark.slow
def test_only_the_holder_gets_requests() -> None:
    result = run(SCENARIO % ("1s", "1s"))

    assert list_serving_nodes(result) == {"edge-2"}
    assert result.workload_metrics["users"].failed == 0


@pytest.mark.slow
def test_requests_fail_until_the_next_node_takes_over() -> None:
    result = run(SCENARIO % ("12s", "500ms") + CRASH)

    (event,) = result.failovers
    assert list_serving_nodes(result) == {"edge-2", "edge-3"}
    # Three advertisements less the phase of the last one, and a skew of 0.61 s (RFC 3768, 6.1).
    assert 2.6 < event.takeover_s.value < 3.7
    # A few more were in flight at the crash.
    assert event.failed_requests == pytest.approx(50 * event.takeover_s.value, abs=4)
    assert event.cause.message.code == "impact.floating_address"


@pytest.mark.slow
def test_repeated_syn_reaches_the_new_holder() -> None:
    result = run(SCENARIO % ("25s", "10s") + CRASH)

    # Only the connections that were open at the crash are lost, which last for two round trips.
    assert result.workload_metrics["users"].failed <= 3


@pytest.mark.slow
def test_sessions_move_with_the_address() -> None:
    text = (SCENARIO % ("40s", "1s")).replace(
        "  users:", '  chat: {from: outside, to: "proxy:80", sessions: 10}\n  users:'
    )
    text = text.replace("edge-3: 100}", "edge-3: 100}, track_script: [{script: dockerd}]")

    result = run(text + "faults: [{at: 2s, kill_daemon: edge-2}]")

    assert result.sessions["chat"].disconnections.value == 10
