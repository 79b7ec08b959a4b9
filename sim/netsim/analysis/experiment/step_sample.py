"""Lets some steps of a long drain or update stand for all of them.

Their harm adds up only if no step leaves anything behind for the next. So a sample is in doubt if
sessions move on, restart attempts are counted, callers keep an address for longer than half of it,
or it moves at most one task of some service. So is one that leaves dead connections or badly served
clients, and that of an update which fails many requests.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from netsim.analysis.experiment.case import Case
from netsim.analysis.experiment.kept_addresses import iter_address_lifetimes_s
from netsim.analysis.experiment.light_load import scale_jobs
from netsim.analysis.experiment.maintenance import estimate_batch_s, estimate_replacement_s
from netsim.core.grouping import group_by_key
from netsim.network.model.entities import Model
from netsim.network.model.rescheduling import can_change_node
from netsim.results.impact.harm import Harm
from netsim.results.impact.outcome import ClientImpact
from netsim.results.records.accounts import WORK_KINDS
from netsim.results.records.run_record import JobInterruption
from netsim.results.schema.place import Place
from netsim.scenario.fan_out import get_fan_out

#: An update gets this share of its batches, and at least the second number of them.
BATCH_SHARE, MIN_BATCHES = 0.2, 2
#: A drain moves this many tasks of each service, and visits as many nodes of each group.
DRAINED_PER_KIND = 4
#: With many small services, that takes most of the nodes. Beyond this many, it visits only the
#: second number of each group.
MAX_DRAINED_NODES, DRAINED_PER_GROUP = 32, 2
#: A larger sample saves too little.
MAX_STEP_SHARE = 0.5
#: A sample lasts this many times as long as a caller keeps an address, to reach a steady state.
ADDRESS_LIFETIMES = 2


class StepSample(NamedTuple):
    """The steps that are simulated.

    Attributes:
        steps: Their number: the batches of an update, or the nodes of a drain.
        all_steps: That of the whole event.
        tasks: For an update, the tasks that it replaces.
        nodes: For a drain, the nodes in their order.
        weights: The tasks of a service, or the nodes of a node's group, that each sampled one
            stands for.
        is_additive: Whether the scenario lets no step leave anything behind for the next.
    """

    steps: int
    all_steps: int
    tasks: int = 0
    nodes: tuple[str, ...] = ()
    weights: Mapping[str, float] = {}
    is_additive: bool = True

    @property
    def share(self) -> float:
        """The fraction of the steps that are simulated."""
        return self.steps / self.all_steps

    def extend(self, impact: ClientImpact) -> ClientImpact:
        """Return the impact of all steps, given that of these."""
        jobs = impact.interruptions.get("queue", ())
        all_jobs = [scale_jobs(each, self._weigh_jobs(each)) for each in jobs]
        harms = {
            place: self._extend_harm(harm, self._weigh_place(place, jobs))
            for place, harm in impact.harms.items()
            if place.kind in WORK_KINDS
        }
        return impact._replace(
            harms={**impact.harms, **harms},
            recovered_s=impact.recovered_s and impact.recovered_s / self.share,
            interruptions={**impact.interruptions, "queue": all_jobs},
        )

    def _weigh(self, name: str) -> float:
        return self.weights.get(name, 1 / self.share)

    def _weigh_jobs(self, jobs: JobInterruption) -> float:
        return 1.0 if jobs.is_broker and self.nodes else self._weigh(jobs.service)

    def _weigh_place(self, place: Place, jobs: Sequence[JobInterruption]) -> float:
        """Return the weight of failures that have no recorded cause."""
        if place.kind != "queue" or not self.nodes:
            return self._weigh(place.name)
        losing = (each for each in jobs if each.queue == place.name and each.lost)
        return max(map(self._weigh_jobs, losing), default=1.0)

    def _extend_harm(self, harm: Harm, weight: float) -> Harm:
        losses = [each.weigh(self._weigh(each.failure.cause.where)) for each in harm.losses]
        if losses and harm.failed:
            weight = sum(each.total for each in losses) / harm.failed
        return harm._replace(
            failed=weight * harm.failed, losses=losses, outage_s=weight * harm.outage_s
        )


def choose_step_sample(model: Model, case: Case) -> StepSample | None:
    """Return the sample of a drain or update, or None if it has to run whole."""
    scenario = model.scenario
    is_update = case.description.kind == "update"
    if not (is_update or case.drained):
        return None
    names = {case.subject} if is_update else set(case.description.services)
    specs = [scenario.services[name] for name in names]

    def sample_for(min_s: float, per_kind: int) -> StepSample:
        if is_update:
            return _sample_batches(model, case.subject, min_s)
        return _sample_nodes(model, case, min_s / min(map(estimate_replacement_s, specs)), per_kind)

    min_s = ADDRESS_LIFETIMES * max(iter_address_lifetimes_s(scenario, names), default=0)
    paths = (get_fan_out(scenario, name).requests_by_endpoint for name in scenario.sessions)
    has_sessions = any(not is_update or case.subject in path for path in paths)
    is_counted = any(spec.restart_policy.max_attempts for spec in specs)
    if min_s < math.inf and not (has_sessions or is_counted):
        sample = sample_for(min_s, DRAINED_PER_KIND)
        if sample.share <= MAX_STEP_SHARE and len(sample.nodes) <= MAX_DRAINED_NODES:
            return sample
    sample = sample_for(0, 1)
    drained = len(sample.nodes) if sample.share <= MAX_STEP_SHARE else sample.all_steps
    if not is_update and drained > MAX_DRAINED_NODES:
        sample = _sample_nodes(model, case, 0, DRAINED_PER_GROUP, has_all_services=False)
    sample = sample._replace(is_additive=False)
    return sample if sample.share <= MAX_STEP_SHARE else None


def _sample_batches(model: Model, name: str, min_s: float) -> StepSample:
    spec = model.scenario.services[name]
    tasks = max(1, len(model.services[name]))
    size = spec.update_config.parallelism or tasks
    all_batches = math.ceil(tasks / size)
    batches = math.ceil(max(MIN_BATCHES, BATCH_SHARE * all_batches, min_s / estimate_batch_s(spec)))
    return StepSample(batches, all_batches, tasks=batches * size)


def _sample_nodes(
    model: Model, case: Case, min_nodes: float, per_kind: int, *, has_all_services: bool = True
) -> StepSample:
    """Return the first nodes that have some tasks of every service, and are of every group."""
    kinds_by_node = group_by_key((task.node.name, task.endpoint) for task in model.tasks.values())
    nodes = [name for name in case.drained if name in kinds_by_node]
    for name in nodes:
        kinds_by_node[name].append(f"nodes.{model.nodes[name].group}")
    total = Counter(kind for name in nodes for kind in kinds_by_node[name])
    drained = Counter[str]()
    chosen: list[str] = []
    for name in nodes if has_all_services else _rank_by_outage(model, nodes):
        kinds = kinds_by_node[name][0 if has_all_services else -1 :]
        is_needed = any(drained[kind] < per_kind for kind in kinds)
        if is_needed or len(chosen) < min_nodes:
            chosen.append(name)
            drained.update(kinds_by_node[name])
    chosen.sort(key=nodes.index)
    weights = {kind: total[kind] / drained[kind] for kind in drained}
    weights |= {name: weights[f"nodes.{model.nodes[name].group}"] for name in nodes}
    for name, spec in model.scenario.replica_sets.items():  # A failover is blamed on the set.
        weights[name] = max(weights.get(member, 1.0) for member in spec.members)
    return StepSample(len(chosen), len(nodes), nodes=tuple(chosen), weights=weights)


def _rank_by_outage(model: Model, nodes: Sequence[str]) -> list[str]:
    """Put the nodes first that a service cannot leave, and then those with its only task."""
    pinned, alone = Counter[str](), Counter[str]()
    for name, tasks in model.services.items():
        if len(tasks) == 1:
            alone[tasks[0].node.name] += 1
            pinned[tasks[0].node.name] += not can_change_node(model, name)
    return sorted(nodes, key=lambda name: (-pinned[name], -alone[name]))
