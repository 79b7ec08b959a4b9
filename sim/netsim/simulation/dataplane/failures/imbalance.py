"""Attributes the failures at a few full tasks to the balancing, if their service is not full.

What a full task serves is its capacity, whichever resource limits it. If that is clearly more than
an even share of the service's requests, even balancing would have been enough.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable
from functools import cached_property
from math import inf, sqrt

from netsim.core.cause import Cause, CauseCode
from netsim.core.criteria import MIN_IMBALANCE_RATIO, MIN_SIGNIFICANT_Z_SCORE
from netsim.core.grouping import sum_by_key
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.results.records.accounts import Account
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.place import Place
from netsim.scenario.fan_out import get_endpoint_fan_out, get_fan_out
from netsim.simulation.dataplane.failures.history import TaskHistory
from netsim.simulation.dataplane.failures.named import NamedFailure
from netsim.simulation.dataplane.setup.topology import Topology

#: The load of a task is measured over this many readings of the accounts on each side of a failure.
READINGS_AROUND_FAILURE = 3
#: A task with a smaller share of a full node's CPU time only suffers from its neighbors.
MIN_SHARE_OF_NODE_CPU = 0.2


class ImbalanceFinder:
    """Compares full tasks with the others of their service. `get_account` gives a task's own."""

    def __init__(
        self,
        topology: Topology,
        record: RunRecord,
        history: TaskHistory,
        get_account: Callable[[str], Account],
    ) -> None:
        self._topology = topology
        self._record = record
        self._history = history
        self._get_account = get_account
        self._even_shares: dict[tuple[str, int, int], float] = {}
        self._work_ps: dict[str, float] = {}

    def explain(self, failure: NamedFailure, second: int) -> NamedFailure | None:
        """Return the failure with the balancing as its cause, or None if that is not to blame."""
        task = failure.busy_task
        if task not in self._topology.servers or not failure.is_congestion:
            return None
        if failure.cause.code == CauseCode.CPU and task not in self._main_cpu_users:
            return None
        times_ps = self._get_account(task).times_ps
        following = bisect_right(times_ps, second * PS_PER_S)
        first = max(0, following - READINGS_AROUND_FAILURE)
        last = min(len(times_ps), following + READINGS_AROUND_FAILURE) - 1
        if not self._serves_more_than_its_share(task, first, last):
            return None
        service = self._topology.servers[task].task.endpoint
        text = message("impact.imbalance", service=service)
        cause = Cause(code=CauseCode.IMBALANCE, where=service, message=text)
        return NamedFailure(failure.workload, cause)

    def _serves_more_than_its_share(self, task: str, first: int, last: int) -> bool:
        """Compare what a task served between two readings with an even share."""
        key = self._topology.servers[task].task.endpoint, first, last
        if key not in self._even_shares:
            self._even_shares[key] = self._compute_even_share(*key)
        share = self._even_shares[key]
        limit = max(MIN_IMBALANCE_RATIO * share, share + MIN_SIGNIFICANT_Z_SCORE * sqrt(share))
        return self._count_served(task, first, last) > limit

    def _count_served(self, task: str, first: int, last: int) -> float:
        """Return the requests that a task served in full between two readings."""
        account = self._get_account(task)
        ended = float(account.completed[last] - account.completed[first])
        server = self._topology.servers[task]
        if server.work.on_disconnect == "finish":
            return ended
        # Canceled requests end early, so count no more than its workers had time for.
        service = server.task.endpoint
        if service not in self._work_ps:
            fan_out = get_endpoint_fan_out(self._topology.scenario, service)
            self._work_ps[service] = max(1.0, fan_out.work_ps)
        period_ps = float(account.times_ps[last] - account.times_ps[first])
        return min(ended, server.work.workers * period_ps / self._work_ps[service])

    def _compute_even_share(self, service: str, first: int, last: int) -> float:
        """Return a service's requests between two readings, per task that ran all that time."""
        accounts = self._record.accounts
        account = accounts[Place("service", service)]
        since_ps, until_ps = account.times_ps[[first, last]].tolist()
        lives = (self._history.lives[task] for task in self._history.list_tasks(service))
        task_count = sum(life.serves_at(since_ps) and life.serves_at(until_ps) for life in lives)
        if task_count < 2:
            return inf
        arrived = account.started[last] - account.started[first]
        # Callers that wait for a full task send less than the workloads ask for.
        offered = 0.0
        for place, visits in self._visits_by_workload.items():
            started = accounts[place].started
            offered += (started[last] - started[first]) * visits.get(service, 0.0)
        return float(max(arrived, offered) / task_count)

    @cached_property
    def _visits_by_workload(self) -> dict[Place, dict[str, float]]:
        """The requests that each service gets for one request of each workload."""
        scenario = self._topology.scenario
        visits = {}
        for place in self._record.accounts:
            if place.kind == "workload":
                visits[place] = dict(get_fan_out(scenario, place.name).requests_by_endpoint)
        return visits

    @cached_property
    def _main_cpu_users(self) -> set[str]:
        """The tasks that used a large part of the CPU time on their nodes."""
        servers = self._topology.servers
        endpoints = self._record.endpoints.values()
        cpu_ps = {name: task.cpu_ps for each in endpoints for name, task in each.tasks.items()}
        by_node_ps = sum_by_key((servers[name].node, used_ps) for name, used_ps in cpu_ps.items())
        return {
            name
            for name, used_ps in cpu_ps.items()
            if used_ps >= MIN_SHARE_OF_NODE_CPU * by_node_ps[servers[name].node]
        }
