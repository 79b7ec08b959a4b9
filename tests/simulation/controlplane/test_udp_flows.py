"""Tests for the loss of UDP datagrams during faults and operations.

Sources: ip_vs_in (a flow keeps its connection entry; expire_nodest_conn), the gossip timeouts, UDP
(a closed port responds with ICMP, a powered-off node does not) and the shutdown order of a task
(weight 0, SIGTERM, backend removal).
"""

from __future__ import annotations

from collections import Counter
from pathlib import Path

import numpy as np
import pytest

from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.results.records.run_record import REQUEST_OUTCOMES, RequestLog, RunRecord
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import load_scenario_text
from tests.simulation.controlplane.loaded_swarms import simulate_with_load
from tests.simulation.dataplane.planes import run_to_completion

UDP_FLOWS_YAML = """netsim: 1
duration: 40s
warmup: 1s
nodes: {m: {role: manager, count: 3, cores: 4}, w: {count: 4, cores: 4, labels: {logs: here}},
  k: {cores: 4, profile: lasting.yaml}}
outside: {rtt: 2ms, load_balancer: {nodes: [w-1, w-2, w-3, w-4],
  healthcheck: {interval: 2s, failures: 3, timeout: 1s}}}
networks: {shop: {attachable: true}}
services:
  logs: {replicas: 4, networks: [shop], image: {name: logs, shutdown_time: 1s},
    ports: [{published: 514, target: 514, protocol: udp}], work: {cpu: 100us},
      placement: {constraints: [node.labels.logs == here]}}
containers: {a: {node: m-1, networks: [shop]}, k: {node: k-1, networks: [shop]}}
load:
  vip: {from: a, to: logs, rate: {constant: 100/s}, datagram: 200B, flows: 20}
  kept: {from: k, to: logs, rate: {constant: 100/s}, datagram: 200B, flows: 20}
  name: {from: a, to: tasks.logs, rate: {constant: 100/s}, datagram: 200B, flows: 20}
  mesh: {from: outside, to: 'logs:514', rate: {constant: 100/s}, datagram: 200B, flows: 20}
"""


def simulate_event(event: str, folder: Path, text: str = UDP_FLOWS_YAML) -> RunRecord:
    return simulate_with_load(text + event, folder)


def count_losses(log: RequestLog, since_s: float = 0, until_s: float = 1e9) -> Counter[str]:
    in_window = (log.start_ps >= since_s * PS_PER_S) & (log.start_ps < until_s * PS_PER_S)
    return Counter(
        REQUEST_OUTCOMES[int(outcome)] if outcome >= 0 else "open"
        for outcome in log.outcome[in_window]
        if outcome
    )


@pytest.fixture(scope="module")
def crash_run(tmp_path_factory: pytest.TempPathFactory) -> RunRecord:
    text = UDP_FLOWS_YAML.replace("duration: 40s", "duration: 18s")
    return simulate_event(
        "faults: [{at: 5s, crash: w-2}]\n", tmp_path_factory.mktemp("crash"), text
    )


@pytest.mark.slow
def test_flow_is_lost_until_gossip_removes_crashed_backend(crash_run: RunRecord) -> None:
    """Round robin sends a quarter of the 20 flows (100 datagrams/s in total) to that node."""
    [view] = crash_run.removed_by_node_s
    removed_s = 5 + view["m-1"]
    assert 9 < removed_s < 15  # The range of gossip detection times.
    log = crash_run.workloads["vip"].log
    assert not count_losses(log, 0, 4.99)
    assert not count_losses(log, removed_s + 0.01)
    lost = count_losses(log, 5.01, removed_s - 0.01)
    assert set(lost) == {"timeout"}
    assert lost["timeout"] == pytest.approx(25 * (removed_s - 5), abs=3)


def test_flow_never_recovers_without_expire_nodest_conn(crash_run: RunRecord) -> None:
    [view] = crash_run.removed_by_node_s
    removed_s = 5 + view["k-1"]
    log = crash_run.workloads["kept"].log
    assert set(count_losses(log, 5.01, removed_s - 0.01)) == {"timeout"}
    assert count_losses(log, removed_s + 0.01) == {
        "no_backend": pytest.approx(25 * (18 - removed_s), abs=3)
    }


def test_socket_that_resolved_name_once_keeps_dead_address(crash_run: RunRecord) -> None:
    log = crash_run.workloads["name"].log
    lost = count_losses(log)
    assert set(lost) == {"timeout"}
    sockets = {index % 20 for index in np.flatnonzero(log.outcome != 0)}
    assert lost["timeout"] == pytest.approx(5 * 13 * len(sockets), abs=len(sockets))
    # Each socket picks one of four addresses; 12 or more of 20 pick the same in 0.1% of runs.
    assert 1 <= len(sockets) <= 12


def test_external_flows_recover_after_load_balancer_removes_crashed_node(
    crash_run: RunRecord,
) -> None:
    """The load balancer needs three failed checks, and gossip may take longer than that."""
    log = crash_run.workloads["mesh"].log
    assert not count_losses(log, 0, 4.98)
    [view] = crash_run.removed_by_node_s
    last_removed_s = 5 + max(view[f"w-{k}"] for k in (1, 3, 4))
    assert not count_losses(log, max(last_removed_s, 12.0) + 0.01)
    # A quarter of the flows enter through the dead node, and a quarter of the rest go to its task.
    lost = count_losses(log, 5.01, 9.9)
    assert set(lost) == {"timeout"}
    assert lost["timeout"] == pytest.approx(4.89 * 100 * 7 / 16, abs=100)


