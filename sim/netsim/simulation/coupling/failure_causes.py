"""Refines the causes that the data plane measured with what only the control plane knows.

The data plane sees that a service had no task, or that a rule dropped packets. The control plane
knows why that task exited, why it has no replacement, and whose rule it was. A fact is used only
for the task, service or node at which requests were seen to fail.
"""

from __future__ import annotations

from collections.abc import Collection

from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import message
from netsim.network.model.entities import Model
from netsim.network.path.blockages import list_traffic_blockages
from netsim.simulation.controlplane.reporting.outcomes import find_blocked_services
from netsim.simulation.controlplane.swarm import SwarmCluster
from netsim.simulation.dataplane.failures.history import TaskHistory
from netsim.simulation.dataplane.failures.named import NamedFailure
from netsim.simulation.dataplane.tables import NEVER

_NO_TASK_CODES = (CauseCode.SINGLE_REPLICA, CauseCode.NO_BACKEND)
_KILL_CODES = (CauseCode.GRACE_PERIOD, CauseCode.DAEMON_STOP)


class CauseRefiner:
    """The facts of a swarm at the end of the measured period, if anything disturbed it."""

    def __init__(self, model: Model, swarm: SwarmCluster | None) -> None:
        self._model = model
        self._exit_causes = swarm.channel.exit_causes if swarm else {}
        self._last_failures = swarm.blockers.last_failures if swarm else {}
        # By service or replica set: since when it has been incomplete, and why.
        self._blocked: dict[str, tuple[int, Cause]] = {}
        self._scalings_to_zero: list[tuple[str, int]] = []
        self._rules: list[tuple[Collection[str], Cause]] = []
        self._gossip_rules: list[Cause] = []
        if swarm is None:
            return
        for record in swarm.failovers.records:
            for name, cause in find_blocked_services(swarm, record).items():
                self._blocked.setdefault(name, (record.at_ps, cause))
            if record.replicas == 0:
                self._scalings_to_zero.append((record.target, record.at_ps))
            if rule := record.blocked_traffic_cause:
                self._rules.append((record.blocked_nodes or [rule.where], rule))
                if record.blocked_traffic == "gossip":
                    self._gossip_rules.append(rule)

    def refine(self, history: TaskHistory, failure: NamedFailure) -> Cause:
        """Return the cause of a failure, with the reason behind it if that is known."""
        cause = failure.cause
        life = history.lives[failure.task]
        if cause.code == CauseCode.BLOCKED:
            return self._find_rule(failure.nodes) or cause
        if cause.code == CauseCode.NO_BACKEND:
            if life.stopped_ps == NEVER:  # The task ran, but the news did not reach the caller.
                if self._gossip_rules:
                    return self._gossip_rules[0]
            elif history.count_serving(cause.where, life.stopped_ps) == 0:
                text = message("impact.no_task", service=cause.where)
                cause = Cause(code=CauseCode.SINGLE_REPLICA, where=cause.where, message=text)
        fact = self._exit_causes.get(failure.task)
        if cause.code != CauseCode.TASK_STOPPED and (
            cause.code not in _NO_TASK_CODES or (fact and fact.code in _KILL_CODES)
        ):
            fact = None
        if blocker := self._find_blocker(history, cause.where, life.stopped_ps):
            if cause.code == CauseCode.FAILOVER:
                return blocker
            if cause.code in _NO_TASK_CODES and not (fact and fact.code == CauseCode.MEMORY):
                fact = blocker
        if fact is None and cause.code in _NO_TASK_CODES:
            fact = self._find_failed_pull(history, cause.where, life.stopped_ps)
        if fact is None:
            return cause
        text = message("cause.because", consequence=cause.message, reason=fact.message)
        return Cause(code=fact.code, where=fact.where, message=text)

    def _find_blocker(self, history: TaskHistory, name: str, stopped_ps: int) -> Cause | None:
        """Return why nothing replaced a task that stopped at that time."""
        for service, at_ps in self._scalings_to_zero:
            if service == name and at_ps <= stopped_ps:
                # A task that started in between shows that the service was scaled up again.
                starts_ps = (history.lives[task].listening_ps for task in history.list_tasks(name))
                if not any(at_ps < start_ps < stopped_ps for start_ps in starts_ps):
                    text = message("impact.scaled_to_zero")
                    return Cause(code=CauseCode.NO_BACKEND, where=name, message=text)
        since_ps, blocker = self._blocked.get(name, (0, None))
        return blocker if stopped_ps >= since_ps else None

    def _find_failed_pull(self, history: TaskHistory, service: str, since_ps: int) -> Cause | None:
        """Return the failed pull that prolonged a service's outage, even if a later one worked."""
        last = self._last_failures.get(service)
        if last is None or last.cause.code != CauseCode.NO_IMAGE or last.at_ps < since_ps:
            return None
        lives = (history.lives[task] for task in history.list_tasks(service))
        has_served = any(x.listening_ps < last.at_ps and since_ps < x.stopped_ps for x in lives)
        return None if has_served else last.cause

    def _find_rule(self, nodes: Collection[str]) -> Cause | None:
        """Return the fault or the setting that drops traffic, preferably at one of these nodes."""
        groups = {self._model.nodes[name].group for name in nodes if name in self._model.nodes}
        blockages = sorted(list_traffic_blockages(self._model), key=lambda each: not each.is_in_use)
        rules = [*self._rules, *(([each.cause.where], each.cause) for each in blockages)]
        rules.sort(key=lambda rule: groups.union(nodes).isdisjoint(rule[0]))
        return rules[0][1] if rules else None
