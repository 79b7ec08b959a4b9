"""Builds route patterns: templates that hold for all nodes with the same profile and NIC.

A swarm of hundreds of nodes has tens of thousands of combinations of source, entry and target.
Their routes differ only in whose links and cores they use, so each kind is built once, with roles
in place of nodes. `handlers.route_cache` fills in the nodes.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from netsim.core.jit.records import NO_ROW
from netsim.network.model.entities import OUTSIDE, SwarmNode, nic_tx_resource
from netsim.network.model.fabric import BACKPLANE, DOWN, UP, WAN, fabric_port_name, rack_of, site_of
from netsim.network.path.reachability import Reachability
from netsim.network.path.stage import StageContext
from netsim.simulation.dataplane.handlers import route_cache
from netsim.simulation.dataplane.setup.client import Client
from netsim.simulation.dataplane.setup.connection_routes import ConnectionRoutes
from netsim.simulation.dataplane.setup.flow_tables import SANDBOX_NETNS, TASK_NETNS, ConntrackPath
from netsim.simulation.dataplane.setup.route import PacketRoute, RouteHop
from netsim.simulation.dataplane.setup.row_buffer import RowBuffer, pack_cells
from netsim.simulation.dataplane.tables import (
    NAT_SPACE_OF_ROLE,
    NAT_SPACE_PER_DESTINATION,
    NO_NAT_SPACE,
    RouteIds,
    RoutePattern,
)

if TYPE_CHECKING:
    from netsim.simulation.dataplane.setup.builder import TableBuilder

NodesByRole = Sequence[str | None]
#: The link fields of `NodeRow`, in order.
LINK_FIELDS = (
    "nic_link_id",
    "switch_port_link_id",
    "rack_uplink_id",
    "rack_downlink_id",
    "wan_link_id",
    "hypervisor_nic_link_id",
    "hypervisor_port_link_id",
)


class RoutePatternBuilder:
    """Builds a run's route patterns, and sorts nodes and clients into classes that share them."""

    def __init__(self, builder: TableBuilder) -> None:
        self.builder = builder
        self.rows = RowBuffer(RoutePattern)
        self._node_classes: dict[object, int] = {}
        self._location_indexes: dict[str, int] = {}
        self._hypervisor_indexes: dict[str, int] = {"": 0}
        self._route_classes: dict[object, int] = {}
        self._sandbox_kinds: dict[str, int] = {}

    def get_node_class(self, name: str) -> int:
        """Return a node's class, which depends on its group, and on its site if WANs differ."""
        model, wan = self.builder.topology.model, self.builder.topology.model.fabric.wan
        node = model.nodes.get(name)
        class_key: object = name
        if node is not None:
            site = site_of(model, node) if wan is not None and wan.between else ""
            class_key = node.group, node.hypervisor_nic is not None, site
        return self._node_classes.setdefault(class_key, len(self._node_classes) + 1)

    def get_route_class(self, source: str, reach: Reachability, *, udp: bool) -> int:
        """Return the class of all clients that have the same routes from the same node."""
        return self._route_classes.setdefault(
            (self.get_node_class(source), reach.kind, reach.network, reach.egress_network, udp),
            len(self._route_classes) + 1,
        )

    def build_node_fields(self, node: SwarmNode) -> dict[str, int]:
        """Return the `NodeRow` fields for a node's class, location and links."""
        model, links = self.builder.topology.model, self.builder.link_ids
        place = f"{rack_of(model, node)} {site_of(model, node)}"
        machine = node.machine if node.hypervisor_nic else ""
        fields = {
            "node_class": self.get_node_class(node.name),
            "location_index": self._location_indexes.setdefault(place, len(self._location_indexes)),
            "hypervisor_index": self._hypervisor_indexes.setdefault(
                machine, len(self._hypervisor_indexes)
            ),
        }
        return fields | {
            field: next((links[name] for name in names if name in links), NO_ROW)
            for field, names in zip(LINK_FIELDS, self._list_link_names(node), strict=True)
        }

    def _list_link_names(self, node: SwarmNode) -> tuple[tuple[str, ...], ...]:
        """Return the possible names of each link in `LINK_FIELDS`, single or parallel."""
        model = self.builder.topology.model
        ports = (
            (rack_of(model, node), UP),
            (rack_of(model, node), DOWN),
            (site_of(model, node), WAN),
        )
        hypervisor_links: tuple[tuple[str, ...], ...] = ((), ())
        if node.hypervisor_nic is not None:
            hypervisor_links = (
                (nic_tx_resource(node.machine, node.hypervisor_nic),),
                (f"switch/{node.machine}",),
            )
        return (
            (node.tx_resource, node.tx_resources[0]),
            (node.switch_resource, node.switch_resources[0]),
            *(
                (fabric_port_name(place, kind), f"{fabric_port_name(place, kind)}1")
                for place, kind in ports
            ),
            *hypervisor_links,
        )

    def build_pattern(
        self, client: Client, reach: Reachability, entry: str | None, target: str
    ) -> tuple[int, bool]:
        """Build the pattern of a client's routes to a target.

        Returns:
            The pattern's ID, and True if it holds only for these exact nodes because a route passes
            through others.
        """
        topology, rows = self.builder.topology, self.builder.route_tables
        nodes = (
            client.node,
            entry,
            topology.servers[target].node if target in topology.servers else target,
        )
        routes = ConnectionRoutes(
            topology.model, reach, client.source, target, entry, udp=client.settings.is_udp
        )
        locations, is_node_specific = self._map_locations(nodes), False
        row = self.rows.add(
            nat_space=self._encode_nat_space(routes.conntrack_path, reach, nodes),
            hides_ports=self._is_port_hidden(reach),
        )
        for field in RouteIds.PLACES:
            route: PacketRoute = getattr(routes, field.removesuffix("_route_id"))
            is_node_specific |= any(
                self._get_location_name(hop) not in locations for hop in route.hops
            )
            hops = tuple(self._encode_hop(hop, locations) for hop in route.hops)
            self.rows.set(row, **{field: rows.add_route_row(hops, rows.build_route_fields(route))})
        for number, (node, kind) in enumerate(routes.conntrack_path.entries):
            is_node_specific |= node not in nodes
            pair = self._encode_namespace_kind(kind, reach.network), self._encode_role(node, nodes)
            first = route_cache.NAMESPACE_PAIRS_OFFSET + 2 * number
            self.rows.rows[row][first : first + 2] = pack_cells(pair)
        return row, is_node_specific or (
            routes.conntrack_path.snat_node is not None
            and routes.conntrack_path.snat_node not in nodes
        )

    def _is_port_hidden(self, reach: Reachability) -> bool:
        """Return whether IPsec hides the ports. Ingress traffic starts unencrypted."""
        plan = self.builder.topology.model.networks[reach.network]
        return not reach.entry_nodes and plan.driver.hides_flows(plan.spec)

    def _encode_namespace_kind(self, kind: str, network: str) -> int:
        """Return the number for a kind of namespace: host, task or a network's sandbox."""
        if kind == SANDBOX_NETNS:
            return self._sandbox_kinds.setdefault(
                network, route_cache.TASK_NAMESPACE + 1 + len(self._sandbox_kinds)
            )
        return route_cache.TASK_NAMESPACE if kind == TASK_NETNS else route_cache.HOST_NAMESPACE

    def _encode_role(self, node: str, nodes: NodesByRole) -> int:
        return (
            nodes.index(node)
            if node in nodes
            else route_cache.ROLE_COUNT + self.builder.node_ids[node]
        )

    def _encode_nat_space(
        self, conntrack_path: ConntrackPath, reach: Reachability, nodes: NodesByRole
    ) -> int:
        """Return a pattern's `nat_space`. Direct routing has no source NAT."""
        if reach.balancer is not None:
            return (
                NAT_SPACE_PER_DESTINATION
                if conntrack_path.snat_node is not None or reach.kind == "ingress"
                else NO_NAT_SPACE
            )
        return (
            NO_NAT_SPACE
            if conntrack_path.snat_node is None
            else NAT_SPACE_OF_ROLE + self._encode_role(conntrack_path.snat_node, nodes)
        )

    def _map_locations(self, nodes: NodesByRole) -> dict[str, tuple[int, int]]:
        """Map each resource or node name to its kind of location and its role or fixed link."""
        model = self.builder.topology.model
        locations = {
            name: (route_cache.AT_FIXED_LOCATION, self.builder.link_ids.get(name, NO_ROW))
            for name in (f"switch/{OUTSIDE}", BACKPLANE)
        }
        locations[OUTSIDE] = (route_cache.AT_FIXED_LOCATION, NO_ROW)
        for role, name in enumerate(nodes):
            if name in model.nodes:
                node = model.nodes[name]
                locations[name] = (route_cache.AT_NODE, role)
                for kind, names in enumerate(self._list_link_names(node), route_cache.AT_LINK):
                    locations |= dict.fromkeys(names, (kind, role))
                for place in (rack_of(model, node), site_of(model, node), node.machine):
                    locations.setdefault(
                        place, (route_cache.AT_FIXED_LOCATION, NO_ROW)
                    )  # Pure wire delays.
        return locations

    def _encode_hop(self, hop: RouteHop, locations: dict[str, tuple[int, int]]) -> int:
        """Encode a hop of a pattern as `route_cache.resolve_hop` expects."""
        routes = self.builder.route_tables
        if self._get_location_name(hop) not in locations:
            return routes.add_hop_row(routes.build_hop_fields(hop)) << route_cache.LOCATION_BITS
        location_kind, role = locations[self._get_location_name(hop)]
        fields = (
            int(hop.context),
            role if location_kind == route_cache.AT_FIXED_LOCATION else NO_ROW,
            len(hop.lane_resources),
            *routes.build_hop_cost_fields(hop),
        )
        return routes.add_hop_row(fields) << route_cache.LOCATION_BITS | (
            0
            if location_kind == route_cache.AT_FIXED_LOCATION
            else location_kind << route_cache.ROLE_BITS | role
        )

    @staticmethod
    def _get_location_name(hop: RouteHop) -> str:
        return str(hop.resource) if hop.context == StageContext.LINK else hop.node
