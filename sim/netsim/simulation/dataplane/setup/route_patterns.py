"""Patterns of ways between nodes that are alike: made once stage by stage, with places left open.

A swarm of hundreds of nodes has ten thousands of triples (source, entry, target), but its nodes come in groups with one
profile and one card: what differs from way to way is whose links and cores are used. `netsim.simulation.dataplane.handlers.route_cache` fills that in.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from netsim.network.model.entities import OUTSIDE, SwarmNode, nic_tx_resource
from netsim.network.model.fabric import BACKPLANE, DOWN, UP, WAN, fabric_port_name, rack_of, site_of
from netsim.network.path.reachability import Reachability
from netsim.network.path.stage import StageContext
from netsim.simulation.dataplane.handlers import route_cache
from netsim.simulation.dataplane.setup.client import Client
from netsim.simulation.dataplane.setup.connection_routes import Ways
from netsim.simulation.dataplane.setup.flow_tables import SANDBOX, TASK, Passed
from netsim.simulation.dataplane.setup.route import Route, Visit
from netsim.simulation.dataplane.setup.table import Table, numbers
from netsim.simulation.dataplane.tables import BY_DESTINATION, NO_SPACE, SPACE_OF, Pattern, Routes

if TYPE_CHECKING:
    from netsim.simulation.dataplane.setup.builder import Builder

Nodes = Sequence[str | None]
#: A node's links, in the order of their fields in `netsim.simulation.dataplane.tables.Node`: its card and the port to it, ports of its rack and
#: site, the card of its hypervisor and the port to that.
LINKS = ("card", "port", "rack_up", "rack_down", "site_wan", "host_card", "host_port")
ROUTES = tuple(Routes.PLACES)


class Patterns:
    """The patterns of a run, and what makes nodes and clients alike."""

    def __init__(self, builder: Builder) -> None:
        self.builder = builder
        self.rows = Table(Pattern)
        self._likes: dict[object, int] = {}
        self._places: dict[str, int] = {}
        self._machines: dict[str, int] = {"": 0}
        self._alike: dict[object, int] = {}
        self._balancers: dict[str, int] = {}

    def like(self, name: str) -> int:
        """The number of all nodes that differ from one by their names only: by their group, and their site where pairs of sites differ."""
        model, wan = self.builder.world.model, self.builder.world.model.fabric.wan
        node = model.nodes.get(name)
        what: object = name
        if node is not None:
            site = site_of(model, node) if wan is not None and wan.between else ""
            what = node.group, node.hypervisor_nic is not None, site
        return self._likes.setdefault(what, len(self._likes) + 1)

    def alike(self, source: str, reach: Reachability, udp: bool) -> int:
        """The number of all clients whose ways are the same from the same node."""
        return self._alike.setdefault(
            (self.like(source), reach.kind, reach.network, reach.egress_network, udp),
            len(self._alike) + 1,
        )

    def columns(self, node: SwarmNode) -> dict[str, int]:
        """What a node's row says of what it has in common with others, and of its links."""
        model, links = self.builder.world.model, self.builder.link_index
        place, machine = (
            f"{rack_of(model, node)} {site_of(model, node)}",
            node.machine if node.hypervisor_nic else "",
        )
        alike = {
            "like": self.like(node.name),
            "place": self._places.setdefault(place, len(self._places)),
            "machine": self._machines.setdefault(machine, len(self._machines)),
        }
        return alike | {
            field: next((links[name] for name in names if name in links), -1)
            for field, names in zip(LINKS, self._links(node), strict=True)
        }

    def _links(self, node: SwarmNode) -> tuple[tuple[str, ...], ...]:
        """By which names visits may know a node's links; of several side by side, that of the first one, too."""
        model = self.builder.world.model
        ports = (
            (rack_of(model, node), UP),
            (rack_of(model, node), DOWN),
            (site_of(model, node), WAN),
        )
        above: tuple[tuple[str, ...], ...] = ((), ())
        if node.hypervisor_nic is not None:
            above = (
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
            *above,
        )

    def learn(
        self, client: Client, reach: Reachability, entry: str | None, target: str
    ) -> tuple[int, bool]:
        """The row of the pattern of a client's ways to a target, and whether it holds for these nodes alone, since the way passes others."""
        world, rows = self.builder.world, self.builder.routes
        nodes = (
            client.node,
            entry,
            world.servers[target].node if target in world.servers else target,
        )
        ways = Ways(world.model, reach, client.source, target, entry, client.ask.udp)
        places, alone = self._open(nodes), False
        row = self.rows.add(space=self._space(ways.passed, reach, nodes), hides=self._hides(reach))
        for name in ROUTES:
            route: Route = getattr(ways, name)
            alone |= any(self._name(visit) not in places for visit in route.visits)
            visits = tuple(self._visit(visit, places) for visit in route.visits)
            self.rows.set(row, **{name: rows.route_row(visits, rows.rest(route))})
        for number, (node, kind) in enumerate(ways.passed.entries):
            alone |= node not in nodes
            pair = self._kind(kind, reach.network), self._role(node, nodes)
            first = route_cache.PASSED + 2 * number
            self.rows.rows[row][first : first + 2] = numbers(pair)
        return row, alone or (ways.passed.snat is not None and ways.passed.snat not in nodes)

    def _hides(self, reach: Reachability) -> bool:
        """Whether cards see only between which nodes packets go. Through the mesh the first part of the way is open."""
        plan = self.builder.world.model.networks[reach.network]
        return not reach.entry_nodes and plan.driver.hides_flows(plan.spec)

    def _kind(self, kind: str, network: str) -> int:
        """Of a namespace: the node's, a task's, or that of a network's balancer."""
        if kind == SANDBOX:
            return self._balancers.setdefault(
                network, route_cache.TASK_SPACE + 1 + len(self._balancers)
            )
        return route_cache.TASK_SPACE if kind == TASK else route_cache.HOST_SPACE

    def _role(self, node: str, nodes: Nodes) -> int:
        return (
            nodes.index(node)
            if node in nodes
            else route_cache.ROLES + self.builder.node_index[node]
        )

    def _space(self, met: Passed, reach: Reachability, nodes: Nodes) -> int:
        """The tuples that a translated source is one of; none without translation, as by direct routing."""
        if reach.balancer is not None:
            return BY_DESTINATION if met.snat is not None or reach.kind == "ingress" else NO_SPACE
        return NO_SPACE if met.snat is None else SPACE_OF + self._role(met.snat, nodes)

    def _open(self, nodes: Nodes) -> dict[str, tuple[int, int]]:
        """By name of a station or node: what it is of which of the way's nodes; of what is always the same, its link."""
        model = self.builder.world.model
        places = {
            name: (route_cache.FIXED, self.builder.link_index.get(name, -1))
            for name in (f"switch/{OUTSIDE}", BACKPLANE)
        }
        places[OUTSIDE] = (route_cache.FIXED, -1)
        for role, name in enumerate(nodes):
            if name in model.nodes:
                node = model.nodes[name]
                places[name] = (route_cache.AT_NODE, role)
                for kind, names in enumerate(self._links(node), route_cache.AT_LINK):
                    places |= dict.fromkeys(names, (kind, role))
                for place in (rack_of(model, node), site_of(model, node), node.machine):
                    places.setdefault(place, (route_cache.FIXED, -1))  # time on the wires there
        return places

    def _visit(self, visit: Visit, places: dict[str, tuple[int, int]]) -> int:
        """A visit's number in a pattern, see `netsim.simulation.dataplane.handlers.route_cache.placed`."""
        routes = self.builder.routes
        if self._name(visit) not in places:
            return routes.visit_row(routes.fields(visit)) << route_cache.WHERE_BITS
        at, role = places[self._name(visit)]
        fields = (
            int(visit.context),
            role if at == route_cache.FIXED else -1,
            len(visit.stations),
            *routes.anywhere(visit),
        )
        return routes.visit_row(fields) << route_cache.WHERE_BITS | (
            0 if at == route_cache.FIXED else at << route_cache.ROLE_BITS | role
        )

    @staticmethod
    def _name(visit: Visit) -> str:
        return str(visit.station) if visit.context == StageContext.LINK else visit.node
