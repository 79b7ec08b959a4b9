"""Turns the times that the control plane recorded into the steps of each repair.

Repairs run concurrently. `results.metrics.phases` decides which of them clients waited for.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator, Sequence

from netsim.core.grouping import group_by_key
from netsim.core.time_units import PS_PER_S
from netsim.results.records.recovery_steps import HEARTBEAT_SETTING, RecoveryStep, Repair
from netsim.results.schema.phases import PhaseKind
from netsim.scenario.fan_out import list_used_endpoints
from netsim.simulation.controlplane.managers.store import StoredTask, TaskState, WriteTimes
from netsim.simulation.controlplane.recovery.failover_timeline import FailoverRecord
from netsim.simulation.controlplane.swarm import SwarmCluster

#: A step's kind, its end (None if it has not ended), and the setting that controls it.
_StepEnd = tuple[PhaseKind, int | None, str | None]
#: The steps in which a task can wait for the managers, and not for a timer or its node.
_STEPS_WITH_WRITES = ("detection", "scheduling", "start")
#: A faster write counts as a part of its step, like the managers' batching delays of this length.
MIN_SLOW_WRITE_PS = PS_PER_S // 10


def collect_repairs(swarm: SwarmCluster) -> list[Repair]:
    """Return the repairs of a run so far, without those of services that get no requests."""
    if not swarm.failovers.records:
        return []
    used = set(list_used_endpoints(swarm.scenario) or swarm.store.services)
    used.update(name for each in swarm.replica_sets for name in each.spec.members)
    repairs = list(swarm.context.repairs)
    for record in swarm.failovers.records:
        repairs += _list_event_repairs(swarm, record, used)
    for name, tasks in group_by_key((t.service, t) for t in swarm.store.task_history).items():
        if name in used and not tasks[0].spec.is_job:
            repairs += _list_task_repairs(swarm, name, tasks)
    return [repair for repair in repairs if repair.steps]


def _get_milestone_ps(record: FailoverRecord, name: str) -> int | None:
    after_s = record.milestone_times_s.get(name)
    return None if after_s is None else record.at_ps + round(after_s * PS_PER_S)


def _list_event_repairs(
    swarm: SwarmCluster, record: FailoverRecord, used: set[str]
) -> Iterator[Repair]:
    """Yield the waits for a fault to end, and for traffic to avoid the nodes that it took down."""
    is_routed_to = not used.isdisjoint(record.affected_services)
    waits: list[tuple[PhaseKind, str, str | None, bool]] = [
        ("detection", "gossip_removed_s", None, is_routed_to),
        ("election", "takeover_s", "outside.load_balancer.vrrp", True),
        ("election", "leader_elected_s", None, False),
    ]
    for kind, milestone, setting, is_blocking in waits:
        if end_ps := _get_milestone_ps(record, milestone):
            yield Repair((RecoveryStep(kind, record.at_ps, end_ps, setting),), is_blocking)
    end_ps = _get_milestone_ps(record, "node_back_s") or record.fault_ended_at_ps
    is_repaired = bool(record.nodes_marked_down or record.ended_tasks)
    if record.is_fault_active and not (record.failed_nodes or record.ended_tasks):
        end_ps = swarm.env.now_ps
    if end_ps:
        yield Repair((RecoveryStep("fault", record.at_ps, end_ps),), not is_repaired)


def _list_task_repairs(
    swarm: SwarmCluster, service: str, tasks: Sequence[StoredTask]
) -> Iterator[Repair]:
    """Yield the steps from the loss of each task of a service until its successor was ready."""
    now_ps = swarm.env.now_ps
    lost_ps = {task: _or_now(task.times.lost_ps, now_ps) for task in tasks}
    chains = {}
    previous = dict[int, StoredTask]()
    for task in tasks:
        old = previous.get(task.slot)
        previous[task.slot] = task
        if (since_ps := task.times.created_ps) is None:
            continue  # It has run since the start.
        if old and old.times.scaled_down_ps is not None:
            old = None  # Scaling down freed the slot, so there was no loss to detect.
        ends: list[_StepEnd] = []
        if old is not None:
            old_lost_ps, ends = _trace_loss(swarm, old, since_ps)
            lost_ps[old] = _or_now(old_lost_ps, now_ps)
            since_ps = min(lost_ps[old], task.times.started_ps or now_ps)
        until_ps = task.times.lost_ps or task.ended_at_ps or now_ps
        if old and task.times.started_ps == since_ps:  # With start-first, the old task stops later.
            yield Repair(
                _chain_steps(lost_ps[old], ends, now_ps),
                is_blocking=False,
                callee=service,
            )
            ends = []
        steps = _chain_steps(since_ps, [*ends, *_list_start_steps(task)], until_ps)
        writes = (*(old.times.remote_writes if old else ()), *task.times.remote_writes)
        steps = _split_off_slow_writes(steps, writes, now_ps)
        chains[task] = _mark_wait_for_need(task, steps, old)
    serving = [
        (ready_ps, max(ready_ps, lost_ps[task]))
        for task in tasks
        if (ready_ps := _get_ready_ps(task)) is not None
    ]
    starts_ps = sorted(each[0] for each in serving)
    ends_ps = sorted(each[1] for each in serving)
    group = next((each for each in swarm.replica_sets if service in each.spec.members), None)
    for task, steps in chains.items():
        end_ps = steps[-1].end_ps if steps else now_ps
        is_alone = bisect_left(starts_ps, end_ps) == bisect_left(ends_ps, end_ps)
        is_blocking = (
            group.was_waiting_for_member(task.times.ready_ps or end_ps) if group else is_alone
        )
        yield Repair(steps, is_blocking, group.name if group else service)


def _or_now(at_ps: int | None, now_ps: int) -> int:
    """Return the time of something that has happened, which can be 0, or else the present."""
    return now_ps if at_ps is None else at_ps


def _split_off_slow_writes(
    steps: Sequence[RecoveryStep], writes: Sequence[WriteTimes], now_ps: int
) -> tuple[RecoveryStep, ...]:
    """Make separate steps of the times in which a task waited for distant managers."""
    periods = sorted((each.submitted_ps, each.committed_ps or now_ps) for each in writes)
    slow = [(start, end) for start, end in periods if end - start >= MIN_SLOW_WRITE_PS]
    parts: list[RecoveryStep] = []
    for step in steps:
        ends: list[_StepEnd] = []
        if step.kind in _STEPS_WITH_WRITES:
            for start_ps, end_ps in slow:
                ends += [(step.kind, start_ps, step.setting), ("slow_writes", end_ps, None)]
        parts += _chain_steps(step.start_ps, [*ends, (step.kind, None, step.setting)], step.end_ps)
    return tuple(parts)


def _trace_loss(
    swarm: SwarmCluster, old: StoredTask, replaced_ps: int
) -> tuple[int | None, list[_StepEnd]]:
    """Return when a task stopped serving, and the steps until the managers could replace it."""
    lost_ps = old.times.lost_ps or old.ended_at_ps
    period = range(old.times.created_ps or -swarm.scenario.warmup_ps, replaced_ps + 1)
    for record in reversed(swarm.failovers.records):
        back_ps = _get_milestone_ps(record, "node_back_s") or replaced_ps
        is_lost_with_node = old.node in record.nodes_marked_down and replaced_ps <= back_ps
        if is_lost_with_node and record.at_ps in period:
            # A new leader starts the heartbeat timers afresh.
            elections_ps = [
                _get_milestone_ps(each, "leader_elected_s") for each in swarm.failovers.records
            ]
            elected_ps = max(
                (at_ps for at_ps in elections_ps if at_ps and at_ps in period), default=record.at_ps
            )
            return record.at_ps, [
                ("election", elected_ps, None),
                ("detection", replaced_ps, HEARTBEAT_SETTING),
            ]
        is_back = record.has_rebooted_nodes and record.at_ps in period
        unnoticed = record.failed_nodes - record.nodes_marked_down
        if is_back and old.node is not None and old.node in unnoticed:
            # Nobody detected the loss. The node reported it once it had booted.
            group = swarm.underlay.names[old.node].rpartition("-")[0]
            return lost_ps or record.at_ps, [
                ("fault", record.fault_ended_at_ps or record.at_ps, None),
                ("boot", replaced_ps, f"nodes.{group}.boot_time"),
            ]
    ends: list[_StepEnd] = [("detection", replaced_ps, None)]
    if (exit_ps := old.times.stopped_ps) is not None:
        shutdown_ps = old.spec.image.shutdown_time
        is_killed = old.times.was_killed
        key = "stop_grace_period" if is_killed else "image.shutdown_time"
        # Swarm's own pause before SIGTERM is the larger part of a quick stop.
        stop_ps = old.spec.stop_grace_period if is_killed else shutdown_ps or 0
        setting = f"services.{old.service}.{key}"
        ends.insert(
            0, ("stop", exit_ps, setting if stop_ps >= swarm.constants.binding_drain_ps else None)
        )
    return lost_ps, ends


def _list_start_steps(task: StoredTask) -> list[_StepEnd]:
    """Return the steps from a task's creation until it is ready."""
    times = task.times
    prefix = f"services.{task.service}"
    steps: list[_StepEnd] = [
        ("scheduling", times.assigned_ps, f"{prefix}.placement"),
        ("image_pull", times.pulled_ps, f"{prefix}.image.size"),
    ]
    if times.pulled_ps is None and task.state == TaskState.SHUTDOWN:  # It was never prepared.
        return [steps[0], ("stop", None, None)]
    # The agent pulls during the restart delay, so only the one that ends later holds up the task.
    if times.pulled_ps and times.delayed_until_ps and times.pulled_ps <= times.delayed_until_ps:
        steps = [("restart_delay", times.delayed_until_ps, f"{prefix}.restart_policy.delay")]
    return [
        *steps,
        ("start", times.started_ps, None),
        ("readiness", times.ready_ps, f"{prefix}.image.{task.spec.image.startup_key}"),
        ("readiness", _get_ready_ps(task), f"{prefix}.healthcheck.{_name_check_interval(task)}"),
    ]


