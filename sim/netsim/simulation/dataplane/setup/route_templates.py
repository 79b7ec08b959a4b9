"""Builds route templates: packet routes that hold for all nodes with the same profile and NIC.

A swarm of hundreds of nodes has tens of thousands of combinations of source, entry and target.
Their routes differ only in whose links and cores they use, so each kind is built once, with roles
in place of nodes. `handlers.devices.route_cache` fills in the nodes.
"""

from __future__ import annotations

from collections.abc import Sequence

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.devices.switch import (
    BACKPLANE_RESOURCE_NAME,
    DIRECTION_DOWNLINK,
    DIRECTION_UPLINK,
    DIRECTION_WAN,
    fabric_port_name,
)
from netsim.network.model.entities import OUTSIDE_ENDPOINT, Model, SwarmNode, nic_tx_queue_name
from netsim.network.path.reachability import Reachability
from netsim.network.path.routes import is_node_forwarding_packets
from netsim.network.stage import StageExecutionContext
from netsim.simulation.dataplane.handlers.devices import namespaces, routing
from netsim.simulation.dataplane.setup.client import SimulatedClient
from netsim.simulation.dataplane.setup.connection_routes import (
    SANDBOX_NETNS,
    ConnectionRoutes,
    ConntrackEntryLocations,
)
from netsim.simulation.dataplane.setup.route import PacketRoute, RouteHop
from netsim.simulation.dataplane.setup.route_rows import RouteTables
from netsim.simulation.dataplane.setup.row_buffer import RowBuffer, pack_int64_row
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.dataplane.tables import (
    FIRST_PER_NODE_SNAT_POOL_CODE,
    NO_SNAT_PORT_POOL,
    SNAT_PORT_POOL_PER_DESTINATION,
    RouteIdsByPacketKind,
    RouteTemplate,
)
from netsim.simulation.dataplane.tables.ids import TemplateId

SourceIngressTargetNodes = Sequence[str | None]
#: The link fields of `NodeRow`, in order.
NODE_ROW_LINK_FIELD_NAMES = (
    "nic_link_id",
    "switch_port_link_id",
    "rack_uplink_id",
    "rack_downlink_id",
    "wan_link_id",
    "hypervisor_nic_link_id",
    "hypervisor_port_link_id",
)


def _describe_route_ends(model: Model, names: SourceIngressTargetNodes) -> tuple[object, ...]:
    """Return the properties of a connection's nodes that determine its packet routes."""
    nodes = [model.nodes.get(name or "") for name in names]
    wan = model.fabric.wan
    racks = [node and model.switch.rack_of(node) for node in nodes]
    sites = [node and model.switch.site_of(node) for node in nodes]
    return tuple(
        name
        if node is None
        else (
            names.index(name),  # Says which roles have the same node, like the next two values.
            racks.index(rack),
            site if wan and wan.between else sites.index(site),
            node.group,
            node.is_virtual_machine and node.machine,
            is_node_forwarding_packets(model, node),
        )
        for name, node, rack, site in zip(names, nodes, racks, sites, strict=True)
    )


