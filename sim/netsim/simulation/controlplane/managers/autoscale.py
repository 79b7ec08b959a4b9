"""An external autoscaler that follows the rule of the Kubernetes Horizontal Pod Autoscaler.

Docker has no built-in autoscaler. The metrics come from the counters of the data plane.
"""

from __future__ import annotations

import math
from typing import NamedTuple

from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.scenario.schema.services import Autoscale
from netsim.simulation.controlplane.managers.updates import ServiceUpdater
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.environment import SAMPLING_EVENT_PRIORITY, SimpyProcessGenerator


class ScalingDecision(NamedTuple):
    """A decision of the autoscaler to change the number of replicas of a service."""

    at_ps: int
    service: str
    replicas: int


def compute_desired_replicas(rule: Autoscale, metric_total: float, replicas: int) -> int:
    """Return how many replicas keep the mean metric per task at the autoscaling rule's target.

    Args:
        rule: The autoscaling rule.
        metric_total: The rule's metric, summed over all tasks.
        replicas: The current number, which is kept if the mean is close enough to the target.
    """
    target = rule.target.target_value_per_task
    if abs(metric_total / (replicas * target) - 1) > load_swarm_constants().autoscale_tolerance:
        replicas = math.ceil(metric_total / target - 1e-9)
    return min(max(replicas, rule.min), rule.max)


class Autoscaler(SwarmComponent):
    """Scales services according to their `autoscale` rules.

    Attributes:
        decisions: The decisions so far, in time order.
    """

    def __init__(self, context: SwarmContext, updater: ServiceUpdater) -> None:
        super().__init__(context)
        self.updater = updater
        self.decisions: list[ScalingDecision] = []

    def observe_load(self, plane: DataPlane) -> None:
        """Start autoscaling each service that has an `autoscale` rule, using data plane metrics."""
        for name, spec in sorted(self.scenario.services.items()):
            if spec.autoscale is not None:
                self.env.process(self._run_autoscale_rule(plane, name, spec.autoscale))

    def draw_first_evaluation_ps(self, service: str, interval_ps: int) -> int:
        """Return when a rule is first evaluated, which sets the random phase of its timer.

        Counters start with the measured period, so this is after at least half an interval.
        """
        phase_ps = self.rng.derive_stream_key(service, "autoscale phase") % interval_ps
        return phase_ps + interval_ps // 2 + 1

    def _run_autoscale_rule(
        self, plane: DataPlane, name: str, rule: Autoscale
    ) -> SimpyProcessGenerator:
        # The first sample, at the end of the warm-up, only reads the counters.
        first_ps = self.draw_first_evaluation_ps(name, rule.interval)
        service = self.store.services[name]
        cooldown_until_ps = first_ps
        scaling = None
        targets_workers = rule.target.requests is None
        previous = 0
        for at_ps in (0, *range(first_ps, self.scenario.duration, rule.interval)):
            yield self.env.timeout_ps(at_ps - self.env.now_ps, SAMPLING_EVENT_PRIORITY)
            counter = sum(
                plane.get_worker_counters(task_name)[targets_workers]
                for task, task_name in self.channel.task_names.items()
                if task.service == name
            )
            increase = counter - previous
            previous = counter
            replicas = service.replicas
            # Like the HPA, leave a service alone that has been scaled to zero.
            if at_ps < cooldown_until_ps or not replicas or (scaling and scaling.is_alive):
                continue
            window_ps = first_ps if at_ps == first_ps else rule.interval
            if targets_workers:
                total = increase / (window_ps * service.spec.work.workers)
            else:
                total = increase * PS_PER_S / window_ps
            desired = compute_desired_replicas(rule, total, replicas)
            if desired != replicas:
                self.decisions.append(ScalingDecision(at_ps, name, desired))
                detail = message(
                    "swarm.autoscale",
                    before=replicas,
                    after=desired,
                    metric="workers" if targets_workers else "requests",
                    value=total / replicas,
                )
                self.log("autoscale", name, detail)
                scaling = self.env.process(self.updater.scale(name, desired))
                cooldown_until_ps = at_ps + rule.cooldown
