"""Streams of datagrams beside faults and operations: how many are lost, and until when.

Sources: ip_vs_in (a flow keeps its entry; expire_nodest_conn), the time-outs of gossip by which rows go, UDP (a closed port is told by
ICMP, a node without power by nobody), the order in which a task is stopped (weight 0, SIGTERM, its rows).
"""

from __future__ import annotations

from collections import Counter
from pathlib import Path

import numpy as np
import pytest

from netsim.network.build import build_model
from netsim.results.records.run_record import REQUEST_OUTCOMES, RequestLog, RunRecord
from netsim.simulation.coupling.fixed_point import simulate_with_control_plane
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.engine import DataPlane, run_to_completion
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import SECOND_PS, load_scenario_text

TEXT = """netsim: 1
duration: 40s
warmup: 1s
nodes: {m: {role: manager, count: 3, cores: 4}, w: {count: 4, cores: 4, labels: {logs: here}}, k: {cores: 4, profile: lasting.yaml}}
outside: {rtt: 2ms, load_balancer: {nodes: [w-1, w-2, w-3, w-4], healthcheck: {interval: 2s, failures: 3, timeout: 1s}}}
networks: {shop: {attachable: true}}
services:
  logs: {replicas: 4, networks: [shop], image: {name: logs, shutdown_time: 1s}, ports: [{published: 514, target: 514, protocol: udp}], work: {cpu: 100us}, placement: {constraints: [node.labels.logs == here]}}
containers: {a: {node: m-1, networks: [shop]}, k: {node: k-1, networks: [shop]}}
load:
  vip: {from: a, to: logs, rate: {constant: 100/s}, datagram: 200B, flows: 20}
  kept: {from: k, to: logs, rate: {constant: 100/s}, datagram: 200B, flows: 20}
  name: {from: a, to: tasks.logs, rate: {constant: 100/s}, datagram: 200B, flows: 20}
  mesh: {from: outside, to: 'logs:514', rate: {constant: 100/s}, datagram: 200B, flows: 20}
"""


def record(event: str, folder: Path, text: str = TEXT) -> RunRecord:
    scenario = load_scenario_text(text + event, folder)
    return simulate_with_control_plane(
        DataPlane, scenario, build_model(scenario), 3, 0, keep_requests=True
    )


def losses(log: RequestLog, since: float = 0, until: float = 1e9) -> Counter[str]:
    when = (log.start_ps >= since * SECOND_PS) & (log.start_ps < until * SECOND_PS)
    return Counter(
        REQUEST_OUTCOMES[int(fate)] if fate >= 0 else "open" for fate in log.outcome[when] if fate
    )


@pytest.fixture(scope="module")
def crash(tmp_path_factory: pytest.TempPathFactory) -> RunRecord:
    return record("faults: [{at: 5s, crash: w-2}]\n", tmp_path_factory.mktemp("crash"))


def test_a_flow_goes_on_to_a_dead_node_until_gossip_has_removed_its_row(crash: RunRecord) -> None:
    """A quarter of 20 flows, balanced by rr, that send 100/s together."""
    [view] = crash.removed_by_node_s
    gone = 5 + view["m-1"]
    assert 9 < gone < 15  # gossip's time-outs
    log = crash.workloads["vip"].log
    assert not losses(log, 0, 4.99)
    assert not losses(log, gone + 0.01)
    found = losses(log, 5.01, gone - 0.01)
    assert set(found) == {"timeout"}
    assert found["timeout"] == pytest.approx(25 * (gone - 5), abs=3)


def test_without_expire_nodest_conn_the_flow_is_lost_as_long_as_it_sends(crash: RunRecord) -> None:
    [view] = crash.removed_by_node_s
    gone = 5 + view["k-1"]
    log = crash.workloads["kept"].log
    assert set(losses(log, 5.01, gone - 0.01)) == {"timeout"}
    assert losses(log, gone + 0.01) == {"no_backend": pytest.approx(25 * (40 - gone), abs=3)}


def test_who_looked_a_name_up_once_stays_with_the_dead_address(crash: RunRecord) -> None:
    log = crash.workloads["name"].log
    found = losses(log)
    assert set(found) == {"timeout"}
    sockets = {number % 20 for number in np.flatnonzero(log.outcome != 0)}
    assert found["timeout"] == pytest.approx(5 * 35 * len(sockets), abs=len(sockets))
    assert (
        1 <= len(sockets) <= 12
    )  # each takes one of four addresses: 12 or more of 20 in 1e-3 of all runs


def test_a_client_outside_goes_on_by_another_node_once_the_entry_has_left_one_out(
    crash: RunRecord,
) -> None:
    """Its checks come every 2 s; the third that fails, a second later, leaves the node out: by then the rows may still be there."""
    log = crash.workloads["mesh"].log
    assert not losses(log, 0, 4.98)
    [view] = crash.removed_by_node_s
    last = 5 + max(view[f"w-{k}"] for k in (1, 3, 4))
    assert not losses(log, max(last, 12.0) + 0.01)
    # By the dead node a quarter of all came in; a quarter of the rest goes to its task.
    found = losses(log, 5.01, 9.9)
    assert set(found) == {"timeout"}
    assert found["timeout"] == pytest.approx(4.89 * 100 * 7 / 16, abs=100)


