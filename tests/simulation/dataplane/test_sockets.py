"""Tests TCP through its sockets and upcalls, with the test in the place of the application.

The expected times are Linux's: a first SYN timeout of 1 s (RFC 6298), `tcp_syn_retries` of 6, and a
retransmission timeout of one round trip plus 200 ms.
"""

from __future__ import annotations

from collections import Counter
from functools import partial
from typing import Any

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.core.jit.interpreted import Interpreter
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.results.records.run_record import RequestOutcome
from netsim.scenario.schema.client import ClientSpec
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.handlers.engine import primitives, upcalls
from netsim.simulation.dataplane.handlers.engine.opcodes import ServerSocketState
from netsim.simulation.dataplane.handlers.transport import sockets, tcp_handshake
from netsim.simulation.dataplane.randomness.random_streams import PROBABILITY_FIXED_POINT_SCALE
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.dataplane.tables import NEVER

SCENARIO = """
netsim: 1
duration: 200s
warmup: 0s
nodes: {host: {role: manager}}
external: {peer: {rtt: 20ms}}
"""
RTT_S = 0.02
#: No table has such a row, so any use of it as an ID would fail.
OWNER = 1 << 30


def at(time_s: float) -> Any:
    """Match a time, apart from the microseconds that links and the kernel take."""
    return pytest.approx(time_s, abs=5e-4)


class Socket:
    """One socket from a node to an external host, and what the transport layer reports about it."""

    def __init__(self) -> None:
        self.reports: list[tuple[str, float]] = []
        self.arguments: list[tuple[int, ...]] = []
        self.references = Counter[int]()
        application = {
            upcalls.retain_owner: lambda _, owner: self.references.update([owner]),
            upcalls.release_owner: lambda _, owner: self.references.subtract([owner]),
            upcalls.syn_lost: lambda *_: NEVER,
        }
        for name in ("connected", "failed", "received", "written", "reset", "syn_resent"):
            application[getattr(upcalls, name)] = partial(self._record, name)
        hooks = {old: lambda _, new=new: new for old, new in application.items()}
        scenario = loads(SCENARIO)
        topology = Topology(scenario, build_model(scenario), 1, 0)
        self.memory = memory = DataPlaneMemory(topology, Interpreter(hooks))
        # The setup derives a `Reach` from a caller and its target.
        memory.builder.add_client(topology.add_client("test", "host-1", ClientSpec(to="peer")))
        memory.copy_builder_changes_to_tables()
        memory.build_routes(0, 0, 0)
        memory.load_unit("link_faults")
        self.run = memory.run
        self.run.link_fault_count = 1
        self.run.reaches[0].syn_linear_timeouts = 0
        self.uplink = self.run.links[self.run.nodes[0].nic_link_id]
        self.downlink = self.run.links[self.run.nodes[0].switch_port_link_id]
        self.conn_id, _, _ = memory.call(sockets.open_socket, 0, 0, 0, 1, 1)
        self.conn = self.run.connections[self.conn_id]

    def _record(self, name: str, run: Any, *arguments: int) -> None:
        self.reports.append((name, run.now_ps / PS_PER_S))
        self.arguments.append(arguments)

    def connect(self) -> None:
        self.memory.call(tcp_handshake.start_handshake, self.conn_id, OWNER, 1, NULL_ROW_INDEX)

    def write(self, size_bytes: int, owner: int = OWNER) -> None:
        write = self.memory.interpreter(sockets.write)
        write(self.run, self.conn_id, owner, size_bytes, 1, is_server=False)

    def advance(self, until_s: float) -> list[tuple[str, float]]:
        """Simulate up to a time, and return the name and the time of each new report."""
        self.reports = []
        self.arguments = []
        self.memory.advance(round(until_s * PS_PER_S), lambda _: False)
        return self.reports


@pytest.fixture
def socket() -> Socket:
    return Socket()


@pytest.fixture
def established(socket: Socket) -> Socket:
    """A connected socket, at a time of 1 s."""
    socket.connect()
    socket.advance(1)
    return socket


def test_handshake_takes_one_round_trip(socket: Socket) -> None:
    socket.connect()
    assert socket.advance(5) == [("connected", at(RTT_S))]
    assert socket.arguments[0][0] == OWNER


