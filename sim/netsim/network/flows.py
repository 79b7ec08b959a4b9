"""Who sends how many requests to whom, and over which links, if balancers follow the weights."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import NamedTuple

from netsim.core.grouping import group_by_key, sum_by_key
from netsim.network.devices import Nic, VxlanTunnel
from netsim.network.devices.switch import (
    BACKPLANE_RESOURCE_NAME,
    DIRECTION_DOWNLINK,
    DIRECTION_UPLINK,
    DIRECTION_WAN,
    fabric_port_name,
)
from netsim.network.model.entities import (
    OUTSIDE_ENDPOINT,
    Model,
    cached_per_model,
    nic_tx_queue_name,
)
from netsim.network.path.reachability import (
    Reachability,
    UnreachableError,
    determine_how_target_is_reached,
)
from netsim.network.path_builder import TCP_IP_HEADER_BYTES
from netsim.scenario.call_graph import AnyEdge, Member
from netsim.scenario.fan_out import count_visits
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.ipvs import PROPORTIONAL_IPVS_SCHEDULERS
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.services import ServiceSpec
from netsim.scenario.schema.work import CallSpec

#: Header and payload sizes of a full overlay packet at an MTU of 1500.
OVERLAY_HEADER_BYTES = Nic.header_bytes + TCP_IP_HEADER_BYTES + VxlanTunnel.header_bytes
OVERLAY_PAYLOAD_BYTES = 1500 + Nic.header_bytes - OVERLAY_HEADER_BYTES

Stops = tuple[Reachability, tuple[Sequence[str], ...]]


@dataclass(frozen=True, eq=False)
class Flow:
    """The requests of one workload or call to one of its members.

    Attributes:
        source: The service, task, container or node that sends, or "outside".
        key_path: The scenario key of the workload or call.
        client: Its settings.
        member: Its destination. It has a flow for each member that gets requests.
        visits: By workload, the requests of this flow that one request of the workload causes.
        reachability: How the first sender reaches the member.
        stops: The senders, then the entry nodes of the routing mesh if it is used, then the
            backends. Each is a task, a node, or "outside" for any external address.
    """

    source: str
    key_path: PathTuple
    client: WorkloadSpec | CallSpec
    member: Member
    visits: Mapping[str, float]
    reachability: Reachability
    stops: tuple[Sequence[str], ...]

    @property
    def message_bytes(self) -> tuple[int, ...]:
        """The mean sizes of the request and the response. A datagram has no response."""
        datagram = getattr(self.client, "datagram", None)
        return (
            (datagram,)
            if datagram
            else (self.client.request_size.mean, self.client.response_size.mean)
        )

    @property
    def address_count(self) -> int:
        """The number of destination addresses over which one sender spreads its connections."""
        dns = self.client.dns
        is_discovered = getattr(self.client, "discovery", None) is not None
        if not is_discovered and (dns.cache or dns.once or dns.address_selection != "any"):
            return 1
        reach = self.reachability
        return 1 if reach.balancer and not reach.entry_nodes else len(self.stops[1])

    def compute_rps(self, rps_by_workload: Mapping[str, float]) -> float:
        """Return the flow's request rate at the given rates of the workloads (forced flow law)."""
        return sum(count * rps_by_workload[name] for name, count in self.visits.items())