def test_a_drain_does_not_move_open_flows_before_their_task_is_gone(tmp_path: Path) -> None:
    """SIGTERM comes 2 s after the weight is 0: all flows go on until then, and are told that the port is closed after that."""
    found = record("operations: [{at: 5s, drain: w-2}]\n", tmp_path)
    log = found.workloads["vip"].log
    first = float(log.start_ps[log.outcome != 0][0]) / SECOND_PS
    lost = losses(log)
    assert 7 < first < 9
    assert set(lost) <= {"refused", "timeout", "reset"}
    assert lost["refused"]
    assert (
        10 <= lost["refused"] <= 60
    )  # a second of the quarter, until the process has ended, and as long as its sandbox stands
    last = float(log.start_ps[log.outcome != 0][-1]) / SECOND_PS
    assert last < 15


@pytest.mark.slow
def test_a_replaced_task_that_sends_has_a_socket_of_its_own(tmp_path: Path) -> None:
    event = "operations: [{at: 2s, update: {logs: {image: two}}}, {at: 3s, update: {web: {image: two}}}]\n"
    text = TEXT.replace("40s", "16s").replace(
        "containers:",
        "  web: {replicas: 2, networks: [shop], image: {name: web, shutdown_time: 100ms}, work: {cpu: 1ms}}\ncontainers:",
    )
    text += "  sends: {from: web, to: logs, rate: {constant: 60/s}, datagram: 200B, flows: 6}\n"
    log = record(event, tmp_path, text).workloads["sends"].log
    ended = log.start_ps >= 15 * SECOND_PS
    assert len(log.outcome[ended]) == 60  # both tasks send again
    assert len(log.outcome) < 16 * 60  # and did not while they were replaced


HELD = """netsim: 1
duration: 1s
warmup: 0s
nodes: {m: {role: manager, count: 2, cores: 2}}
networks: {net: {driver: overlay, attachable: true}}
services: {slow: {networks: [net], work: {cpu: 10ms, io_wait: 10ms, workers: 2}}}
containers: {a: {node: m-1, networks: [net]}}
load: {logs: {from: a, to: slow, rate: {constant: 1000/s}, datagram: 100B, flows: 4}}
"""


@pytest.mark.parametrize("what", [CommandKind.TASK_EXITED, CommandKind.SANDBOX_REMOVED])
def test_what_waits_at_a_task_is_lost_with_it_and_the_books_close(
    what: CommandKind, tmp_path: Path
) -> None:
    """Two are at work, the receive buffer is full: all of them are lost when the process ends, and every station's books balance."""
    scenario = load_scenario_text(HELD, tmp_path)
    plane = DataPlane(Topology(scenario, build_model(scenario), 1, 0, keep_requests=True))
    plane.advance(SECOND_PS // 2)
    plane.apply([DataPlaneCommand(what, "slow.1")])
    done = run_to_completion(plane)
    log = done.workloads["logs"].log
    after = log.start_ps >= SECOND_PS // 2
    assert {REQUEST_OUTCOMES[int(f)] for f in log.outcome[after]} == {
        "refused" if what == CommandKind.TASK_EXITED else "timeout"
    }
    died = log.outcome == REQUEST_OUTCOMES.index("reset")
    assert (log.finish_ps[died] == SECOND_PS // 2).all()
    pool = done.resources["slow.1/workers"]
    full = int((log.outcome == REQUEST_OUTCOMES.index("buffer_full")).sum())
    assert died.sum() == pool.arrived - pool.served - full > 80
    assert pool.in_progress == 0
    assert pool.arrived == pool.served + pool.dropped
    assert (log.outcome >= 0).all()


def test_what_a_dead_task_has_not_sent_is_lost(tmp_path: Path) -> None:
    """Its sockets' queues end with it (reset); what has left them arrives."""
    text = HELD.replace("cpu: 10ms, io_wait: 10ms, workers: 2", "cpu: 1us").replace(
        "from: a, to: slow", "from: slow, to: a"
    )
    text = text.replace("rate: {constant: 1000/s}", "rate: {constant: 30000/s}")
    scenario = load_scenario_text(
        text.replace(
            "networks: [net], work", "networks: [net], resources: {limits: {cpus: 0.05}}, work"
        ),
        tmp_path,
    )
    plane = DataPlane(Topology(scenario, build_model(scenario), 1, 0, keep_requests=True))
    plane.advance(SECOND_PS // 10)
    plane.apply([DataPlaneCommand(CommandKind.TASK_EXITED, "slow.1")])
    done = run_to_completion(plane)
    log = done.workloads["logs"].log
    assert (log.start_ps < SECOND_PS // 10).all()  # nobody sends after it
    found = losses(log)
    assert found["reset"] > 100
    assert not found["open"]
    assert (log.outcome == 0).sum() > 100
