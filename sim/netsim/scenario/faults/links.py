"""Cables, links and switches, and who reaches whom by them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

from pydantic import Field

from netsim.scenario.faults.base import Kind
from netsim.scenario.problems import PathTuple, suggest
from netsim.scenario.schema.types import Duration, Flag, PositiveDuration, Rate, Share, Text, whole

if TYPE_CHECKING:
    from netsim.scenario.faults.base import Steps
    from netsim.scenario.validation.collector import ProblemCollector
    from netsim.simulation.controlplane.faults.injection import Faults

FLAP_TIMES, FLAP_PERIOD_PS = 5, 2 * 10**12


class Cut(Kind):
    noun = "the cut cable of {}"
    unreachable = True

    cut: Text | None = Field(default=None, description="A node's cable is unplugged.")
    one_way: Flag = False
    cable: Annotated[int, whole(1, 8)] | None = Field(
        default=None, description="Only this cable of a bonded card, from 1 (cut)."
    )

    @property
    def away(self) -> str | None:
        return self.cut if self.cable is None else None

    def check(self, finder: ProblemCollector, path: PathTuple) -> None:
        """Some node that it can mean has so many cables."""
        super().check(finder, path)
        if self.cable is None:
            return
        nodes, target = finder.scenario.nodes, self.cut or ""
        group = target.rpartition("-")[0]
        specs = [nodes[group]] if group in nodes else list(nodes.values())
        most = max(1 if spec.nic.bond is None else spec.nic.bond.links for spec in specs)
        if self.cable > most or most == 1:
            expected = f"a cable of a bond (nic.bond); {target} has {most}"
            finder.report_mismatch((*path, "cable"), "OUT_OF_RANGE", expected, self.cable)

    def strike(self, faults: Faults) -> Steps:
        nodes = faults.nodes(self)
        if not nodes:
            return
        if self.cable is None:
            yield from faults.unplugged(self, nodes, self.one_way)
            return
        nodes = [node for node in nodes if node in faults.bonds.bonds]
        faults.mark(f"{self.told} cable {self.cable}")
        for node in nodes:
            faults.bonds.plug(node, self.cable, False)
        yield from faults.lasts(self)
        for node in nodes:
            faults.bonds.plug(node, self.cable, True)


class Flap(Kind):
    noun = "the flapping link of {}"
    unreachable = True

    flap: Text | None = Field(default=None, description="A node's link goes down and up.")
    one_way: Flag = False
    period: PositiveDuration | None = Field(
        default=None, description="Time of one down and up (flap)."
    )
    times: Annotated[int, whole(1, 100_000)] | None = Field(
        default=None, description="How often (flap)."
    )

    def strike(self, faults: Faults) -> Steps:
        period = self.period or FLAP_PERIOD_PS
        times = self.times or (max(1, self.for_ // period) if self.for_ is not None else FLAP_TIMES)
        nodes = faults.nodes(self)
        if not nodes:
            return
        faults.mark(self.told, nodes)
        for _ in range(times):
            faults.cables(nodes, False, self.one_way)
            yield faults.env.timeout(max(1, period // 2))
            faults.cables(nodes, True, self.one_way)
            yield faults.env.timeout(max(1, period - period // 2))


class Link(Kind):
    noun = "the worse link of {}"

    link: Text | None = Field(default=None, description="A node's link gets worse.")
    loss: Share | None = Field(default=None, description="Share of packets lost (link).")
    delay: Duration | None = Field(
        default=None,
        description="Delay added (link, slow_disk), or how long a check takes until it fails, at most its timeout "
        "(unhealthy).",
    )
    rate: Rate | None = Field(default=None, description="Rate left (link).")
    one_way: Flag = Field(
        default=False, description="Only packets that the node sends (link, cut)."
    )

    def strike(self, faults: Faults) -> Steps:
        nodes, underlay = faults.nodes(self), faults.underlay
        if not nodes:
            return
        faults.mark(self.told, nodes)
        at = underlay.directions(nodes, self.one_way)
        before = [
            saved[at].copy() for saved in (underlay.loss, underlay.delay_ps, underlay.rate_bps)
        ]
        underlay.loss[at] = self.loss or 0.0
        underlay.delay_ps[at] += self.delay or 0
        if self.rate is not None:
            underlay.rate_bps[at] = self.rate
        faults.swarm.rewired()
        yield from faults.lasts(self)
        underlay.loss[at], underlay.delay_ps[at], underlay.rate_bps[at] = before
        faults.swarm.rewired()


class Partition(Kind):
    noun = "the partition"
    of_nodes = False
    unreachable = True

    partition: tuple[tuple[Text, ...], ...] | None = Field(
        default=None, description="Groups of nodes that cannot reach each other."
    )

    def check(self, finder: ProblemCollector, path: PathTuple) -> None:
        seen: set[str] = set()
        for g, group in enumerate(self.partition or ()):
            for k, name in enumerate(group):
                at = (*path, "partition", g, k)
                if (
                    finder.check_reference(at, name, finder.scenario.node_names(), "node")
                    and name in seen
                ):
                    finder.report_mismatch(at, "BAD_VALUE", "every node in one group", name)
                seen.add(name)

    def strike(self, faults: Faults) -> Steps:
        """Those struck are the nodes that the majority of managers does not reach."""
        underlay, raft = faults.underlay, faults.swarm.raft
        before = underlay.group.copy()
        underlay.partition(
            [underlay.index[name] for name in group] for group in self.partition or ()
        )
        sides = underlay.group.tolist()
        if raft.acting is not None:
            most = sides[raft.acting]
        else:
            managers = [sides[node] for node in raft.peers]
            most = max(sorted(set(managers)), key=managers.count)
            if managers.count(most) < raft.majority:
                most = None
        faults.mark(self.told, [k for k, side in enumerate(sides) if most not in (None, side)])
        faults.swarm.rewired()
        yield from faults.lasts(self)
        underlay.group[:] = before
        faults.swarm.rewired()


class SwitchDown(Kind):
    noun = "the failure of the switch {}"
    of_nodes = False
    unreachable = True

    switch_down: Flag | Text | None = Field(
        default=None,
        description="All switches fail (true), or the leaf of a rack, by the rack's name.",
    )

    def check(self, finder: ProblemCollector, path: PathTuple) -> None:
        """A leaf switch is called like its rack; the one switch that joins all nodes is called switch."""
        fabric, rack = finder.scenario.fabric, self.switch_down
        racks = (
            []
            if fabric.leaf_spine is None
            else finder.scenario.label_values(fabric.leaf_spine.label)
        )
        one = fabric.leaf_spine is None and fabric.wan is None
        if rack is not True and rack not in racks and not (one and rack == "switch"):
            help = (
                suggest(rack, racks, "racks") if racks else "racks are those of fabric.leaf_spine"
            )
            expected = "true, for all switches, or the name of a rack"
            finder.report_mismatch((*path, "switch_down"), "UNKNOWN_SWITCH", expected, rack, help)

    def strike(self, faults: Faults) -> Steps:
        """All switches, or the leaf of a rack, which cuts that off."""
        rack = faults.rack(str(self.switch_down))
        if rack:
            yield from faults.unplugged(self, rack)
            return
        faults.mark(self.verb, range(len(faults.underlay.names)))
        faults.underlay.switch = False
        faults.swarm.rewired()
        yield from faults.lasts(self)
        faults.underlay.switch = True
        faults.swarm.rewired()
