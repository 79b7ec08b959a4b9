"""Failures that come by chance, again and again."""

from __future__ import annotations

from typing import TYPE_CHECKING

from pydantic import Field

from netsim.scenario.faults.base import Kind
from netsim.scenario.problems import PathTuple, suggest
from netsim.scenario.schema.types import PositiveDuration, Text
from netsim.scenario.validation.targets import RANDOM

if TYPE_CHECKING:
    from netsim.scenario.faults.base import Steps
    from netsim.scenario.validation.collector import ProblemCollector
    from netsim.simulation.controlplane.faults.injection import Faults


class Random(Kind):
    noun = "random {}"
    of_nodes = False
    again = True

    random: Text | None = Field(
        default=None, description="Faults at random: of a node group or service."
    )
    mtbf: PositiveDuration | None = Field(
        default=None, description="Mean time between failures (random)."
    )
    mttr: PositiveDuration | None = Field(default=None, description="Mean time to repair (random).")

    @property
    def word(self) -> str:
        """The group or service, written alone or as ``random(web)``."""
        return RANDOM.sub(r"\1", self.random or "")

    def check(self, finder: ProblemCollector, path: PathTuple) -> None:
        scenario = finder.scenario
        words = [*scenario.nodes, *scenario.services, *scenario.node_names(), "worker", "manager"]
        if self.word not in words:
            help = suggest(self.random, words, "names")
            finder.report_mismatch(
                (*path, "random"),
                "UNKNOWN_TARGET",
                "a group of nodes or a service",
                self.random,
                help,
            )
        if self.mtbf is None:
            finder.report_mismatch(path, "MISSING", "the key mtbf", "nothing")
        if self.mttr is None and self.random not in scenario.services:
            finder.report_mismatch(path, "MISSING", "the key mttr", "nothing")

    def strike(self, faults: Faults) -> Steps:
        """Each machine of a group, or each slot of a service, fails by itself: exponential times between and to repair."""
        if self.word in faults.swarm.services:
            replicas = max(1, faults.swarm.services[self.word].replicas)
            yield from self._lasting(faults, self._kills(faults, replicas))
            return
        nodes = [
            n.index
            for n in faults.swarm.model.nodes.values()
            if self.word in (n.group, n.role, n.name)
        ]
        for node in nodes:
            faults.env.process(self._lasting(faults, self._fails(faults, node)))
        yield faults.env.timeout(0)

    def _lasting(self, faults: Faults, steps: Steps) -> Steps:
        until = None if self.for_ is None else self.at + self.for_
        for event in steps:
            if until is not None and faults.env.now >= until:
                return
            yield event

    def _fails(self, faults: Faults, node: int) -> Steps:
        name, chance = faults.underlay.names[node], faults.swarm.chance
        while True:
            yield faults.env.timeout(
                max(1, round(chance.exponential(name, "mtbf", self.mtbf or 0)))
            )
            if not faults.underlay.on[node]:
                continue
            faults.mark(f"crash {name}", [node])
            faults.power.off(node)
            yield faults.env.timeout(
                max(1, round(chance.exponential(name, "mttr", self.mttr or 0)))
            )
            yield from faults.power.on(node)

    def _kills(self, faults: Faults, replicas: int) -> Steps:
        swarm, each = faults.swarm, (self.mtbf or 0) / replicas
        while True:
            yield faults.env.timeout(
                max(1, round(swarm.chance.exponential(self.word, "mtbf", each)))
            )
            task = faults.task(f"random({self.word})")
            if task is not None:
                faults.mark(f"kill_task {swarm.label(task)}", tasks=[task])
                swarm.agents.kill(task)
