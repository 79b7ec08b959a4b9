"""Tests connections while their source or target joins and leaves networks.

The expected behavior was observed on Docker 20.10.24 with `docker network connect` and
`disconnect`. Established connections stay on their network, and new ones follow DNS or the default
route. A published port moves with its container's default route, which resets its open connections.
"""

from __future__ import annotations

from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np
import pytest

from netsim.network.build import build_model
from netsim.results.records.run_record import REQUEST_OUTCOMES, RequestLog, RunRecord
from netsim.simulation.dataplane.commands import CommandKind
from netsim.simulation.run import simulate
from tests.helpers import SECOND_PS, load_scenario_text
from tests.simulation.controlplane.swarms import build_swarm, record_commands

CHANGING_NETWORKS = """netsim: 1
duration: 3s
warmup: 200ms
nodes: {m: {role: manager, count: 2, cores: 4}}
outside: {rtt: 1ms}
networks: {mm: {driver: bridge}, kk: {driver: bridge}, ov: {attachable: true},
  ow: {attachable: true}}
containers:
  far: {node: m-2, networks: [ov, ow], work: {cpu: 50us}}
  near: {node: m-1, networks: [mm, kk], work: {cpu: 50us}}
  box: {node: m-1, networks: [mm, ow], ports: ['8080:80'], work: {cpu: 50us}}
load:
  port_kept: {from: outside, to: 'box:8080', rate: {constant: 50/s}, connection: {pool: 5},
    timeout: 200ms}
  port_new: {from: outside, to: 'box:8080', rate: {constant: 50/s}, connection: new, timeout: 200ms}
  out_kept: {from: box, to: outside, rate: {constant: 50/s}, connection: {pool: 4}, timeout: 200ms}
  out_new: {from: box, to: outside, rate: {constant: 50/s}, connection: new, timeout: 200ms}
  far_kept: {from: box, to: far, rate: {constant: 50/s}, connection: {pool: 4}, timeout: 200ms}
  far_new: {from: box, to: far, rate: {constant: 50/s}, connection: new, timeout: 200ms}
  near_new: {from: box, to: near, rate: {constant: 50/s}, connection: new, timeout: 200ms}
operations:
  - {at: 500ms, connect: {box: kk}}
  - {at: 1s, connect: {box: ov}}
  - {at: 1500ms, disconnect: {box: kk}}
  - {at: 2s, disconnect: {box: mm}}
  - {at: 2500ms, disconnect: {box: ow}}
"""
CONNECT_KK_S, CONNECT_OV_S, LEAVE_KK_S, LEAVE_MM_S, LEAVE_OW_S = 0.5, 1.0, 1.5, 2.0, 2.5


@cache
def run_scenario(text: str = CHANGING_NETWORKS) -> RunRecord:
    with TemporaryDirectory() as folder:
        scenario = load_scenario_text(text, Path(folder))
        return simulate(scenario, build_model(scenario), 3, 0, keep_requests=True)


def get_log(workload: str) -> RequestLog:
    return run_scenario().workloads[workload].log


def group_failures_by_time(workload: str) -> dict[float, set[str]]:
    """Return the failure outcomes, keyed by start time rounded down to half a second."""
    log = get_log(workload)
    is_failed = log.outcome != 0
    intervals_s = np.floor(log.start_ps[is_failed] / SECOND_PS * 2) / 2
    return {
        float(interval_s): {
            REQUEST_OUTCOMES[outcome]
            for outcome in log.outcome[is_failed][intervals_s == interval_s]
        }
        for interval_s in np.unique(intervals_s)
    }


def test_published_port_follows_default_route_and_resets_open_connections() -> None:
    """The port moves to kk (which sorts before mm), back to mm, and then to docker_gwbridge."""
    assert group_failures_by_time("port_kept") == {
        start_s: {"reset"} for start_s in (CONNECT_KK_S, LEAVE_KK_S, LEAVE_MM_S)
    }
    assert sum(get_log("port_kept").outcome != 0) == 3 * 5  # Five pooled connections, three times.
    assert group_failures_by_time("port_new") == {}


def test_outbound_connections_survive_new_default_route_but_not_disconnect() -> None:
    assert group_failures_by_time("out_kept") == {LEAVE_MM_S: {"timeout"}}
    assert sum(get_log("out_kept").outcome != 0) == 4
    assert group_failures_by_time("out_new") == {}


def test_new_connections_use_new_network_while_open_ones_stay() -> None:
    """New connections use ov, which sorts first. Open ones hang when the container leaves ow."""
    assert group_failures_by_time("far_kept") == {LEAVE_OW_S: {"timeout"}}
    assert sum(get_log("far_kept").outcome != 0) == 4
    assert group_failures_by_time("far_new") == {}


def test_lookup_fails_after_last_shared_network_is_disconnected() -> None:
    assert group_failures_by_time("near_new") == {LEAVE_MM_S: {"dns"}, LEAVE_OW_S: {"dns"}}