@pytest.mark.slow
@pytest.mark.parametrize("link", ["uplink", "downlink"])
def test_lost_syn_or_syn_ack_delays_handshake_by_one_second(socket: Socket, link: str) -> None:
    getattr(socket, link).is_down = 1
    socket.connect()
    socket.advance(0.5)
    getattr(socket, link).is_down = 0
    assert socket.advance(5) == [("syn_resent", at(1)), ("connected", at(1 + RTT_S))]


@pytest.mark.slow
def test_unanswered_handshake_backs_off_and_fails_after_127_s(socket: Socket) -> None:
    socket.uplink.is_down = 1
    socket.connect()
    retries = [("syn_resent", at(time_s)) for time_s in (1, 3, 7, 15, 31, 63)]
    assert socket.advance(200) == [*retries, ("failed", at(127))]
    assert socket.arguments[-1] == (OWNER, RequestOutcome.TIMEOUT)


@pytest.mark.slow
def test_connect_deadline_ends_the_retries(socket: Socket) -> None:
    socket.uplink.is_down = 1
    socket.conn.options.connect_deadline_ps = 2 * PS_PER_S
    socket.connect()
    assert socket.advance(200) == [("syn_resent", at(1)), ("failed", at(2))]


@pytest.mark.slow
def test_closed_port_refuses_after_one_round_trip(socket: Socket) -> None:
    socket.run.external_hosts[0].is_refusing = 1
    socket.connect()
    assert socket.advance(5) == [("failed", at(RTT_S))]
    assert socket.arguments == [(OWNER, RequestOutcome.REFUSED)]


@pytest.mark.slow
def test_socket_closed_while_connecting_reports_nothing_and_is_freed(socket: Socket) -> None:
    socket.connect()
    socket.advance(0.75 * RTT_S)
    socket.memory.call(sockets.close_socket, socket.conn_id)
    assert socket.advance(5) == []
    assert socket.references == {OWNER: 0}
    socket.memory.call(primitives.release_connection, socket.conn_id)
    assert socket.run.connections.left == socket.run.connections.rows


@pytest.mark.slow
def test_message_arrives_after_half_a_round_trip(established: Socket) -> None:
    established.write(100)
    assert established.advance(5) == [("received", at(1 + RTT_S / 2))]


def lose_message(socket: Socket) -> None:
    """Write one packet at 1 s, while the link is down for 1 ms."""
    socket.uplink.is_down = 1
    socket.write(100)
    socket.advance(1.001)
    socket.uplink.is_down = 0


def test_only_packet_is_retransmitted_after_the_timeout(established: Socket) -> None:
    lose_message(established)
    assert established.advance(5) == [("received", at(1 + 0.2 + 1.5 * RTT_S))]


def test_later_data_reveals_a_loss_and_waits_for_its_repair(established: Socket) -> None:
    lose_message(established)
    established.write(6000, OWNER + 1)  # More than the three packets that may be reordered.
    assert established.advance(5) == [("received", at(1.001 + 1.5 * RTT_S))] * 2
    assert [arguments[0] for arguments in established.arguments] == [OWNER, OWNER + 1]


def test_lossy_link_delivers_each_message_once_and_in_order(established: Socket) -> None:
    established.uplink.impairment.loss_probability = PROBABILITY_FIXED_POINT_SCALE // 10
    owners = list(range(OWNER, OWNER + 10))
    for owner in owners:
        established.write(10_000, owner)
    assert {name for name, _ in established.advance(100)} == {"received"}
    window = established.run.congestion_states[established.conn.client_socket.congestion_id]
    assert window.prior_cwnd > 0  # It has recovered from a loss.
    assert [arguments[0] for arguments in established.arguments] == owners
    assert not any(established.references.values())


def test_user_timeout_counts_from_the_first_retransmission(established: Socket) -> None:
    established.uplink.is_down = 1
    established.conn.options.user_timeout_ps = 3 * PS_PER_S
    established.write(100)
    # A tail loss probe goes first, and restarts the timer.
    assert established.advance(100) == [("failed", at(1 + 2 * (0.2 + RTT_S) + 3))]
    assert established.arguments == [(OWNER, RequestOutcome.TIMEOUT)]


@pytest.mark.slow
def test_write_to_a_peer_without_the_socket_gets_a_reset(established: Socket) -> None:
    established.conn.server_socket_state = ServerSocketState.RESET
    established.write(100)
    assert established.advance(1.1) == [("reset", at(1 + RTT_S))]
    assert established.arguments == [(established.conn_id,)]
