"""Replays IPVS traces that depend on time, using the connection tables of the simulation.

In addition to the keys in `tests.network.linux.conformance.replay`, such a trace can have:

- `persistent` (seconds) and `mask` (prefix length): the persistence settings.
- `sysctls`: values under net.ipv4.vs.
- `times`: the start of each operation in seconds. By default, an operation takes 10 ms.
- The operations `hang_up` (the server closes first), `wait` (seconds), `entries` (returns the
  number of connections) and `templates` (returns the last octet of the client network, the backend
  and the remaining seconds of each persistence template).
"""

from __future__ import annotations

import ipaddress
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from netsim.core.time_units import PS_PER_S
from netsim.network.linux.conntrack import layout as y
from netsim.network.linux.conntrack import steps, timers
from netsim.network.linux.conntrack.destinations import (
    apply_due_destination_changes,
    get_destination_id,
)
from netsim.network.linux.conntrack.table import FlowTable, PersistenceSettings
from netsim.network.linux.conntrack.templates import expire_persistence_templates
from netsim.network.linux.ipvs.layout import dest_at
from netsim.network.linux.sysctl import IPVS_DROP_ENTRY_ALWAYS
from netsim.testing.ipvs_service import compile_once

DEFAULT_OPERATION_DURATION_PS = PS_PER_S // 100
TIME_DEPENDENT_OPERATIONS = ("hang_up", "wait", "templates", "entries")

CLOSER_BY_OPERATION = {"close": y.CLOSED_BY_CLIENT, "hang_up": y.CLOSED_BY_SERVER}
CHANGE_BY_OPERATION = {
    "add": y.CHANGE_ADD_DESTINATION,
    "weight": y.CHANGE_SET_WEIGHT,
    "del": y.CHANGE_REMOVE_DESTINATION,
}
UNLIMITED_CONNTRACK_ENTRIES = 1 << 30
#: The kernel's defaults. Docker changes some of them.
DEFAULT_SYSCTLS = {
    "conn_reuse_mode": 1,
    "expire_nodest_conn": 0,
    "expire_quiescent_template": 0,
    "drop_entry": 0,
}


def is_time_dependent_trace(trace: Mapping[str, Any]) -> bool:
    """Return whether a recorded IPVS trace needs a simulated clock to be replayed.

    It does if it uses persistence, sysctls, or operations such as `wait`.
    """
    return bool(
        trace.get("persistent")
        or trace.get("sysctls")
        or any(op[0] in TIME_DEPENDENT_OPERATIONS for op in trace["ops"])
    )


def parse_trace_address(pattern: str, **number: int) -> int:
    """Insert a host number into a pattern such as `10.0.0.{dest}` to form an IPv4 address.

    Return the address as an integer.
    """
    return int(ipaddress.IPv4Address(pattern.format(**number)))


class ConntrackTestHarness(FlowTable):
    """Conntrack and IPVS state on which Python code can run one compiled step at a time."""

    def call(self, step: Callable[..., Any], *args: int) -> Any:
        """Run a function of the `conntrack` package, given its arguments after `tables`."""
        return compile_once(step)(self.tables, *args)

    def advance_balancer(self, balancer_id: int, now_ps: int) -> None:
        """Apply the timeouts, and a balancer's backend changes, that are due by `now_ps`."""
        self.call(steps.expire_entries, now_ps)
        self.call(apply_due_destination_changes, balancer_id, now_ps)
        self.call(expire_persistence_templates, balancer_id, now_ps)