@pytest.mark.slow
def test_drain_keeps_open_flows_on_task_until_it_stops(tmp_path: Path) -> None:
    """Flows ignore weight 0, and are refused once SIGTERM closes the port 2 s later."""
    result = simulate_event("operations: [{at: 5s, drain: w-2}]\n", tmp_path)
    log = result.workloads["vip"].log
    first_loss_s = float(log.start_ps[log.outcome != 0][0]) / PS_PER_S
    lost = count_losses(log)
    assert 7 < first_loss_s < 9
    assert set(lost) <= {"refused", "timeout", "reset"}
    assert lost["refused"]
    # A quarter of the flows is refused for about a second, until the sandbox is removed.
    assert 10 <= lost["refused"] <= 60
    last_loss_s = float(log.start_ps[log.outcome != 0][-1]) / PS_PER_S
    assert last_loss_s < 15


@pytest.mark.slow
def test_replacement_sender_resumes_with_its_own_sockets(tmp_path: Path) -> None:
    event = (
        "operations: [{at: 2s, update: {logs: {image: two}}}, {at: 3s, "
        "update: {web: {image: two}}}]\n"
    )
    text = UDP_FLOWS_YAML.replace("40s", "16s").replace(
        "containers:",
        "  web: {replicas: 2, networks: [shop], image: {name: web, "
        "shutdown_time: 100ms}, "
        "work: {cpu: 1ms}}\ncontainers:",
    )
    text += "  sends: {from: web, to: logs, rate: {constant: 60/s}, datagram: 200B, flows: 6}\n"
    log = simulate_event(event, tmp_path, text).workloads["sends"].log
    in_last_second = log.start_ps >= 15 * PS_PER_S
    assert len(log.outcome[in_last_second]) == 60  # Both tasks send again.
    assert len(log.outcome) < 16 * 60  # Nothing was sent during the replacement.


OVERLOADED_RECEIVER_YAML = """netsim: 1
duration: 1s
warmup: 0s
nodes: {m: {role: manager, count: 2, cores: 2}}
networks: {net: {driver: overlay, attachable: true}}
services: {slow: {networks: [net], work: {cpu: 10ms, io_wait: 10ms, workers: 2}}}
containers: {a: {node: m-1, networks: [net]}}
load: {logs: {from: a, to: slow, rate: {constant: 1000/s}, datagram: 100B, flows: 4}}
"""


@pytest.mark.parametrize("command", [CommandKind.TASK_EXITED, CommandKind.SANDBOX_REMOVED])
def test_queued_datagrams_are_lost_with_task_and_counters_balance(
    command: CommandKind, tmp_path: Path
) -> None:
    """Two datagrams are being processed and the receive buffer is full when the task ends."""
    scenario = load_scenario_text(OVERLOADED_RECEIVER_YAML, tmp_path)
    plane = DataPlane(Topology(scenario, build_model(scenario), 1, 0, keep_requests=True))
    plane.advance(PS_PER_S // 2)
    plane.apply([DataPlaneCommand(command, "slow.1")])
    result = run_to_completion(plane)
    log = result.workloads["logs"].log
    after = log.start_ps >= PS_PER_S // 2
    assert {REQUEST_OUTCOMES[int(f)] for f in log.outcome[after]} == {
        "refused" if command == CommandKind.TASK_EXITED else "timeout"
    }
    is_reset = log.outcome == REQUEST_OUTCOMES.index("reset")
    assert (log.finish_ps[is_reset] == PS_PER_S // 2).all()
    pool = result.resources["slow.1/workers"]
    overflow_count = int((log.outcome == REQUEST_OUTCOMES.index("buffer_full")).sum())
    assert is_reset.sum() == pool.arrived - pool.served - overflow_count > 80
    assert pool.in_progress == 0
    assert pool.arrived == pool.served + pool.dropped
    assert (log.outcome >= 0).all()


def test_unsent_datagrams_of_dead_task_are_lost(tmp_path: Path) -> None:
    """Datagrams in the socket queue count as reset; those already sent arrive."""
    text = OVERLOADED_RECEIVER_YAML.replace(
        "cpu: 10ms, io_wait: 10ms, workers: 2", "cpu: 1us"
    ).replace("from: a, to: slow", "from: slow, to: a")
    text = text.replace("rate: {constant: 1000/s}", "rate: {constant: 30000/s}")
    scenario = load_scenario_text(
        text.replace(
            "networks: [net], work", "networks: [net], resources: {limits: {cpus: 0.05}}, work"
        ),
        tmp_path,
    )
    plane = DataPlane(Topology(scenario, build_model(scenario), 1, 0, keep_requests=True))
    plane.advance(PS_PER_S // 10)
    plane.apply([DataPlaneCommand(CommandKind.TASK_EXITED, "slow.1")])
    result = run_to_completion(plane)
    log = result.workloads["logs"].log
    assert (log.start_ps < PS_PER_S // 10).all()  # Nothing is sent after the task ends.
    lost = count_losses(log)
    assert lost["reset"] > 100
    assert not lost["open"]
    assert (log.outcome == 0).sum() > 100
