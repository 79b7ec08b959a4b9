"""Builds route templates: packet routes that hold for all nodes with the same profile and NIC.

A swarm of hundreds of nodes has tens of thousands of combinations of source, entry and target.
Their routes differ only in whose links and cores they use, so each kind is built once, with roles
in place of nodes. `handlers.devices.route_cache` fills in the nodes.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple, TypeVar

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
from netsim.simulation.dataplane.setup.packed_routes import (
    PackedHop,
    RouteEnds,
    pack_hop,
    pack_route_ends,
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
#: A route over these links holds for any nodes, although they have no placeholder.
LINKS_OF_ALL_NODES = {f"switch/{OUTSIDE_ENDPOINT}", BACKPLANE_RESOURCE_NAME}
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


_Part = TypeVar("_Part")


class _TemplateHop(NamedTuple):
    """A hop, and the code of the link or node that `routing.instantiate_template_hop` fills in."""

    hop: PackedHop
    placeholder: int = routing.HOP_SAME_FOR_ALL_NODES


class _TemplateRoute(NamedTuple):
    hops: tuple[_TemplateHop, ...]
    ends: RouteEnds


class _Template(NamedTuple):
    """The part of a template that no run changes, with the nodes for which it was built."""

    nodes: SourceIngressTargetNodes
    route_by_field: dict[str, _TemplateRoute]
    conntrack_path: ConntrackEntryLocations
    is_node_specific: bool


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
        # Both are by the `id` of a shared part.
        self._hop_codes: dict[int, int] = {}
        self._route_ids: dict[int, int] = {}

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
        nodes: SourceIngressTargetNodes = (
            client.node,
            entry,
            topology.servers[target].node if target in topology.servers else target,
        )
        model = topology.model
        is_udp = client.is_udp
        key = _describe_route_ends(model, nodes), reach.route_kind, is_udp
        # An earlier run may have built the routes for equivalent nodes, which give the same rows.
        template = model.packet_routes.get(key)
        if template is None:
            routes = ConnectionRoutes(model, reach, client.source, target, entry, udp=is_udp)
            template = self._generalize(routes, nodes)
            if not template.is_node_specific:
                model.packet_routes[key] = template
        return self._add_template(template, reach, is_udp=is_udp), template.is_node_specific

    def _generalize(self, routes: ConnectionRoutes, nodes: SourceIngressTargetNodes) -> _Template:
        """Replace the nodes and links of a connection's routes with placeholders."""
        placeholders = self._map_names_to_placeholders(nodes)
        path = routes.conntrack_path
        is_node_specific = path.snat_node not in (None, *nodes)
        is_node_specific |= any(node not in nodes for node, _ in path.entries)
        route_by_field = {}
        for field in RouteIdsByPacketKind.PLACES:
            route: PacketRoute = getattr(routes, field.removesuffix("_route_id"))
            names = {_get_link_or_node_name(hop) for hop in route.hops}
            is_node_specific |= bool(names - placeholders.keys() - LINKS_OF_ALL_NODES)
            hops = (_generalize_hop(hop, placeholders) for hop in route.hops_including_sender)
            general = _TemplateRoute(tuple(map(self._share, hops)), pack_route_ends(route))
            route_by_field[field] = self._share(general)
        return _Template(nodes, route_by_field, path, is_node_specific)

    def _share(self, part: _Part) -> _Part:
        """Return the first part that equals this one. The model keeps it, so its `id` stays."""
        first: _Part = self.topology.model.packet_routes.setdefault(part, part)
        return first

    def _add_template(self, template: _Template, reach: Reachability, *, is_udp: bool) -> int:
        path = template.conntrack_path
        route_ids = {field: self._add_route(x) for field, x in template.route_by_field.items()}
        row = self.rows.make_template(
            nat_port_pool_id=self._encode_snat_port_pool(path, reach, template.nodes),
            are_ports_hidden_by_ipsec=self._are_ports_hidden_by_ipsec(reach),
            enters_server_namespace=reach.kind != "loopback",
            tunnel_direction_count=path.is_tunneled * (1 if is_udp else 2),
            **route_ids,
        )
        for number, (node, kind) in enumerate(path.entries):
            pair = (
                self._encode_namespace_kind(kind, reach.network),
                self._encode_node_placeholder(node, template.nodes),
            )
            first = routing.ROUTE_TEMPLATE_NAMESPACES_OFFSET + 2 * number
            row[first : first + 2] = pack_int64_row(pair)
        return self.rows.add(row)

    def _add_route(self, route: _TemplateRoute) -> int:
        if (key := id(route)) not in self._route_ids:
            hops = tuple(map(self._add_hop, route.hops))
            fields = self.route_tables.build_route_fields(route.ends)
            self._route_ids[key] = self.route_tables.add_route_row(hops, fields)
        return self._route_ids[key]

    def _add_hop(self, part: _TemplateHop) -> int:
        """Store a hop, and return its row ID packed with its placeholder."""
        if (key := id(part)) not in self._hop_codes:
            row = self.route_tables.add_hop_row(self.route_tables.build_hop_fields(part.hop))
            self._hop_codes[key] = row << routing.ENCODED_HOP_LOCATION_BIT_WIDTH | part.placeholder
        return self._hop_codes[key]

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

    def _map_names_to_placeholders(self, nodes: SourceIngressTargetNodes) -> dict[str, int]:
        """Return a placeholder for the name of each node and link that a connection may pass.

        It packs the kind of device with whether that belongs to the source, ingress or target node.
        """
        model = self.topology.model
        shift = routing.ENCODED_HOP_NODE_ROLE_BIT_WIDTH
        placeholders = {OUTSIDE_ENDPOINT: routing.HOP_SAME_FOR_ALL_NODES}
        for role, name in enumerate(nodes):
            if name not in model.nodes:
                continue
            node = model.nodes[name]
            placeholders[name] = routing.HOP_ON_NODE_CPU << shift | role
            links = self._list_link_names(node)
            for kind, names in enumerate(links, routing.HOP_ON_NODE_LINK_FIRST_CODE):
                placeholders |= dict.fromkeys(names, kind << shift | role)
            for place in (model.switch.rack_of(node), model.switch.site_of(node), node.machine):
                placeholders.setdefault(place, routing.HOP_SAME_FOR_ALL_NODES)  # Pure wire delays.
        return placeholders


def _generalize_hop(hop: RouteHop, placeholders: dict[str, int]) -> _TemplateHop:
    placeholder = placeholders.get(_get_link_or_node_name(hop))
    if placeholder is None:
        return _TemplateHop(pack_hop(hop))
    return _TemplateHop(pack_hop(hop)._replace(link_or_node=""), placeholder)


def _get_link_or_node_name(hop: RouteHop) -> str:
    return str(hop.resource) if hop.context == StageExecutionContext.LINK else hop.node
