"""What nodes live on: processor time, disks, images."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

from pydantic import Field

from netsim.scenario.faults.base import Kind
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.types import Duration, Flag, Share, Text, number

if TYPE_CHECKING:
    from netsim.scenario.faults.base import Steps
    from netsim.scenario.validation.collector import ProblemCollector
    from netsim.simulation.controlplane.faults.injection import Faults


class Steal(Kind):
    noun = "the stolen processor time of {}"

    steal: Text | None = Field(
        default=None,
        description="A hypervisor takes processor time of a node; of 99 % and more it stands still.",
    )
    share: Share | None = Field(default=None, description="Share of processor time taken (steal).")

    def strike(self, faults: Faults) -> Steps:
        share = self.share if self.share is not None else 0.5
        nodes = faults.nodes(self)
        if not nodes:
            return
        faults.mark(self.told, nodes if faults.swarm.table.stands_still(share) else ())
        give_back = faults.steal(nodes, share)
        yield from faults.lasts(self)
        give_back()


class SlowDisk(Kind):
    noun = "the slow disk of {}"

    slow_disk: Text | None = Field(default=None, description="A node's disk slows down.")
    delay: Duration | None = None
    factor: Annotated[float, number(1, 1e6)] | None = Field(
        default=None, description="How many times slower (slow_disk)."
    )

    def strike(self, faults: Faults) -> Steps:
        nodes = faults.nodes(self)
        if not nodes:
            return
        faults.mark(self.told)
        raft, usual = faults.swarm.raft, 10.0 if self.delay is None else 1.0
        raft.slow |= dict.fromkeys(nodes, self.factor or usual)
        raft.late_ps |= dict.fromkeys(nodes, self.delay or 0)
        yield from faults.lasts(self)
        for node in nodes:
            raft.slow.pop(node, None)
            raft.late_ps.pop(node, None)


class RegistryDown(Kind):
    noun = "the failure of the registry {}"
    of_nodes = False

    registry_down: Flag | Text | None = Field(default=None, description="Images cannot be pulled.")

    def check(self, finder: ProblemCollector, path: PathTuple) -> None:
        """There is one registry, however it is called."""

    def strike(self, faults: Faults) -> Steps:
        faults.mark(self.verb)
        faults.swarm.agents.registry = False
        yield from faults.lasts(self)
        faults.swarm.agents.registry = True
