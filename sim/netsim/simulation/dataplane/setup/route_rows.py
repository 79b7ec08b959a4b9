"""Rows of routes, their visits and stages: equal ones share theirs."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from netsim.network.path.stage import PacketStage, StageContext
from netsim.results.records.latency_components import COMPONENT_INDEX
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.setup.route import Route, Visit
from netsim.simulation.dataplane.setup.table import Table, numbers


class RouteTables:
    """The tables of routes, visits and stages. ``node_index``, ``link_index``: rows of nodes and links by name."""

    def __init__(self, node_index: Mapping[str, int], link_index: Mapping[str, int]) -> None:
        self.node_index = node_index
        self.link_index = link_index
        self.routes = Table(tables.Route)
        self.visits = Table(tables.Visit)
        self.stages = Table(tables.Stage)
        self._known_routes: dict[Any, int] = {}
        self._known_visits: dict[tuple[int, ...], int] = {}
        self._known_stages: dict[Any, int] = {}

    def route(self, route: Route) -> int:
        """A route's row with its visits and stages; equal routes share theirs."""
        return self.route_row(
            tuple(self.visit_row(self.fields(v)) for v in route.visits), self.rest(route)
        )

    def rest(self, route: Route) -> tuple[int, ...]:
        """The fields of `netsim.simulation.dataplane.tables.Route` from ``mss`` on, which are the same wherever the route leads."""
        send, recv = self.stage_rows(route.send), self.stage_rows(route.recv)
        return (route.mss_bytes, *send, *recv, route.pieces, route.queue_bytes)

    def route_row(self, visits: tuple[int, ...], rest: tuple[int, ...]) -> int:
        """The row of a route of the visits in these rows."""
        row = self._known_routes.get((visits, rest))
        if row is None:
            rows = self.routes.rows
            row = self._known_routes[visits, rest] = len(rows)
            rows.append(numbers((len(visits), *rest)))
            for first in range(0, len(visits), tables.Route.WIDTH):
                some = visits[first : first + tables.Route.WIDTH]
                rows.append(numbers((*some, *[0] * (tables.Route.WIDTH - len(some)))))
        return row

    def visit_row(self, visit: tuple[int, ...]) -> int:
        """The row of a visit with these fields up to ``again``."""
        row = self._known_visits.get(visit)
        if row is None:
            row = self._known_visits[visit] = len(self.visits.rows)
            self.visits.rows.append(
                numbers((*visit, -1, *[0] * (tables.Visit.WIDTH - len(visit) - 1)))
            )
        return row

    def fields(self, visit: Visit) -> tuple[int, ...]:
        """The fields of `netsim.simulation.dataplane.tables.Visit` up to ``again``."""
        where = self.node_index.get(visit.node, -1)
        if visit.context == StageContext.LINK:
            where = self.link_index[visit.stations[0]]  # the others stand behind it
        return (int(visit.context), where, len(visit.stations), *self.anywhere(visit))

    def anywhere(self, visit: Visit) -> tuple[int, ...]:
        """The fields from ``overhead`` on, which are the same wherever the visit is."""
        return (
            visit.overhead_bytes,
            int(visit.chooses),
            visit.max_bytes,
            int(visit.crowded),
            *self.stage_rows(visit.stages),
            visit.poll_ps,
            visit.fragments,
            visit.steered,
            visit.again_ps if visit.context == StageContext.SOFTIRQ else 0,
        )

    def stage_rows(self, stages: Sequence[PacketStage]) -> tuple[int, int]:
        """Where equal stages in a row stand (`netsim.simulation.dataplane.tables.Stage`), and how many they are."""
        key = tuple(
            (
                COMPONENT_INDEX[s.stage],
                s.fixed_ps,
                s.per_packet_ps,
                s.per_byte_fs,
                s.per_core_ppt,
                s.conntrack_chain_ps,
                s.free_up_to_bytes,
                s.cold_start_ps if s.context == StageContext.THREAD else 0,
                s.split_write_ps,
            )
            for s in stages
        )
        first = self._known_stages.get(key)
        if first is None:
            first = self._known_stages[key] = len(self.stages.rows)
            self.stages.rows += [
                numbers((*row, *[0] * (tables.Stage.WIDTH - len(row)))) for row in key
            ]
        return first, len(key)