class RouteTemplateBuilder:
    """Builds route templates, which are packet routes with placeholders instead of specific nodes.

    One template is reused for all nodes that have the same hardware and settings.
    """

    def __init__(self, topology: Topology, route_tables: RouteTables) -> None:
        self.topology, self.route_tables = topology, route_tables
        self.rows = RowBuffer[TemplateId](RouteTemplate)
        self._node_equivalence_classes: dict[object, int] = {}
        self._location_indexes: dict[str, int] = {}
        self._hypervisor_indexes: dict[str, int] = {"": 0}
        self._route_classes: dict[object, int] = {}
        self._sandbox_kinds: dict[str, int] = {}

    def get_identical_hardware_group_id(self, name: str) -> int:
        """Return a group number that nodes share if they have the same hardware and settings.

        Packet routes are built once for each group instead of once for each node.
        """
        model = self.topology.model
        wan = model.fabric.wan
        node = model.nodes.get(name)
        class_key: object = name
        if node is not None:
            site = model.switch.site_of(node) if wan is not None and wan.between else ""
            class_key = node.group, node.hypervisor_nic is not None, site
        return self._node_equivalence_classes.setdefault(
            class_key, len(self._node_equivalence_classes) + 1
        )

    def get_shared_routes_group_id(self, source: str, reach: Reachability, *, udp: bool) -> int:
        """Return a group number that callers share if their packets pass the same steps.

        That requires similar `source` nodes, the same protocol and the same way of reaching the
        target. Packet routes are built once for each group.
        """
        key = self.get_identical_hardware_group_id(source), reach.route_kind, udp
        return self._route_classes.setdefault(key, len(self._route_classes) + 1)

    def build_node_row_routing_fields(self, node: SwarmNode) -> dict[str, int]:
        """Return the `NodeRow` values that say where a node is: its rack, hypervisor and links.

        Compiled code uses them to adapt generic packet routes to this node.
        """
        model = self.topology.model
        links = self.route_tables.link_ids
        place = f"{model.switch.rack_of(node)} {model.switch.site_of(node)}"
        machine = node.machine if node.hypervisor_nic else ""
        fields = {
            "identical_hardware_group_id": self.get_identical_hardware_group_id(node.name),
            "rack_and_site_index": self._location_indexes.setdefault(
                place, len(self._location_indexes)
            ),
            "hypervisor_index": self._hypervisor_indexes.setdefault(
                machine, len(self._hypervisor_indexes)
            ),
        }
        return fields | {
            field: next((links[name] for name in names if name in links), NULL_ROW_INDEX)
            for field, names in zip(
                NODE_ROW_LINK_FIELD_NAMES, self._list_link_names(node), strict=True
            )
        }

    def _list_link_names(self, node: SwarmNode) -> tuple[tuple[str, ...], ...]:
        """Return the resource names of a node's links, in the order of `NODE_ROW_LINK_FIELD_NAMES`.

        Each link has up to two possible names, because a bond numbers its cables: a NIC is either
        `node/eth0.tx` or, as the first cable of a bond, `node/eth0.tx1`.
        """
        model = self.topology.model
        ports = (
            (model.switch.rack_of(node), DIRECTION_UPLINK),
            (model.switch.rack_of(node), DIRECTION_DOWNLINK),
            (model.switch.site_of(node), DIRECTION_WAN),
        )
        hypervisor_links: tuple[tuple[str, ...], ...] = ((), ())
        if node.hypervisor_nic is not None:
            hypervisor_links = (
                (nic_tx_queue_name(node.machine, node.hypervisor_nic),),
                (f"switch/{node.machine}",),
            )
        return (
            (node.tx_resource, node.tx_queue_names_per_link[0]),
            (node.switch_port_name, node.switch_port_names_per_link[0]),
            *(
                (fabric_port_name(place, kind), f"{fabric_port_name(place, kind)}1")
                for place, kind in ports
            ),
            *hypervisor_links,
        )

    def build_template(
        self, client: SimulatedClient, reach: Reachability, entry: str | None, target: str
    ) -> tuple[int, bool]:
        """Build a reusable template of the packet routes between a client and a target.

        `entry` is the ingress node through which the traffic enters the swarm, if there is one.

        Returns:
            The template's ID, and whether it is valid only for these exact nodes. That is the
            case if a route uses a node or link for which there is no placeholder.
        """
        topology = self.topology
        rows = self.route_tables
        nodes: SourceIngressTargetNodes = (
            client.node,
            entry,
            topology.servers[target].node if target in topology.servers else target,
        )
        model = topology.model
        is_udp = client.is_udp
        key = _describe_route_ends(model, nodes), reach.route_kind, is_udp
        # An earlier run may have built the routes for equivalent nodes, which give the same rows.
        nodes, routes = model.packet_routes.get(key) or (
            nodes,
            ConnectionRoutes(model, reach, client.source, target, entry, udp=is_udp),
        )
        locations = self._map_names_to_hop_locations(nodes)
        is_node_specific = False
        row = self.rows.add(
            nat_port_pool_id=self._encode_snat_port_pool(routes.conntrack_path, reach, nodes),
            are_ports_hidden_by_ipsec=self._are_ports_hidden_by_ipsec(reach),
            enters_server_namespace=reach.kind != "loopback",
            tunnel_direction_count=routes.conntrack_path.is_tunneled * (1 if is_udp else 2),
        )
        for field in RouteIdsByPacketKind.PLACES:
            route: PacketRoute = getattr(routes, field.removesuffix("_route_id"))
            is_node_specific |= any(
                self._get_hop_link_or_node_name(hop) not in locations for hop in route.hops
            )
            hops = tuple(self._encode_hop(hop, locations) for hop in route.hops_including_sender)
            self.rows.set(row, **{field: rows.add_route_row(hops, rows.build_route_fields(route))})
        for number, (node, kind) in enumerate(routes.conntrack_path.entries):
            is_node_specific |= node not in nodes
            pair = (
                self._encode_namespace_kind(kind, reach.network),
                self._encode_node_placeholder(node, nodes),
            )
            first = routing.ROUTE_TEMPLATE_NAMESPACES_OFFSET + 2 * number
            self.rows.rows[row][first : first + 2] = pack_int64_row(pair)
        is_node_specific |= routes.conntrack_path.snat_node not in (None, *nodes)
        if not is_node_specific:
            model.packet_routes[key] = nodes, routes
        return row, is_node_specific

    def _are_ports_hidden_by_ipsec(self, reach: Reachability) -> bool:
        """Return whether IPsec encryption hides a connection's port numbers from flow hashing.

        The result is False for traffic through an ingress node, which arrives unencrypted.
        """
        plan = self.topology.model.networks[reach.network]
        return not reach.entry_nodes and plan.driver.hides_flows(plan.spec)

    def _encode_namespace_kind(self, kind: str, network: str) -> int:
        """Return the integer code that route templates use for a kind of network namespace.

        The host's namespace has a fixed code. Each network's load balancer sandbox gets the next
        free one.
        """
        if kind == SANDBOX_NETNS:
            return self._sandbox_kinds.setdefault(
                network, namespaces.HOST_NAMESPACE + 1 + len(self._sandbox_kinds)
            )
        return namespaces.HOST_NAMESPACE

    def _encode_node_placeholder(self, node: str, nodes: SourceIngressTargetNodes) -> int:
        return (
            nodes.index(node)
            if node in nodes
            else routing.TEMPLATE_NODE_PLACEHOLDER_COUNT + self.route_tables.node_ids[node]
        )

    def _encode_snat_port_pool(
        self,
        conntrack_path: ConntrackEntryLocations,
        reach: Reachability,
        nodes: SourceIngressTargetNodes,
    ) -> int:
        """Return an integer code for the pool from which source NAT takes a connection's port.

        The code is `NO_SNAT_PORT_POOL` without source NAT, and `SNAT_PORT_POOL_PER_DESTINATION` for
        a load-balanced connection. Otherwise it identifies the node that applies the NAT, such as
        the connection's source or target node.
        """
        if reach.balancer is not None:
            return (
                SNAT_PORT_POOL_PER_DESTINATION
                if conntrack_path.snat_node is not None or reach.kind == "ingress"
                else NO_SNAT_PORT_POOL
            )
        return (
            NO_SNAT_PORT_POOL
            if conntrack_path.snat_node is None
            else FIRST_PER_NODE_SNAT_POOL_CODE
            + self._encode_node_placeholder(conntrack_path.snat_node, nodes)
        )

    def _map_names_to_hop_locations(
        self, nodes: SourceIngressTargetNodes
    ) -> dict[str, tuple[int, int]]:
        """Return a placeholder for the name of each node and link that a connection may pass.

        Placeholders let other nodes reuse the routes. Each is a pair: the kind of device, and
        whether it belongs to the source, ingress or target node (or its ID, for a fixed device).
        """
        model = self.topology.model
        locations = {
            name: (
                routing.HOP_SAME_FOR_ALL_NODES,
                self.route_tables.link_ids.get(name, NULL_ROW_INDEX),
            )
            for name in (f"switch/{OUTSIDE_ENDPOINT}", BACKPLANE_RESOURCE_NAME)
        }
        locations[OUTSIDE_ENDPOINT] = (routing.HOP_SAME_FOR_ALL_NODES, NULL_ROW_INDEX)
        for role, name in enumerate(nodes):
            if name in model.nodes:
                node = model.nodes[name]
                locations[name] = (routing.HOP_ON_NODE_CPU, role)
                for kind, names in enumerate(
                    self._list_link_names(node), routing.HOP_ON_NODE_LINK_FIRST_CODE
                ):
                    locations |= dict.fromkeys(names, (kind, role))
                for place in (model.switch.rack_of(node), model.switch.site_of(node), node.machine):
                    locations.setdefault(
                        place, (routing.HOP_SAME_FOR_ALL_NODES, NULL_ROW_INDEX)
                    )  # Pure wire delays.
        return locations

    def _encode_hop(self, hop: RouteHop, locations: dict[str, tuple[int, int]]) -> int:
        """Store one step of a generic packet route, and return an integer that refers to it.

        The integer packs the step's row ID with the placeholder, from `locations`, of the node or
        link on which it runs. `routing.instantiate_template_hop` decodes it.
        """
        routes = self.route_tables
        if (location := locations.get(self._get_hop_link_or_node_name(hop))) is None:
            return (
                routes.add_hop_row(routes.build_hop_fields(hop))
                << routing.ENCODED_HOP_LOCATION_BIT_WIDTH
            )
        location_kind, role = location
        fields = (
            int(hop.context),
            role if location_kind == routing.HOP_SAME_FOR_ALL_NODES else NULL_ROW_INDEX,
            len(hop.lane_resources),
            *routes.build_hop_cost_fields(hop),
        )
        return routes.add_hop_row(fields) << routing.ENCODED_HOP_LOCATION_BIT_WIDTH | (
            0
            if location_kind == routing.HOP_SAME_FOR_ALL_NODES
            else location_kind << routing.ENCODED_HOP_NODE_ROLE_BIT_WIDTH | role
        )

    @staticmethod
    def _get_hop_link_or_node_name(hop: RouteHop) -> str:
        return str(hop.resource) if hop.context == StageExecutionContext.LINK else hop.node
