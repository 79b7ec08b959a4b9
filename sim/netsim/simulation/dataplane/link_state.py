"""What the nodes' links are like now."""

from __future__ import annotations

from netsim.simulation.dataplane.commands import Change, LinkState
from netsim.simulation.dataplane.setup.world import World

MILLION = 1_000_000
_WELL = LinkState()


class Wiring:
    """Each link's state by node, and who is apart from whom. `netsim.simulation.dataplane.apply_commands.rewire` writes it into the rows of transmitters."""

    def __init__(self, world: World) -> None:
        self.nodes = world.model.nodes
        self.states: dict[str, list[LinkState]] = {}  # of the two directions: sends, receives
        self.groups: dict[str, int] = {}
        self.down: set[str] = set()
        self.cables: set[tuple[str, int]] = set()  # those of bonds that are unplugged
        self.steal: dict[str, int] = {}  # millionths of a node's processor time
        self.taken: dict[str, int] = {}  # bit/s that control traffic takes, by station
        links = [world.stations.all[name] for name in world.stations.links]
        self.places = {link.name: (link.node, link.kind == "switch") for link in links}
        self.rates = {name: link.rate_bps for name, link in world.stations.links.items()}

    def set_link(self, node: str, state: LinkState) -> None:
        """Raises ``KeyError`` for a node and ``ValueError`` for a direction that does not exist, or a loss that is
        no share."""
        self.nodes[node]
        if state.direction not in ("both", "sends", "receives"):
            raise ValueError(
                f"expected the direction both, sends or receives, got {state.direction}"
            )
        if not 0 <= state.loss <= 1:
            raise ValueError(f"expected a loss from 0 to 1, got {state.loss}")
        both = self.states.setdefault(node, [LinkState(), LinkState()])
        for port, name in enumerate(("sends", "receives")):
            if state.direction in ("both", name):
                both[port] = state

    def set_groups(self, groups: tuple[tuple[str, ...], ...]) -> None:
        """Raises ``KeyError`` for a node that does not exist."""
        for name in (name for group in groups for name in group):
            self.nodes[name]
        self.groups = {name: number for number, group in enumerate(groups) for name in group}

    def rate_bps(self, station: str) -> int | None:
        """What a link's rate is for everything but the background, which leaves a hundredth at least; None: no bottleneck."""
        node, port = self.places[station]
        rate, taken = self.rates[station], self.taken.get(station, 0)
        if node in self.nodes:
            left = self.state(node, port).rate_bps
            rate = self.nodes[node].nic.rate if left is None else left
        return max(rate // 100, rate - taken, 1) if taken and rate is not None else rate

    def take_share(self, change: Change) -> list[str]:
        """Control traffic takes so much of a link of a node, or of a transmitter that belongs to none, from now on; the
        stations. Raises ``KeyError`` for what is not there and ``ValueError`` for a direction that does not exist, or less than nothing."""
        direction = "" if change.link is None else change.link.direction
        alone = change.subject in self.places and change.link is None
        if direction not in ("sends", "receives") and not alone:
            raise ValueError(f"expected the direction sends or receives, got {direction or 'none'}")
        if change.value < 0:
            raise ValueError(f"expected at least 0 bit/s of {change.subject}, got {change.value}")
        stations: tuple[str, ...] = (change.subject,)
        if not alone:
            node = self.nodes[change.subject]
            stations = node.switch_resources if direction == "receives" else node.tx_resources
        for station in stations:
            self.taken[station] = change.value // len(
                stations
            )  # a bond's cables carry equal shares
        return list(stations)

    def state(self, node: str, port: bool) -> LinkState:
        """The state of a card (sends) or of the switch port to it (receives)."""
        return self.states[node][port] if node in self.states else _WELL


def used_lanes(bits: int, cables: int) -> list[int]:
    """Places of a bond's cables that are used. Raises ``ValueError`` for none, and for one that is not there."""
    if not 0 < bits < 1 << cables:
        raise ValueError(f"expected some of {cables} cables as bits, got {bits}")
    return [place for place in range(cables) if bits >> place & 1]


def stolen(change: Change) -> int:
    """Millionths of a node's processor time. Raises ``ValueError`` for what leaves nothing."""
    if not 0 <= change.value < MILLION:
        raise ValueError(
            f"expected a share of processor time from 0 to 999999 millionths, got {change.value}"
        )
    return change.value
