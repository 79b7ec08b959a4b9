"""Changes of a service, and the update state that follows them (SwarmKit's update supervisor).

Every change of a service has it reconciled, and a change of its update state counts as one. If a
slot then has an outdated task or several tasks, a `Rollout` begins. So a completed update that has
left a broken task next to an old one runs again, and this time it keeps the broken task.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import message
from netsim.scenario.schema.services import ServiceSpec
from netsim.simulation.controlplane.managers.jobs import JobOrchestrator
from netsim.simulation.controlplane.managers.rollout import Rollout
from netsim.simulation.controlplane.managers.store import StoredService, StoredTask
from netsim.simulation.controlplane.recovery.failover_timeline import (
    FailoverRecord,
    FailoverTimeline,
)
from netsim.simulation.controlplane.recovery.pending_reasons import (
    MissingTaskCauseTracker,
    explain_unmet_need,
    prepend_consequence_to_cause_message,
)
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.environment import SimpyProcessGenerator


class ServiceUpdater(SwarmComponent):
    """Scales, updates and rolls back services. Any such change makes a job start from zero."""

    def __init__(
        self,
        context: SwarmContext,
        jobs: JobOrchestrator,
        blockers: MissingTaskCauseTracker,
        failovers: FailoverTimeline,
    ) -> None:
        super().__init__(context)
        self.jobs = jobs
        self.orchestrator = jobs.orchestrator
        self.raft = jobs.raft
        self.tasks = jobs.tasks
        self.blockers = blockers
        self.failovers = failovers
        self._rollouts: dict[str, Rollout] = {}
        # The update or rollback whose spec each service has got last.
        self._records: dict[str, FailoverRecord] = {}
        self.raft.on_leader_change.append(self._on_leader_change)

    def scale(self, name: str, replicas: int) -> SimpyProcessGenerator:
        """Set the number of replicas. This is a new version, so it resumes a paused update."""
        service = self.store.services[name]
        # Requests that wait for a leader can resume in any order, but the newest one must win.
        service.replicas = replicas
        yield from self.raft.commit()
        yield from self.raft.commit("orchestrator")
        service.revise(_keep_job_concurrency(service), keeps_containers=True)
        service.update_state = None
        self._apply_change(service)

    def update(
        self, name: str, spec: ServiceSpec, *, keeps_containers: bool = False
    ) -> SimpyProcessGenerator:
        """Give the service `name` a new spec, which starts a rolling update.

        With `keeps_containers`, it replaces only the tasks that violate new constraints.
        """
        yield from self.raft.commit()
        service = self.store.services[name]
        service.revise(spec, keeps_containers=keeps_containers)
        self._follow_last_record(name, "update")
        service.update_state = None
        self._apply_change(service)
        if name not in self._rollouts and not spec.is_job:
            self.log("update completed", name)

    def shorten_update(self, name: str, count: int) -> None:
        """Let the update under way replace only `count` tasks. The others count as up to date."""
        rollout = self._rollouts.get(name)
        skipped = rollout.skip_slots_after(count) if rollout and not rollout.is_rollback else []
        service = self.store.services[name]
        for task in skipped:
            task.spec_version = service.spec_version
        if skipped:
            self._spare_unchanged_tasks(service)

    def rollback(self, name: str) -> SimpyProcessGenerator:
        """Restore the previous version of a service. Another rollback would undo this one."""
        yield from self.raft.commit()
        service = self.store.services[name]
        if service.previous_version is None:
            self.log("no previous form", name)
            return
        service.switch_to(service.previous_version)
        self._follow_last_record(name, "rollback")
        self._set_state(service, "rollback_started")
        self._apply_change(service)

    def _follow_last_record(self, name: str, verb: str) -> None:
        for record in reversed(self.failovers.records):
            if (record.verb, record.target) == (verb, name):
                self._records[name] = record
                return

    def _set_state(self, service: StoredService, state: str) -> None:
        service.update_state = state
        if record := self._records.get(service.name):
            record.update_state = state

    def _apply_change(self, service: StoredService) -> None:
        if service.spec.is_job:
            self.jobs.restart_job(service)
        else:
            self._reconcile(service)
        self._spare_unchanged_tasks(service)

    def _spare_unchanged_tasks(self, service: StoredService) -> None:
        """Stop expecting the exit of the tasks that already match the current spec."""
        kept = {x for x in service.tasks if x.is_runnable and not self.store.is_outdated(x)}
        for record in self.failovers.records:
            if record.verb in ("update", "rollback") and record.target == service.name:
                record.ended_tasks = tuple(task for task in record.ended_tasks if task not in kept)
        self.failovers.update_replacement_milestones()

    def _on_leader_change(self, leader: int | None) -> None:
        """Let a new leader reconcile the services. It starts its own pass of each update."""
        if leader is None:
            return
        for rollout in self._rollouts.values():
            rollout.cancel()
        self._rollouts.clear()
        restarted = self.orchestrator.restarts.rebuild_history()
        for name, service in self.store.services.items():
            has_changed = len(service.revisions) > 1 or name in restarted
            if has_changed and not service.spec.is_job:
                self._reconcile(service)

    def _reconcile(self, service: StoredService) -> None:
        """Fill and remove slots, and start a pass unless one is under way for the same spec."""
        slots = self.orchestrator.reconcile_service(service)
        if service.spec.is_global and not slots:
            return  # Nothing looks at the update state, so a rollback stays "rollback_started".
        if rollout := self._rollouts.get(service.name):
            if rollout.revision.has_same_settings(service.revisions[service.spec_version]):
                return
            self._rollouts.pop(service.name).cancel()
        if service.update_state in ("paused", "rollback_paused"):
            return
        if dirty_slots := [tasks for tasks in slots if self._is_dirty(tasks)]:
            self._start_rollout(service, dirty_slots)
        elif service.update_state in ("updating", "rollback_started"):
            self._end_update(service, "completed")

    def _is_dirty(self, tasks: Sequence[StoredTask]) -> bool:
        return len(tasks) > 1 or self.store.is_outdated(tasks[0])

    def _start_rollout(self, service: StoredService, slots: list[list[StoredTask]]) -> None:
        # Swarm takes the slots from a Go map, and their tasks in the order of their random IDs.
        shuffle = partial(self.rng.shuffle, service.name, "update order")
        slots = [shuffle(tasks) for tasks in shuffle(slots)]
        rollout = Rollout(self.context, self.tasks, service, slots, self._on_rollout_failure)
        self._rollouts[service.name] = rollout
        self.env.process(self._supervise(rollout))
        if service.update_state is None:
            self._set_state(service, "updating")
            self._reconcile(service)

    def _supervise(self, rollout: Rollout) -> SimpyProcessGenerator:
        yield from self.raft.commit()  # The service's update state.
        has_completed = yield from rollout.run()
        yield from self.raft.commit()
        if rollout.is_canceled:
            return
        del self._rollouts[rollout.service.name]
        if has_completed:
            self._end_update(rollout.service, "completed")

    def _on_rollout_failure(self, rollout: Rollout) -> None:
        self.env.process(self._take_failure_action(rollout))

    def _take_failure_action(self, rollout: Rollout) -> SimpyProcessGenerator:
        service = rollout.service
        yield from self.raft.commit()
        if rollout.is_canceled or service.update_state is None:
            return
        if rollout.config.failure_action == "pause" or rollout.is_rollback:
            self._record_failure(rollout, is_rolled_back=False)
            self._end_update(service, "paused")
        elif service.previous_version is not None:
            self.log("update failed, rolls back", service.name)
            self._record_failure(rollout, is_rolled_back=True)
            service.switch_to(service.previous_version)
            service.previous_version = None  # An automatic rollback cannot be undone.
            self._set_state(service, "rollback_started")
            self._apply_change(service)

    def _end_update(self, service: StoredService, result: str) -> None:
        """Set the update state to a result, which is "completed" or "paused"."""
        is_rollback = service.update_state == "rollback_started"
        if service.update_state != result:
            self.log(f"rollback {result}" if is_rollback else f"update {result}", service.name)
        if service.update_state is not None:
            self._set_state(service, f"rollback_{result}" if is_rollback else result)
            self._reconcile(service)

    def _record_failure(self, rollout: Rollout, *, is_rolled_back: bool) -> None:
        """Record in the failover record which task has stopped an update, and why it failed."""
        task = rollout.failed_task
        record = self._records.get(rollout.service.name)
        if task is None or record is None:
            return
        if is_rolled_back:
            consequence = message("cause.rolled_back", service=task.service, task=task.name)
        else:
            consequence = message(
                "cause.paused",
                service=task.service,
                task=task.name,
                is_rollback=rollout.is_rollback,
            )
        failure = self.blockers.last_failures.get(task.service)
        if task.times.unmet_need:
            cause = prepend_consequence_to_cause_message(explain_unmet_need(task), consequence)
        elif failure and failure.task_id > record.max_task_id_before_fault:
            cause = prepend_consequence_to_cause_message(failure.cause, consequence)
        else:
            cause = Cause(code=CauseCode.EXIT_CODE, where=task.service, message=consequence)
        record.update_failure = cause
        if is_rolled_back:
            record.is_rolled_back = True
            record.cause = cause


def _keep_job_concurrency(service: StoredService) -> ServiceSpec:
    """Return the spec after `docker service scale`, which changes only a job's completions."""
    spec = service.spec
    if spec.mode != "replicated-job" or spec.max_concurrent:
        return spec
    earlier_replicas = service.revisions[service.spec_version].replicas
    return spec.model_copy(update={"max_concurrent": earlier_replicas})