class LinkCrossing(NamedTuple):
    """The messages of a flow on links that are alternatives, such as the NICs of its backends.

    Attributes:
        share_by_link: The fraction of the messages that each link carries.
        message_bytes: The payload of each message.
        is_certain: Whether every message takes one of the links, however it is balanced.
    """

    share_by_link: dict[str, float]
    message_bytes: int
    is_certain: bool

    def count_packets_and_bits(
        self, payload_bytes: int = OVERLAY_PAYLOAD_BYTES, header_bytes: int = OVERLAY_HEADER_BYTES
    ) -> tuple[int, int]:
        """Return the wire packets and bits of a message, without ACKs and retransmissions."""
        packets = max(1, -(-self.message_bytes // payload_bytes))
        return packets, 8 * (self.message_bytes + packets * header_bytes)


@cached_per_model
def list_flows(model: Model) -> list[Flow]:
    """Return the workloads, except bulk transfers, and their calls, with callers first.

    A flow that has no sender, no backend or no path between them is left out.
    """
    flows = []
    for edge, visits in count_visits(model.scenario).items():
        for member in edge.serving:
            if found := find_stops(model, edge, member):
                shares = {name: count * member.share for name, count in visits.items()}
                flows.append(Flow(edge.source, edge.path, edge.spec, member, shares, *found))
    return flows


@cached_per_model
def group_flows_by_path(model: Model) -> dict[PathTuple, list[Flow]]:
    """Return `list_flows` by the scenario key of their workload or call."""
    return group_by_key((flow.key_path, flow) for flow in list_flows(model))


def find_stops(model: Model, edge: AnyEdge, member: Member) -> Stops | None:
    """Return the `reachability` and the `stops` of a flow, or None if one end has no task."""
    source = edge.source
    senders = [task.name for task in model.tasks_of(source)] or [source]
    if senders[0] not in model.tasks and source not in model.nodes and source != OUTSIDE_ENDPOINT:
        return None
    try:
        reach = determine_how_target_is_reached(model, senders[0], member.target)
    except UnreachableError:
        return None
    entries = reach.entry_nodes
    backends = reach.candidates
    if backends == (senders[0],) and member.target.name == source and reach.kind == "loopback":
        backends = tuple(senders)  # Each task answers itself.
    if reach.external:
        backends = (OUTSIDE_ENDPOINT,) * len(backends)
    if model.outside.load_balancer.effective_algorithm == "first":
        entries = entries[:1]
        if source == OUTSIDE_ENDPOINT and reach.kind == "host":
            backends = backends[:1]
    if replica_set := edge.spec.to.replica_set:
        primaries = (task.name for task in model.list_initial_primaries(replica_set))
        backends = tuple(name for name in primaries if name in backends) or backends
    if not backends:
        return None
    return reach, (senders, entries, backends) if entries else (senders, backends)


def get_node_name(model: Model, name: str) -> str:
    """Return the node of a task. A node's name and "outside" are returned unchanged."""
    return model.tasks[name].node.name if name in model.tasks else name


def list_weights(model: Model, names: Sequence[str]) -> list[int]:
    """Return the relative load of each of a service's tasks, or of some hosts."""
    spec = model.tasks[names[0]].spec if names and names[0] in model.tasks else None
    if (
        isinstance(spec, ServiceSpec)
        and spec.endpoint_mode == "vip"
        and spec.ipvs.scheduler in PROPORTIONAL_IPVS_SCHEDULERS
    ):
        return [model.tasks[name].ipvs_weight for name in names]
    return [1] * len(names)


def share_by_node(model: Model, names: Sequence[str]) -> dict[str, float]:
    """Return the fraction of the load of these tasks or hosts on each node, or "outside"."""
    weights = list_weights(model, names)
    nodes = (get_node_name(model, name) for name in names)
    total = sum(weights)
    return {node: x / total for node, x in sum_by_key(zip(nodes, weights, strict=True)).items()}


class _Domain(NamedTuple):
    """A node, machine, rack or site, as the parallel links that lead out of it and into it."""

    outbound: tuple[str, ...] = ()
    inbound: tuple[str, ...] = ()


def _list_domains(model: Model, name: str) -> tuple[_Domain, ...]:
    """Return the domains that a node is in: itself, its machine, its rack and its site."""
    if name == OUTSIDE_ENDPOINT:
        return (_Domain(),) * 4
    node = model.nodes[name]
    switch = model.switch
    machine = _Domain()
    if nic := node.hypervisor_nic:
        machine = _Domain((nic_tx_queue_name(node.machine, nic),), (f"switch/{node.machine}",))
    rack = switch.rack_of(node)
    site = switch.site_of(node)
    return (
        _Domain(node.tx_queue_names_per_link, node.switch_port_names_per_link),
        machine,
        _Domain(
            *(_list_working_ports(model, rack, to) for to in (DIRECTION_UPLINK, DIRECTION_DOWNLINK))
        ),
        _Domain((fabric_port_name(site, DIRECTION_WAN),) if site else ()),
    )


def _list_working_ports(model: Model, rack: str, direction: str) -> tuple[str, ...]:
    ports = enumerate(model.switch.list_spine_ports(rack, direction), 1)
    return tuple(port for spine, port in ports if (rack, spine) not in model.down_links)


def _share_by_domain(model: Model, names: tuple[str, ...]) -> list[dict[_Domain, float]]:
    """Return the fraction of these tasks or hosts in each domain, for each level of domains."""
    domains, known = _get_domains_and_known_shares(model)
    if names not in known:
        shares = share_by_node(model, names).items()
        known[names] = [sum_by_key((domains[n][level], x) for n, x in shares) for level in range(4)]
    return known[names]


@cached_per_model
def _get_domains_and_known_shares(
    model: Model,
) -> tuple[dict[str, tuple[_Domain, ...]], dict[tuple[str, ...], list[dict[_Domain, float]]]]:
    return {name: _list_domains(model, name) for name in (*model.nodes, OUTSIDE_ENDPOINT)}, {}


def iter_link_crossings(model: Model, flow: Flow) -> Iterator[LinkCrossing]:
    """Yield the links that a flow's requests and responses take.

    A message uses a domain's links if exactly one of its ends is inside. Working with the shares of
    the domains avoids a path for each pair of tasks.
    """
    shares = [_share_by_domain(model, tuple(names)) for names in flow.stops]
    for stops, ends in zip(pairwise(flow.stops), pairwise(shares), strict=True):
        # External hosts reach every site without the WAN.
        for level in range(3 if any(OUTSIDE_ENDPOINT in names for names in stops) else 4):
            near, far = (end[level] for end in ends)
            if near.keys() == far.keys() and len(near) == 1 and level:
                continue
            directions = (near, far), (far, near)
            for size, (senders, receivers) in zip(flow.message_bytes, directions, strict=False):
                leaving = _cross(senders, receivers, size, is_inbound=False)
                yield from (leaving, _cross(receivers, senders, size, is_inbound=True))
                if level == 0 and model.fabric.rate is not None:
                    share = sum(x * (1 - far.get(each, 0.0)) for each, x in near.items())
                    is_certain = near.keys().isdisjoint(far) and not model.scenario.hypervisors
                    yield LinkCrossing({BACKPLANE_RESOURCE_NAME: share}, size, is_certain)


def _cross(
    own: dict[_Domain, float], peers: dict[_Domain, float], size_bytes: int, *, is_inbound: bool
) -> LinkCrossing:
    shares = {
        link: share * (1 - peers.get(domain, 0.0)) / len(domain[is_inbound])
        for domain, share in own.items()
        for link in domain[is_inbound]
    }
    return LinkCrossing(shares, size_bytes, _Domain() not in own and own.keys().isdisjoint(peers))
