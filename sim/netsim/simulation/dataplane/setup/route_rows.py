"""Stores routes, hops and stages as table rows. Equal ones share a row."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from netsim.core.jit.records import NO_ROW
from netsim.network.path.stage import PacketStage, StageContext
from netsim.results.records.latency_components import COMPONENT_INDEX
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.setup.route import PacketRoute, RouteHop
from netsim.simulation.dataplane.setup.row_buffer import RowBuffer, pack_cells


class RouteTables:
    """The route, hop and stage rows of a run. It takes the row IDs of nodes and links."""

    def __init__(self, node_index: Mapping[str, int], link_index: Mapping[str, int]) -> None:
        self.node_ids = node_index
        self.link_ids = link_index
        self.routes = RowBuffer(tables.RouteRow)
        self.hops = RowBuffer(tables.HopRow)
        self.stages = RowBuffer(tables.StageRow)
        self._route_ids: dict[Any, int] = {}
        self._hop_ids: dict[tuple[int, ...], int] = {}
        self._stage_ids: dict[Any, int] = {}

    def add_route(self, route: PacketRoute) -> int:
        """Add a route with its hops and stages, and return its ID."""
        return self.add_route_row(
            tuple(self.add_hop_row(self.build_hop_fields(v)) for v in route.hops),
            self.build_route_fields(route),
        )

    def build_route_fields(self, route: PacketRoute) -> tuple[int, ...]:
        """Return the `RouteRow` fields from `mss_bytes` on, which do not depend on nodes."""
        send, recv = self.add_stages(route.send_stages), self.add_stages(route.receive_stages)
        return (route.mss_bytes, *send, *recv, route.batch_packets, route.tsq_limit_bytes)

    def add_route_row(self, hops: tuple[int, ...], other_fields: tuple[int, ...]) -> int:
        """Add a route from its hop IDs and other fields, and return its ID."""
        row = self._route_ids.get((hops, other_fields))
        if row is None:
            rows = self.routes.rows
            row = self._route_ids[hops, other_fields] = len(rows)
            rows.append(pack_cells((len(hops), *other_fields)))
            for first in range(0, len(hops), tables.RouteRow.WIDTH):
                chunk = hops[first : first + tables.RouteRow.WIDTH]
                rows.append(pack_cells((*chunk, *[0] * (tables.RouteRow.WIDTH - len(chunk)))))
        return row

    def add_hop_row(self, hop: tuple[int, ...]) -> int:
        """Add a hop from its fields up to `cost_per_extra_skb_ps`, and return its ID."""
        row = self._hop_ids.get(hop)
        if row is None:
            row = self._hop_ids[hop] = len(self.hops.rows)
            self.hops.rows.append(
                pack_cells((*hop, tables.UNSET, *[0] * (tables.HopRow.WIDTH - len(hop) - 1)))
            )
        return row

    def build_hop_fields(self, hop: RouteHop) -> tuple[int, ...]:
        """Return the `HopRow` fields up to `cost_per_extra_skb_ps`."""
        link_or_node_id = self.node_ids.get(hop.node, NO_ROW)
        if hop.context == StageContext.LINK:
            link_or_node_id = self.link_ids[
                hop.lane_resources[0]
            ]  # Parallel links follow the first.
        return (
            int(hop.context),
            link_or_node_id,
            len(hop.lane_resources),
            *self.build_hop_cost_fields(hop),
        )

    def build_hop_cost_fields(self, hop: RouteHop) -> tuple[int, ...]:
        """Return the `HopRow` fields from `overhead_bytes` on, which hold on any node."""
        return (
            hop.overhead_bytes,
            int(hop.selects_backend),
            hop.max_payload_bytes,
            int(hop.has_contention_cost),
            *self.add_stages(hop.stages),
            hop.interrupt_ps,
            hop.fragment_count,
            hop.rps_mode,
            hop.cost_per_extra_skb_ps if hop.context == StageContext.SOFTIRQ else 0,
        )

    def add_stages(self, stages: Sequence[PacketStage]) -> tuple[int, int]:
        """Add a sequence of stages, and return the first ID and their number."""
        key = tuple(
            (
                COMPONENT_INDEX[s.stage],
                s.fixed_ps,
                s.per_packet_ps,
                s.per_byte_fs,
                s.per_core_slowdown_per_mille,
                s.conntrack_collision_cost_ps,
                s.free_up_to_bytes,
                s.cold_start_ps if s.context == StageContext.THREAD else 0,
                s.split_write_ps,
            )
            for s in stages
        )
        first = self._stage_ids.get(key)
        if first is None:
            first = self._stage_ids[key] = len(self.stages.rows)
            self.stages.rows += [
                pack_cells((*row, *[0] * (tables.StageRow.WIDTH - len(row)))) for row in key
            ]
        return first, len(key)
