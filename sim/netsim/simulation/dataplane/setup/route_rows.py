"""Stores routes, hops and stages as table rows. Equal ones share a row."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.stage import DeviceCounterKey, StageExecutionContext
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.setup.packed_routes import (
    PackedHop,
    RouteEnds,
)
from netsim.simulation.dataplane.setup.route import PackedStages
from netsim.simulation.dataplane.setup.row_buffer import RowBuffer, pack_int64_row
from netsim.simulation.dataplane.tables.ids import HopId, RouteId, StageId


class RouteTables:
    """Stores packet routes, their hops and their processing stages as deduplicated table rows.

    Args:
        node_index: The row ID of each node, by name.
        link_index: The row ID of each link, by name.

    Attributes:
        device_counters: The counters that a hop's traffic belongs to, by the ID of its first stage.
    """

    def __init__(self, node_index: Mapping[str, int], link_index: Mapping[str, int]) -> None:
        self.node_ids = node_index
        self.link_ids = link_index
        self.routes = RowBuffer[RouteId](tables.RouteRow)
        self.hops = RowBuffer[HopId](tables.HopRow)
        self.stages = RowBuffer[StageId](tables.StageRow)
        self.device_counters: dict[int, tuple[DeviceCounterKey, ...]] = {}
        self._route_ids: dict[Any, int] = {}
        self._hop_ids: dict[tuple[int, ...], int] = {}
        self._stage_ids: dict[PackedStages, int] = {}

    def build_route_fields(self, ends: RouteEnds) -> tuple[int, ...]:
        """Return all fields of a `RouteRow` except the hop count."""
        return (
            ends.mss_bytes,
            *self.add_stages(ends.send_stages),
            *self.add_stages(ends.receive_stages),
            ends.bulk_flow_packets_per_batch,
            ends.tsq_limit_bytes,
        )

    def add_route_row(self, hops: tuple[int, ...], other_fields: tuple[int, ...]) -> int:
        """Store a packet route and return its row ID. An identical existing route is reused.

        `hops` are the IDs of its steps, followed by one for the sending thread. `other_fields` are
        the remaining values of its `RouteRow`, such as the MSS.
        """
        row = self._route_ids.get((hops, other_fields))
        if row is None:
            row = self.routes.add_cells((len(hops) - 1, *other_fields, *hops))
            self._route_ids[hops, other_fields] = row
        return row

    def add_hop_row(self, hop: tuple[int, ...]) -> int:
        """Store one step of a packet route, such as a link, and return its row ID.

        `hop` holds the field values of its `HopRow`. An identical existing row is reused.
        """
        row = self._hop_ids.get(hop)
        if row is None:
            row = self._hop_ids[hop] = self.hops.add_cells(hop)
        return row

    def build_hop_fields(self, hop: PackedHop) -> tuple[int, ...]:
        """Return the leading values of a `HopRow`."""
        if hop.link_or_node and hop.context == StageExecutionContext.LINK:
            link_or_node_id = self.link_ids[hop.link_or_node]
        else:
            link_or_node_id = self.node_ids.get(hop.link_or_node, NULL_ROW_INDEX)
        stages = self.add_stages(hop.stages)
        return (int(hop.context), link_or_node_id, *hop.sizes, *stages, *hop.costs)

    def add_stages(self, stages: PackedStages) -> tuple[int, int]:
        """Store processing stages in table rows, and return the first row ID and the count."""
        first = self._stage_ids.get(stages)
        if first is None:
            cells = pack_int64_row(b"".join(stages.rows))
            first = self._stage_ids[stages] = self.stages.add_cells(cells)
            self.device_counters[first] = stages.counters
        return first, len(stages.rows)
