"""Traces with times, kernel settings or persistence, replayed in the tables of flows that the engines use.

Beside what `netsim.testing.ipvs` knows, such a trace has ``persistent`` (s) with ``mask`` (bits), ``sysctls`` of
net.ipv4.vs, and the operations ``hang_up`` (the server closes first), ``wait`` (s), ``templates`` (result: last part of the
client's network, destination and seconds left of each) and ``entries`` (result: how many connections IPVS knows).
``times`` (optional): when each operation began (s); without it all but wait take 10 ms. A template's seconds may differ by
one.
"""

from __future__ import annotations

import ipaddress
from collections.abc import Iterator, Mapping
from typing import Any

from netsim.core.time_units import PS_PER_S
from netsim.network.linux.conntrack import layout as y
from netsim.network.linux.conntrack.table import PersistenceSettings
from netsim.network.linux.ipvs.layout import Destination, dest_at
from netsim.network.linux.sysctl import DROP_ALWAYS
from netsim.testing.flow_stepper import FlowStepper

STEP_PS = PS_PER_S // 100
TIMED = ("hang_up", "wait", "templates", "entries")
ENOUGH = 1 << 30
#: The kernel's own settings; Docker's are others.
DEFAULTS = {
    "conn_reuse_mode": 1,
    "expire_nodest_conn": 0,
    "expire_quiescent_template": 0,
    "drop_entry": 0,
}


def is_timed(trace: Mapping[str, Any]) -> bool:
    """Whether a trace is one of these."""
    return bool(
        trace.get("persistent")
        or trace.get("sysctls")
        or any(op[0] in TIMED for op in trace["ops"])
    )


def address_of(pattern: str, **number: int) -> int:
    """An address of a trace with its number filled in, as a 32-bit integer."""
    return int(ipaddress.IPv4Address(pattern.format(**number)))


class Node:
    """One node's IPVS with one service, and its clock. ``seed``: of what is drawn."""

    def __init__(self, trace: Mapping[str, Any], flags: int = 0, seed: int = 0) -> None:
        sysctls = DEFAULTS | trace.get("sysctls", {})
        added = [op[1] for op in trace["ops"] if op[0] == "add"]
        weights = dict(trace["dests"])
        self.numbers = [
            *dict.fromkeys(number for number in added if number not in weights),
            *reversed(weights),
        ]
        self.places = {number: place for place, number in enumerate(self.numbers)}
        self.trace = trace
        self.now = 0
        self.table = table = FlowStepper(256)
        table.tables.draw_count = seed << 32
        self.namespaces = table.intern_namespace_set(
            [table.add_namespace(table.add_node(), ENOUGH, has_ipvs=True)]
        )
        persistence = None
        if trace.get("persistent"):
            persistence = PersistenceSettings(
                trace["persistent"] * PS_PER_S,
                trace.get("mask", 32),
                bool(sysctls["expire_quiescent_template"]),
            )
        dests = [
            (address_of(trace["dest_ip"], dest=number), weights.get(number, -1))
            for number in self.numbers
        ]
        self.balancer = table.add_balancer(
            1,
            trace["scheduler"],
            flags,
            address_of(trace["vip"].rpartition(":")[0]),
            dests,
            reuse_mode=sysctls["conn_reuse_mode"],
            drops_reused_syn=False,
            expire_nodest=bool(sysctls["expire_nodest_conn"]),
            persistence=persistence,
            random_drop=sysctls["drop_entry"] == DROP_ALWAYS,
        )
        self.open: dict[Any, int] = {}

    def run(self) -> Iterator[Any]:
        """The trace's operations, one after the other; what each results in, None for nothing."""
        times = self.trace.get("times")
        for step, op in enumerate(self.trace["ops"]):
            if times is not None:
                self.now = max(self.now, round(times[step] * PS_PER_S))
            else:
                self.now += round(op[1] * PS_PER_S) if op[0] == "wait" else STEP_PS
            yield self._do(op)

    def _do(self, op: list[Any]) -> Any:
        verb, table = op[0], self.table
        if verb == "open":
            return self._open(*op[1:])
        if verb in ("close", "hang_up"):
            if op[1] in self.open:
                table.end_connection(self.open.pop(op[1]), self.now, by_server=verb == "hang_up")
        elif verb == "templates":
            return self.templates()
        elif verb == "entries":
            return self.entries()
        elif verb != "wait":
            what = {"add": y.ADD, "weight": y.SET_WEIGHT, "del": y.REMOVE}[verb]
            table.schedule_change(
                self.balancer, self.places[op[1]], what, op[2] if len(op) > 2 else 0, self.now
            )
        return None

    def _open(self, conn: Any, source: int, port: int) -> int | None:
        table = self.table
        row = table.begin_connection(
            source,
            1,
            address_of(self.trace["src_ip"], src=source),
            self.balancer,
            (port, 1),
            self.now,
        )
        place = table.choose_destination(row, self.now) if row >= 0 else y.NO_DESTINATION
        if place < 0:
            if row >= 0:
                table.end_connection(row, self.now)
            return None
        table.track_connection(row, self.namespaces, 0, self.now)
        table.establish_connection(row, self.now)
        self.open[conn] = row
        return int(self.numbers[place])

    def templates(self) -> list[list[int]]:
        """Who stays with whom, and for how many seconds still."""
        self.table.expire_entries(self.now, self.balancer)
        memory, rows = self.table.memory, []
        template_id = y.balancer_at(memory, self.balancer).templates.head
        while template_id >= 0:
            template = y.template_at(memory, template_id)
            number = dest_at(memory, template.dest_id).addr & 255
            rows.append([template.client & 255, number, (template.due_ps - self.now) // PS_PER_S])
            template_id = template.next
        return sorted(rows)

    def entries(self) -> int:
        """How many connections IPVS knows."""
        self.table.expire_entries(self.now)
        return sum(active + inactive for _, active, inactive in self.counters().values())

    def counters(self) -> dict[int, tuple[int, int, int]]:
        """Weight, active and inactive connections of each destination."""
        self.table.expire_entries(self.now, self.balancer)
        memory = self.table.memory
        first = y.balancer_at(memory, self.balancer).first_dest_id
        dests = {
            n: dest_at(memory, first + place * Destination.WIDTH)
            for n, place in self.places.items()
        }
        return {n: (dest.weight, dest.activeconns, dest.inactconns) for n, dest in dests.items()}


def agree(op: list[Any], seen: Any, reported: Any, draws: bool) -> bool:
    """Whether a result is that of the kernel; ``draws``: its entries are dropped at random, so their count is not asked."""
    if op[0] == "templates":
        return [row[:2] for row in seen] == [row[:2] for row in reported] and all(
            abs(a[2] - b[2]) <= 1 for a, b in zip(seen, reported, strict=True)
        )
    return bool(seen == reported or (op[0] == "entries" and draws))