@pytest.mark.parametrize("is_planned", [True, False])
def test_clients_change_networks_whether_or_not_operations_are_planned(
    tmp_path: Path, *, is_planned: bool
) -> None:
    text = CHANGING_NETWORKS if is_planned else CHANGING_NETWORKS.partition("operations:")[0]
    swarm = build_swarm(build_model(load_scenario_text(text, tmp_path)), 3, 0)
    commands = record_commands(swarm)
    steps = [(0.5, "kk", True), (1, "ov", True), (1.5, "kk", False), (2, "mm", False)]
    for at_s, network, attached in () if is_planned else steps:
        swarm.env.run(until=at_s)
        swarm.env.process(swarm.set_network_attachment("box", network, attached=attached))
    swarm.env.run(until=2.4)
    moves: dict[str, list[tuple[float, str]]] = {}
    for c in commands:
        if c.kind == CommandKind.CHANGE_CLIENT_NETWORK and c.at_ps > 0:
            moves.setdefault(c.groups[0][0], []).append((c.at_ps / SECOND_PS, c.network))
    default_routes = [(0.5, "kk"), (1.5, "mm"), (2, "docker_gwbridge")]
    assert moves == {
        "far": [(1, "ov")],
        "near": [(0.5, "kk"), (1.5, "mm")],
        "outside": default_routes,
        "box:8080": default_routes,
    }


@pytest.mark.slow
def test_network_with_lower_gateway_priority_does_not_take_default_route() -> None:
    """With `--gw-priority -1` (Docker 28), kk no longer precedes mm, so the port stays."""
    text = CHANGING_NETWORKS.replace(
        " connect: {box: kk}", " connect: {box: {kk: {gw_priority: -1}}}"
    )
    log = run_scenario(text).workloads["port_kept"].log
    failed_starts_s = log.start_ps[log.outcome != 0] / SECOND_PS
    # Only the five pooled connections fail, when mm is disconnected.
    assert len(failed_starts_s) == 5
    assert (failed_starts_s >= LEAVE_MM_S).all()


LAST_NETWORK_REMOVED = (
    CHANGING_NETWORKS[: CHANGING_NETWORKS.index("load:")]
    + """load:
  port_kept: {from: outside, to: 'alone:8081', rate: {constant: 50/s}, connection: {pool: 5},
    timeout: 200ms}
  port_new: {from: outside, to: 'alone:8081', rate: {constant: 50/s}, connection: new,
    timeout: 200ms}
operations: [{at: 1s, disconnect: {alone: mm}}, {at: 2s, connect: {alone: kk}}]
"""
)
LAST_NETWORK_REMOVED = LAST_NETWORK_REMOVED.replace(
    "  box:", "  alone: {node: m-1, networks: [mm], ports: ['8081:80']}\n  box:"
)


def test_published_port_refuses_connections_while_container_has_no_network() -> None:
    workloads = run_scenario(LAST_NETWORK_REMOVED).workloads
    new = workloads["port_new"].log
    pooled = workloads["port_kept"].log
    start_s = new.start_ps / SECOND_PS
    assert {
        REQUEST_OUTCOMES[outcome] for outcome in new.outcome[(start_s > 1) & (start_s < 2)]
    } == {"refused"}
    assert not new.outcome[(start_s < 0.99) | (start_s > 2)].any()
    outcomes = [REQUEST_OUTCOMES[outcome] for outcome in pooled.outcome]
    # At 50 req/s, request 50 is the first after the disconnect. Five connections are open then.
    assert outcomes[:50] == ["completed"] * 50
    assert outcomes[50:55] == ["reset"] * 5
    assert outcomes[55:100] == ["refused"] * 45


SERVICE_NETWORK_UPDATE = """netsim: 1
duration: 14s
warmup: 200ms
nodes: {m: {role: manager, count: 3, cores: 4}}
outside: {rtt: 1ms, load_balancer: {nodes: [m-1], healthcheck: none}}
networks: {shop: {}, more: {}}
services:
  web: {replicas: 3, networks: [shop, more], ports: ['8080:80'], work: {cpu: 50us},
    calls: [{to: db, connection: new, timeout: 300ms}]}
  db: {replicas: 3, networks: [shop], work: {cpu: 50us}, image: {shutdown_time: 1s}}
load: {users: {from: outside, to: 'web:8080', rate: {constant: 20/s}, connection: new,
  timeout: 900ms}}
operations: [{at: 1s, update: {db: {networks: [more],
  update_config: {order: start-first, parallelism: 3}}}}]
"""


def test_service_changes_network_under_load_without_failures() -> None:
    """Each network has its own backend list, and a node switches once the new list has a task."""
    record = run_scenario(SERVICE_NETWORK_UPDATE)
    outcomes = record.workloads["users"].log.outcome
    assert not outcomes.any()
    assert ("update completed", "db") in {(row["what"], row["who"]) for row in record.timeline}
    served_by_old_tasks = [record.resources[f"db.{k}/workers"].served for k in (1, 2, 3)]
    assert 0 < sum(served_by_old_tasks) < 0.7 * len(outcomes)  # New tasks served the rest.
