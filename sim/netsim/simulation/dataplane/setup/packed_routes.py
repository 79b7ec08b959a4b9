"""Routes reduced to the values of their rows. They hold no row IDs, so runs can share them."""

from __future__ import annotations

from typing import NamedTuple

from netsim.core.jit.records import MAX_INT32
from netsim.network.stage import StageExecutionContext
from netsim.simulation.dataplane.setup.route import PackedStages, PacketRoute, RouteHop


class PackedHop(NamedTuple):
    """The values of a `HopRow`, in its order.

    Attributes:
        context: Where the hop runs.
        link_or_node: The name of its node or its first link. Empty if a template leaves it open.
        sizes: The fields up to the stages, from the number of parallel links on.
        stages: Its processing stages.
        costs: The fields after the stages.
    """

    context: StageExecutionContext
    link_or_node: str
    sizes: tuple[int, ...]
    stages: PackedStages
    costs: tuple[int, ...]


class RouteEnds(NamedTuple):
    """The values of a `RouteRow` other than its hops. `PacketRoute` describes them."""

    mss_bytes: int
    send_stages: PackedStages
    receive_stages: PackedStages
    bulk_flow_packets_per_batch: int
    tsq_limit_bytes: int


def pack_hop(hop: RouteHop) -> PackedHop:
    """Return the values of a hop on its own link or node."""
    is_link = hop.context == StageExecutionContext.LINK
    return PackedHop(
        hop.context,
        hop.lane_resources[0] if is_link else hop.node,  # Parallel links follow the first.
        (len(hop.lane_resources), hop.overhead_bytes, hop.max_payload_bytes, hop.hash_input),
        hop.packed_stages,
        (
            int(hop.selects_backend),
            hop.interrupt_ps,
            int(hop.has_contention_cost),
            hop.rps_mode,
            hop.cost_per_extra_skb_ps if hop.context == StageExecutionContext.SOFTIRQ else 0,
            0,
            0,
            hop.fragment_count,
            int(hop.stages[0].is_split),
            hop.stages[0].traffic_kind,
        ),
    )


def pack_route_ends(route: PacketRoute) -> RouteEnds:
    """Return the values of a route that do not depend on which nodes it crosses."""
    return RouteEnds(
        route.mss_bytes,
        *route.packed_send_and_receive_stages,
        route.bulk_flow_packets_per_batch,
        min(route.tsq_limit_bytes, MAX_INT32),  # As in the kernel, where it is an `int`.
    )
