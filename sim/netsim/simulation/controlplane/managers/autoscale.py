"""An external autoscaler that follows the rule of the Kubernetes Horizontal Pod Autoscaler.

Docker has no built-in autoscaler. The metrics come from the data plane, which runs after the
control plane, so a run takes several passes. Each pass replays the decisions found so far and
stops at the first new one.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from typing import NamedTuple

from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.scenario.schema.services import Autoscale
from netsim.simulation.controlplane.agents.memory import (
    ContainerMemoryAccountingEntry,
    MemoryUsageMonitor,
    OomKills,
)
from netsim.simulation.dataplane.engine import DataPlane

#: Takes the place of a service name for the samples of memory usage, which cover all services.
_MEMORY_SAMPLE_PLACEHOLDER_NAME = ""


class ScalingDecision(NamedTuple):
    """A decision of the autoscaler to change the number of replicas of a service.

    `timeline_detail` explains the decision in the run's event timeline.
    """

    at_ps: int
    service: str
    replicas: int
    timeline_detail: Message | None = None


#: A control plane event that the load causes.
ScalingDecisionOrOomKills = ScalingDecision | OomKills


def compute_desired_replicas(rule: Autoscale, metric_total: float, replicas: int) -> int:
    """Return the number of replicas that keeps each task at or below the rule's target.

    Args:
        rule: The autoscaling rule.
        metric_total: The rule's metric, summed over all tasks.
        replicas: The current number, which is kept if the mean is close enough to the target.
    """
    target = rule.target.target_value_per_task
    if abs(metric_total / (replicas * target) - 1) > load_swarm_constants().autoscale_tolerance:
        replicas = math.ceil(metric_total / target - 1e-9)
    return min(max(replicas, rule.min), rule.max)


class AutoscaleAndOomKillDetector:
    """Samples a data plane until an autoscaling rule fires or a process runs out of memory.

    Args:
        model: The model, including the tasks that start during the run.
        processes: The container processes that use memory.
        reactions: The reactions found in earlier passes.
    """

    def __init__(
        self,
        model: Model,
        processes: Sequence[ContainerMemoryAccountingEntry],
        reactions: Sequence[ScalingDecisionOrOomKills],
    ) -> None:
        self.model, services = model, model.scenario.services
        kills = [reaction for reaction in reactions if isinstance(reaction, OomKills)]
        self.memory = MemoryUsageMonitor(model, processes, kills)
        self.rules = {name: spec.autoscale for name, spec in services.items() if spec.autoscale}
        self.replicas = {name: services[name].replicas for name in self.rules}
        self.cooldown_until_ps = dict.fromkeys(self.rules, 0)
        # Earlier passes have dealt with all samples up to this time and service.
        self.last_handled_sample = (-1, _MEMORY_SAMPLE_PLACEHOLDER_NAME)
        for reaction in reactions:
            name = _MEMORY_SAMPLE_PLACEHOLDER_NAME
            if isinstance(reaction, ScalingDecision):
                name = reaction.service
                self.replicas[name] = reaction.replicas
                self.cooldown_until_ps[name] = reaction.at_ps + self.rules[name].cooldown
            self.last_handled_sample = max(self.last_handled_sample, (reaction.at_ps, name))
        self._previous_counters: dict[str, tuple[int, int]] = {}

    def run_until_scaling_or_oom_kill(
        self, plane: DataPlane, advance: Callable[[DataPlane, int], None]
    ) -> ScalingDecisionOrOomKills | None:
        """Run the data plane until the load triggers a new scaling decision or OOM kill.

        `advance` is the function that runs the data plane up to a given time. Returns the decision
        or the kills, or None if the run ends first.
        """
        duration_ps = self.model.scenario.duration
        samples = [
            (at_ps, _MEMORY_SAMPLE_PLACEHOLDER_NAME)
            for at_ps in self.memory.list_sample_times(duration_ps)
        ]
        for name, rule in self.rules.items():
            samples += [(at_ps, name) for at_ps in range(0, duration_ps, rule.interval)]
        for at_ps, name in sorted(samples):
            advance(plane, at_ps)
            if plane.stopped:
                return None
            reaction = (
                self._evaluate_autoscaling_rule(plane, at_ps, name)
                if name
                else self.memory.measure_memory_and_find_oom_kills(plane, at_ps)
            )
            if reaction is not None:
                return reaction
        advance(plane, duration_ps)
        return None

    def _evaluate_autoscaling_rule(
        self, plane: DataPlane, at_ps: int, name: str
    ) -> ScalingDecision | None:
        """Apply the autoscaling rule of service `name` to its load since the previous sample.

        Returns the decision to scale, or None if there is no new decision.
        """
        rule, replicas = self.rules[name], self.replicas[name]
        counters = [
            plane.get_worker_counters(task.name) for task in plane.topology.model.services[name]
        ]
        arrivals, busy_ps = sum(n for n, _ in counters), sum(ps for _, ps in counters)
        previous = self._previous_counters.get(name)
        self._previous_counters[name] = arrivals, busy_ps
        if (
            previous is None
            or (at_ps, name) <= self.last_handled_sample
            or at_ps < self.cooldown_until_ps[name]
        ):
            return None
        if rule.target.requests is not None:
            metric, total = "requests", (arrivals - previous[0]) * PS_PER_S / rule.interval
        else:
            workers = self.model.scenario.services[name].work.workers
            metric, total = "workers", (busy_ps - previous[1]) / (rule.interval * workers)
        desired = compute_desired_replicas(rule, total, replicas)
        if desired == replicas:
            return None
        detail = message(
            "swarm.autoscale", before=replicas, after=desired, metric=metric, value=total / replicas
        )
        return ScalingDecision(at_ps, name, desired, detail)
