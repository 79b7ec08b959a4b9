"""The `network` section: the devices under load. Rates are means over the measured period."""

from __future__ import annotations

from typing import Literal

from netsim.core.stats.intervals import RoundedFloat
from netsim.network.model.links import LinkKind
from netsim.results.schema.base import ResultModel


class LinkTraffic(ResultModel):
    """The part of a link's traffic that goes to or comes from one service."""

    service: str
    """The service, container or external service that accepts the connections. Empty for a node."""
    direction: str
    """`request` for packets to it and `response` for packets from it, each including ACKs."""
    overlay: str
    """The overlay network whose tunnel carries the packets. Empty if none does."""
    share: RoundedFloat
    """The fraction of the bytes of the link and its parallel links. Only packets that reach their
    destination count."""


class LinkMetrics(ResultModel):
    """One direction of a physical link."""

    link: str
    """The name of its resource, such as `worker-1/eth0.tx`."""
    kind: LinkKind
    """What it connects. `rack` is a link to or from a spine, and `site` a WAN link."""
    owner: str
    """The node, hypervisor, rack or site. Empty for the other kinds."""
    direction: Literal["out", "in"]
    """The direction as seen from the owner."""
    number: int
    """The number of its spine, or its number in a bond, from 1."""
    capacity_bps: int | None
    """The line rate. Null if it is unlimited."""
    max_packets_per_s: int | None
    """The limit on the packet rate, if it has one."""
    rate_bps: RoundedFloat
    """The traffic on the wire, including Ethernet framing."""
    packets_per_s: RoundedFloat | None
    """The frames that it sent. Null with the `flow` engine."""
    utilization: RoundedFloat
    """The fraction of the time in which it was busy, from 0 to 1. The control plane's traffic
    lowers the available rate, so this can exceed the ratio of the two rates."""
    wait_s: RoundedFloat
    """The mean queueing delay."""
    drops: int
    """The packet buffers (skbs) that it dropped."""
    traffic: list[LinkTraffic]
    """Its five largest users, the largest first."""


class TunnelMetrics(ResultModel):
    """A tunnel device of one node. Sizes are those of the outer IP packets."""

    node: str
    """The node."""
    device: str
    """`vxlan`, `ipsec` or `vpn`."""
    network: str
    """The Docker network. Empty for a VPN."""
    tx_bps: RoundedFloat
    """The traffic that it encapsulated."""
    rx_bps: RoundedFloat
    """The traffic that it decapsulated."""
    tx_packets_per_s: RoundedFloat
    """The packets that it encapsulated."""
    rx_packets_per_s: RoundedFloat
    """The packets that it decapsulated."""
    encrypt_cpus: RoundedFloat
    """The CPUs used for encryption: the traffic times the host profile's costs."""
    decrypt_cpus: RoundedFloat
    """The CPUs used for decryption, calculated in the same way."""


class NatMetrics(ResultModel):
    """The address translation (docker_gwbridge and bridges) and conntrack tables of one node."""

    node: str
    """The node."""
    snat_packets_per_s: RoundedFloat
    """The packets of masqueraded outgoing connections."""
    dnat_packets_per_s: RoundedFloat
    """The packets of connections to published ports."""
    conntrack_entries: int
    """The peak of nf_conntrack_count in one network namespace, including DNS and VXLAN flows."""
    conntrack_max: int
    """nf_conntrack_max, which applies to each namespace."""
    conntrack_drops: int
    """The packets dropped after the warm-up because a table was full."""
    port_drops: int
    """The packets dropped after the warm-up because source NAT found no free port."""


class IpvsMetrics(ResultModel):
    """The IPVS load balancers of one node, for all VIPs and the routing mesh."""

    node: str
    """The node."""
    rate_bps: RoundedFloat
    """The IP traffic that they forwarded, in both directions."""
    packets_per_s: RoundedFloat
    """The packets that they forwarded."""
    connections_per_s: RoundedFloat
    """The connections for which they selected a backend."""


class HostMetrics(ResultModel):
    """The location of a node, and the load on its CPUs."""

    node: str
    """The node."""
    group: str
    """Its node group."""
    zone: str
    """Its rack, or its site if there are no racks. Empty if there is one switch."""
    cpu: RoundedFloat
    """The utilization of all CPUs together, from 0 to 1."""
    rx_queue: RoundedFloat
    """The utilization of its busiest receive queue, which one CPU serves."""
    rx_drops: int
    """The packet buffers (skbs) that its receive queues dropped."""


class BackendMetrics(ResultModel):
    """The load on the tasks of a service. Each list has a value for each task."""

    tasks: list[str]
    """The names. Tasks that started during the run come last."""
    nodes: list[str]
    """The nodes."""
    rps: list[RoundedFloat]
    """The requests per second that the task began to serve."""
    connections_per_s: list[RoundedFloat]
    """The new connections that it accepted."""
    cpus: list[RoundedFloat] = []
    """The CPUs that its threads used."""


class ZoneTraffic(ResultModel):
    """The traffic from the nodes of one rack or site to those of another, or of the same one."""

    source: str | None
    """The sender's `zone`. Null for hosts outside the swarm."""
    target: str | None
    """The receiver's `zone`. Null for hosts outside the swarm."""
    rate_bps: RoundedFloat
    """The delivered traffic on the wire. What the routing mesh forwards counts for both legs."""


class NetworkMetrics(ResultModel):
    """The counters of one run. A mean would hide a hot spot that is elsewhere in each run."""

    run: int = 1
    """The run, from 1, in which the bottleneck is closest to its reported utilization.

    For a calculated limit, the run with the most drops at full tables.
    """
    bottleneck_utilization: RoundedFloat | None = None
    """The bottleneck's utilization in that run. Null if it is a calculated limit."""
    cpus: RoundedFloat | None = None
    """The CPUs that all nodes need for the packets and connections of the requests, including
    encryption and TLS. It is calculated from the host profiles for the peak load, without ACKs and
    cold caches. Null with bulk transfers, or without requests."""
    links: list[LinkMetrics] = []
    """Every physical link."""
    tunnels: list[TunnelMetrics] = []
    """The tunnel devices that had traffic."""
    nat: list[NatMetrics] = []
    """The NAT and conntrack counters of each node."""
    ipvs: list[IpvsMetrics] = []
    """The IPVS counters of each node."""
    hosts: list[HostMetrics] = []
    """The location and CPU usage of each node."""
    backends: dict[str, BackendMetrics] = {}
    """The load on each task, by service or standalone container."""
    zone_traffic: list[ZoneTraffic] = []
    """The traffic between racks or sites, and to and from the outside."""
    times_s: list[RoundedFloat] = []
    """The middle of each interval of `utilization_over_time`."""
    utilization_over_time: dict[str, list[RoundedFloat]] = {}
    """The utilization of the busiest resource of each kind, by its name. A CPU limit and a pool
    have only their mean."""