def _mark_wait_for_need(
    task: StoredTask, steps: Sequence[RecoveryStep], old: StoredTask | None
) -> tuple[RecoveryStep, ...]:
    """Name the time in which a new task lacked a service. After a failed try, that is all of it."""
    unmet = task.times.unmet_need
    if unmet is None or not steps:
        return tuple(steps)
    ready_ps = task.times.ready_ps and _get_ready_ps(task)
    if ready_ps and ready_ps < unmet.at_ps:  # Only a later check failed.
        return tuple(steps)
    since_ps = steps[0].start_ps if old and old.times.unmet_need else task.times.started_ps or 0
    until_ps = min(unmet.at_ps, steps[-1].end_ps) if ready_ps else steps[-1].end_ps
    setting = f"services.{task.service}.{unmet.key}.needs"
    marked = (
        *(each._replace(end_ps=min(each.end_ps, since_ps)) for each in steps),
        RecoveryStep("dependency", max(since_ps, steps[0].start_ps), until_ps, setting, unmet.need),
        *(each._replace(start_ps=max(each.start_ps, until_ps)) for each in steps),
    )
    return tuple(each for each in marked if each.start_ps < each.end_ps)


def _name_check_interval(task: StoredTask) -> str:
    """Return the setting that timed the health check which found a task ready."""
    check = task.spec.enabled_healthcheck
    waited_ps = (task.started_at_ps or 0) - (task.times.started_ps or 0)
    return "start_interval" if check and 0 < waited_ps < check.interval else "interval"


def _get_ready_ps(task: StoredTask) -> int | None:
    """Return when a task both listened and was published as a backend, if it ever was."""
    published_ps = task.started_at_ps
    return published_ps and max(published_ps, task.times.ready_ps or published_ps)


def _chain_steps(
    since_ps: int, ends: Sequence[_StepEnd], until_ps: int
) -> tuple[RecoveryStep, ...]:
    """Start each step at the end of the one before, and leave out those that are over by then."""
    steps = []
    for kind, reached_ps, setting in ends:
        end_ps = until_ps if reached_ps is None else min(reached_ps, until_ps)
        if end_ps > since_ps:
            steps.append(RecoveryStep(kind, since_ps, end_ps, setting))
            since_ps = end_ps
    return tuple(steps)
