"""Autoscaling: something outside the swarm looks at a service every so often and tells the managers how many replicas it
should have. Docker has no such thing; the rule is that of Kubernetes' horizontal pod autoscaler.

A control plane runs before its data plane, and what a rule reads is there only afterwards. So a run is made in
passes: each knows the decisions that were made before it, goes on to the first new one, and the next pass begins
from the start with one decision more. What comes before a decision is the same in every pass.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Sequence
from typing import TYPE_CHECKING, NamedTuple

from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.network.model.swarm_constants import swarm_table
from netsim.scenario.schema.services import Autoscale
from netsim.simulation.controlplane.agents.memory import Filling, Killed, Process
from netsim.simulation.dataplane.engine import DataPlane

if TYPE_CHECKING:
    from collections.abc import Generator

    import simpy

    from netsim.simulation.controlplane.swarm import Swarm


class Decision(NamedTuple):
    """A rule wants another number of replicas from ``at_ps`` on; ``why``: what it has read."""

    at_ps: int
    service: str
    before: int
    replicas: int
    why: str


#: What somebody does about what was seen of the load.
Reaction = Decision | Killed


def carry_out(swarm: Swarm, reactions: Iterable[Reaction]) -> None:
    """What was done about the load is done at these times: by somebody who says `docker service scale`, and by the kernel."""
    for one in reactions:
        swarm.env.process(_at(swarm, one))


def _at(swarm: Swarm, one: Reaction) -> Generator[simpy.Event, object, None]:
    yield swarm.env.timeout(one.at_ps - swarm.env.now)
    if isinstance(one, Killed):
        swarm.agents.memory.kill(one)
    else:
        swarm.log("autoscale", one.service, f"{one.before} to {one.replicas}: {one.why}")
        yield from swarm.orchestrator.scale(one.service, one.replicas)


def wanted(rule: Autoscale, total: float, replicas: int) -> int:
    """How many replicas a rule wants: ``total`` over all tasks, so that each gets the target at most; none more or fewer
    while the mean is within the tolerance of the target."""
    target = rule.target.per_task
    if abs(total / (replicas * target) - 1) <= swarm_table().autoscale_tolerance:
        count = replicas
    else:
        count = math.ceil(total / target - 1e-9)
    return min(max(count, rule.min), rule.max)


class Watcher:
    """Reads what the rules of a scenario need of a data plane, and what requests take of memory in these ``processes``. ``model``: with
    the tasks that begin while the clock runs."""

    def __init__(
        self, model: Model, processes: Sequence[Process], reactions: Sequence[Reaction]
    ) -> None:
        self.scenario = scenario = model.scenario
        self.filling = Filling(
            model, processes, [one for one in reactions if isinstance(one, Killed)]
        )
        self.rules = {
            name: spec.autoscale
            for name, spec in sorted(scenario.services.items())
            if spec.autoscale is not None
        }
        self.tasks = {name: [task.name for task in model.services[name]] for name in self.rules}
        self.replicas = {name: scenario.services[name].replicas for name in self.rules}
        self.free_at = dict.fromkeys(self.rules, 0)
        #: The last look after which somebody has reacted: all up to that one are settled.
        self.settled = (-1, "")
        for one in reactions:
            name = ""
            if isinstance(one, Decision):
                name = one.service
                self.replicas[name], self.free_at[name] = (
                    one.replicas,
                    one.at_ps + self.rules[name].cooldown,
                )
            self.settled = max(self.settled, (one.at_ps, name))
        self.before: dict[str, tuple[int, int]] = {}

    def follow(
        self, plane: DataPlane, advance: Callable[[DataPlane, int], None]
    ) -> Reaction | None:
        """Let a data plane run from look to look (by ``advance``), until a rule decides what is not decided yet, or a process
        takes too much memory; None at the end of the measured period."""
        duration = self.scenario.duration
        looks = {
            (at, name)
            for name, rule in self.rules.items()
            for at in range(0, duration, rule.interval)
        }
        looks |= {(at, "") for at in self.filling.looks(duration)}
        for at, name in sorted(looks):
            advance(plane, at)
            if plane.stopped:
                return None
            decision = self.look(plane, at, name) if name else self.filling.look(plane, at)
            if decision is not None:
                return decision
        advance(plane, duration)
        return None

    def look(self, plane: DataPlane, at_ps: int, name: str) -> Decision | None:
        """What has happened since the last look, and what the rule says to it."""
        rule, tasks = self.rules[name], self.tasks[name]
        counts = [plane.pool(task) for task in tasks]
        now = sum(arrived for arrived, _ in counts), sum(busy for _, busy in counts)
        before, self.before[name] = self.before.get(name), now
        if before is None:  # at 0
            return None
        if (at_ps, name) <= self.settled or at_ps < self.free_at[name]:
            return None
        replicas = self.replicas[name]
        total = self._total(rule, name, now[0] - before[0], now[1] - before[1])
        count = wanted(rule, total, replicas)
        if count == replicas:
            return None
        return Decision(at_ps, name, replicas, count, rule.target.text(total / replicas))

    def _total(self, rule: Autoscale, name: str, arrived: int, busy_ps: int) -> float:
        if rule.target.requests is not None:
            return arrived * PS_PER_S / rule.interval
        return busy_ps / (rule.interval * self.scenario.services[name].work.workers)
