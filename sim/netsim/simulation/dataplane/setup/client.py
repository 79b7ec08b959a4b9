"""Who asks: one source of requests, with its pool of connections and the networks by which it can go."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING
from weakref import proxy

from netsim.network.path.dns import DnsLookup, plan_lookup
from netsim.network.path.network_choices import candidate_networks
from netsim.network.path.reachability import Reachability
from netsim.scenario.schema.work import DnsSpec

if TYPE_CHECKING:
    from netsim.scenario.schema.work import ConnectionPolicy, PassiveCheck, RetrySpec
    from netsim.simulation.dataplane.setup.world import World


@dataclass(frozen=True, slots=True)
class Ask:
    """What is asked. Sizes in bytes, times in ps."""

    target: str
    request: int
    response: int
    connection: ConnectionPolicy
    timeout: int | None
    retries: RetrySpec
    dns: DnsSpec = DnsSpec()
    udp: bool = False  # datagrams
    route: str | None = None  # of the target; None: any, by their shares
    discovery: int | None = None  # a list of its tasks is asked for so often (ps), or ONCE
    publish: str | None = None  # the queue that gets a message
    passive_check: PassiveCheck | None = None
    connect_timeout: int | None = None


class Client:
    """The outside, a task or a node that asks one target. ``limit``: the most connections of its pool; ``share``
    of the requests that make this call, and whether it ``waits`` for answers. ``networks``: by which it can go."""

    def __init__(
        self,
        world: World,
        name: str,
        source: str,
        ask: Ask,
        *,
        pool: int,
        count: int = 1,
        parallel: bool = False,
        share: float = 1.0,
        waits: bool = True,
    ) -> None:
        self.world: World = proxy(world)  # no cycle: a world goes as soon as its run is over
        self.source, self.ask = source, ask
        self.node = world.servers[source].node if source in world.servers else source
        self.limit, self.count, self.parallel = pool, count, parallel
        self.share, self.waits = share, waits
        self.taker = False  # whether it stands for one of the addresses that its caller knows
        self.takes_from: str | None = None  # the queue whose messages it takes to its target
        self.hash_key = world.stream(name, "flow")
        self.asked: DnsLookup | None = None
        if ask.discovery is None:
            self.asked = plan_lookup(
                world.model, world.reach(source, ask.target, None), source, ask.target
            )
        self.networks = candidate_networks(world.model, source, ask.target)
        world.clients.append(self)

    def reach(self, network: str) -> Reachability:
        """How it reaches its target by one of its networks."""
        by = None if network == self.networks[0] else network
        return self.world.reach(self.source, self.ask.target, by)