class IpvsTraceReplayerWithClock:
    """Replays a recorded kernel IPVS trace, including its timeouts, on one simulated node."""

    def __init__(self, trace: Mapping[str, Any], flags: int = 0, seed: int = 0) -> None:
        """Set up a node with the IPVS service that a recorded kernel trace describes.

        `flags` are the scheduler's flags. `seed` determines which connections are dropped at random
        if the `drop_entry` sysctl is enabled.
        """
        sysctls = DEFAULT_SYSCTLS | trace.get("sysctls", {})
        added = [op[1] for op in trace["ops"] if op[0] == "add"]
        weights = dict(trace["dests"])
        self.numbers = [
            *dict.fromkeys(number for number in added if number not in weights),
            *reversed(weights),
        ]
        self.indexes = {number: index for index, number in enumerate(self.numbers)}
        self.trace = trace
        self.now_ps = 0
        self.table = table = ConntrackTestHarness(256)
        table.tables.random_draw_count = seed << 32
        self.namespaces = table.get_or_store_namespace_id_list(
            [table.add_namespace(table.add_node(), UNLIMITED_CONNTRACK_ENTRIES, has_ipvs=True)]
        )
        persistence = None
        if trace.get("persistent"):
            persistence = PersistenceSettings(
                trace["persistent"] * PS_PER_S,
                trace.get("mask", 32),
                bool(sysctls["expire_quiescent_template"]),
            )
        dests = [
            (parse_trace_address(trace["dest_ip"], dest=number), weights.get(number, -1))
            for number in self.numbers
        ]
        self.balancer = table.add_balancer(
            1,
            trace["scheduler"],
            flags,
            parse_trace_address(trace["vip"].rpartition(":")[0]),
            dests,
            reuse_mode=sysctls["conn_reuse_mode"],
            drops_syn_with_reused_port=False,
            expire_nodest=bool(sysctls["expire_nodest_conn"]),
            persistence=persistence,
            drops_entries_at_random=sysctls["drop_entry"] == IPVS_DROP_ENTRY_ALWAYS,
        )
        self.open_connections: dict[Any, int] = {}

    def run(self) -> Iterator[Any]:
        """Execute the trace's operations in order, and yield the result of each one.

        An operation that has no result, such as closing a connection, yields None.
        """
        times = self.trace.get("times")
        for step, op in enumerate(self.trace["ops"]):
            if times is not None:
                self.now_ps = max(self.now_ps, round(times[step] * PS_PER_S))
            else:
                self.now_ps += (
                    round(op[1] * PS_PER_S) if op[0] == "wait" else DEFAULT_OPERATION_DURATION_PS
                )
            yield self._apply_operation(op)

    def _apply_operation(self, op: list[Any]) -> Any:
        match op:
            case ["open", connection, source, port]:
                return self._open_connection(connection, source, port)
            case ["templates", *_]:
                return self.templates()
            case ["entries", *_]:
                return sum(active + inactive for _, active, inactive in self.counters().values())
            case ["close" | "hang_up" as verb, connection, *_] if (
                connection in self.open_connections
            ):
                flow_id = self.open_connections.pop(connection)
                self.table.call(
                    steps.end_connection, flow_id, self.now_ps, CLOSER_BY_OPERATION[verb]
                )
            case [verb, number, *weight] if verb not in ("close", "hang_up", "wait"):
                change = self.indexes[number], CHANGE_BY_OPERATION[verb], weight[0] if weight else 0
                self.table.schedule_backend_change(self.balancer, *change, self.now_ps)
        return None

    def _open_connection(self, conn: Any, source: int, port: int) -> int | None:
        call = self.table.call
        now_ps = self.now_ps
        address = parse_trace_address(self.trace["src_ip"], src=source)
        flow_id = call(steps.begin_connection, source, 1, address, self.balancer, port, 1, now_ps)
        if flow_id < 0:
            return None
        index = call(steps.choose_destination, flow_id, now_ps)
        if index < 0:
            call(steps.end_connection, flow_id, now_ps, y.CLOSED_BY_CLIENT)
            return None
        call(steps.create_conntrack_entries_for_syn, flow_id, self.namespaces, 0, now_ps)
        call(timers.establish_connection, flow_id, now_ps)
        self.open_connections[conn] = flow_id
        return int(self.numbers[index])

    def templates(self) -> list[list[int]]:
        """Return IPVS's sticky sessions, each as client network, backend and remaining seconds.

        The client network and the backend are given as the last octet of their address.
        """
        self.table.advance_balancer(self.balancer, self.now_ps)
        memory = self.table.memory
        rows = []
        template_id = y.balancer_at(memory, self.balancer).templates.head
        while template_id >= 0:
            template = y.persistence_template_at(memory, template_id)
            number = dest_at(memory, template.dest_id).addr & 255
            rows.append(
                [template.client & 255, number, (template.due_ps - self.now_ps) // PS_PER_S]
            )
            template_id = template.next
        return sorted(rows)

    def counters(self) -> dict[int, tuple[int, int, int]]:
        """Return the weight and the active and inactive connections of each backend."""
        self.table.advance_balancer(self.balancer, self.now_ps)
        memory = self.table.memory
        balancer = y.balancer_at(memory, self.balancer)
        dests = {
            n: dest_at(self.table.tables, get_destination_id(self.table.tables, balancer, i))
            for n, i in self.indexes.items()
        }
        return {n: (dest.weight, dest.activeconns, dest.inactconns) for n, dest in dests.items()}


def matches_kernel_result(
    op: list[Any], kernel_result: Any, netsim_result: Any, *, drops_at_random: bool
) -> bool:
    """Return whether netsim and the real kernel gave the same result for an IPVS trace operation.

    For the "templates" operation, which lists sticky sessions, the remaining times may differ by
    one second. The "entries" operation, which counts connections, always matches if
    `drops_at_random` says that IPVS drops entries at random.
    """
    if op[0] == "templates":
        return [row[:2] for row in kernel_result] == [row[:2] for row in netsim_result] and all(
            abs(a[2] - b[2]) <= 1 for a, b in zip(kernel_result, netsim_result, strict=True)
        )
    return bool(kernel_result == netsim_result or (op[0] == "entries" and drops_at_random))
