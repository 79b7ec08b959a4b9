"""Tables and packet sizes of the networks' devices: bridge ports, neighbours, forwarding tables, MTUs."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from netsim.network.drivers.bridge import MAX_PORTS
from netsim.network.drivers.registry import GWBRIDGE
from netsim.network.drivers.validation import passthru
from netsim.network.limits.base import NEAR, Limit, cause, rule
from netsim.network.linux.sysctl import cuts_no_tunnel
from netsim.network.model.entities import Model
from netsim.network.model.mtu_checks import cut_by_kernels, largest_sent, mtu_help

#: Neighbours of a namespace, as the overlay driver sets gc_thresh3 (drivers/overlay/ostweaks_linux.go).
NEIGHBOURS = 65_536
#: Forwarding entries of a node at which stale ones have been reported (moby#52661).
FDB_ENTRIES = 30_000


def _endpoints(model: Model) -> dict[str, Counter[str]]:
    """Endpoints by network and node; sandboxes are among them."""
    counts = {name: Counter(model.endpoints.get(name)) for name in model.addresses}
    for name, plan in model.addresses.items():
        counts[name].update(plan.balancers.keys())
    meshed = model.addresses[model.mesh].balancers
    counts[GWBRIDGE].update(meshed.keys())
    return counts


@rule
def bridge_ports(model: Model) -> Iterator[Limit]:
    """A bridge has 1023 ports: one for each endpoint, and on an overlay one for the tunnel."""
    for name, nodes in _endpoints(model).items():
        plan = model.addresses[name]
        if nodes and not plan.driver.on_parent:
            node, count = nodes.most_common(1)[0]
            used = count + (plan.driver.scope == "swarm" and len(nodes) > 1)
            help = "spread the tasks over more nodes" if used > MAX_PORTS else None
            yield Limit(
                "bridge-ports",
                f"{name} on {node}",
                used,
                MAX_PORTS,
                cause(model, name),
                True,
                "endpoints of one bridge",
                help,
            )


@rule
def uncut(model: Model) -> Iterator[Limit]:
    """What some kernels lose of encrypted overlays: 113 MB/s fell to 0.3 (coreos/bugs#2294), 900 Mbit/s to 3 to 55 (weave#3075), and a
    hundredth was left of Docker's own (moby#33133)."""
    for name, nodes in model.endpoints.items():
        plan = model.addresses[name]
        if len(nodes) < 2 or "esp.encrypt" not in plan.driver.leave(plan.spec):
            continue
        wrong = [
            node
            for node in map(model.nodes.__getitem__, nodes)
            if cuts_no_tunnel(node.profile.kernel["version"])
        ]
        if wrong:
            yield Limit(
                "encrypted-gso",
                f"{name} from {wrong[0].name}",
                len(wrong),
                0,
                cause(model, name),
                False,
                f"nodes on which Linux {wrong[0].profile.kernel['version']} loses what TCP sends in large units: about a hundredth of the throughput is left, "
                "which is not simulated",
                "Linux 4.14 or newer, or a network that is not encrypted",
            )


@rule
def broadcasts(model: Model) -> Iterator[Limit]:
    """A bridge copies an ARP request to each port at once, into the backlog of one core: ports beyond its length never hear it, and they are always
    the same ones, the oldest (br_flood in net/bridge/br_forward.c; enqueue_to_backlog in net/core/dev.c; moby#44973)."""
    for name, nodes in _endpoints(model).items():
        if nodes and not model.addresses[name].driver.on_parent:
            node, count = nodes.most_common(1)[0]
            most = int(model.nodes[node].profile.kernel["netdev_max_backlog"]) + 1
            if count > NEAR * most:
                help = "a larger net.core.netdev_max_backlog, or networks with fewer containers"
                deaf = f": the oldest {count - most} never hear it" if count > most else ""
                yield Limit(
                    "arp",
                    f"{name} on {node}",
                    count,
                    most,
                    cause(model, name),
                    False,
                    f"ports that an ARP request is copied to, into the backlog of one core{deaf}",
                    help,
                )


@rule
def tunnel_tables(model: Model) -> Iterator[Limit]:
    """On every node of an overlay, a neighbour and a forwarding entry for each endpoint elsewhere."""
    everyone = _endpoints(model)
    fdb: Counter[str] = Counter()
    for name, nodes in everyone.items():
        if model.addresses[name].driver.scope != "swarm" or not nodes:
            continue
        total = nodes.total()
        far = {node: total - here for node, here in nodes.items()}
        fdb.update(far)
        node = max(far, key=lambda key: far[key])
        yield Limit(
            "neighbours",
            f"{name} on {node}",
            far[node],
            NEIGHBOURS,
            cause(model, name),
            False,
            "permanent neighbours of the tunnel",
        )
    if fdb:
        node, used = fdb.most_common(1)[0]
        yield Limit(
            "fdb",
            node,
            used,
            FDB_ENTRIES,
            ("networks",),
            False,
            "forwarding entries of all tunnels",
        )


@rule
def packet_sizes(model: Model) -> Iterator[Limit]:
    """What a network sends between nodes fits into the cards' MTU."""
    for sent in largest_sent(model):
        detail = "largest packet between nodes (bytes)"
        help = mtu_help(sent) if sent.oversize else None
        yield Limit(
            "mtu",
            f"{sent.plan.name} on {sent.node.name}",
            sent.bytes,
            sent.node.takes_bytes,
            cause(model, sent.plan.name),
            True,
            detail,
            help,
            near=1,
        )


@rule
def fragments(model: Model) -> Iterator[Limit]:
    """Packets of a tunnel that are not cut by the sender's kernel."""
    for sent in cut_by_kernels(model):
        yield Limit(
            "fragments",
            f"{sent.plan.name} on {sent.node.name}",
            sent.bytes,
            sent.node.nic.mtu,
            cause(model, sent.plan.name),
            False,
            "full packets are cut into fragments (bytes)",
            mtu_help(sent),
            near=1,
        )


@rule
def one_for_itself(model: Model) -> Iterator[Limit]:
    """A parent in mode passthru takes one endpoint."""
    for name, nodes in _endpoints(model).items():
        if nodes and passthru(model.addresses[name].spec):
            node, used = nodes.most_common(1)[0]
            yield Limit(
                "passthru",
                f"{name} on {node}",
                used,
                1,
                cause(model, name),
                True,
                "endpoints of one parent",
                near=1,
            )
