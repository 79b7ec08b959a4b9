"""Changes the offered load of a running data plane, and sends single requests on demand."""

from __future__ import annotations

from netsim.core.time_units import PS_PER_S
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.handlers.application.workloads import arrivals
from netsim.simulation.dataplane.handlers.application.workloads.senders import (
    schedule_closed_loop_user_request,
)
from netsim.simulation.dataplane.randomness.arrival_process import (
    RATE_PROFILE_LAST_ARRIVAL_OFFSET,
    PiecewiseLinearRate,
)
from netsim.simulation.dataplane.tables.ids import WorkloadId


class LoadControl:
    """Changes the request rates and user counts of a running simulation, or sends one request.

    Every change takes effect at the current simulation time.
    """

    def __init__(self, memory: DataPlaneMemory) -> None:
        self.memory = memory
        self.workloads = memory.topology.scenario.load
        self.workload_ids = {name: number for number, name in enumerate(sorted(self.workloads))}
        self._rates: dict[str, PiecewiseLinearRate] = {}
        self._next_user_index = {name: spec.users or 0 for name, spec in self.workloads.items()}
        self._request_count = 0

    def set_rate(self, workload: str, rate_per_s: float) -> None:
        """Make a workload send requests at a constant rate from now on.

        The workload must be open-loop, that is, defined by a rate instead of a number of users. Its
        next request is rescheduled with the same random number, so the request times are the same
        as if the scenario had specified this rate change.
        """
        if workload in self._rates and self._rates[workload].rates_per_s[-1] == rate_per_s:
            return  # Each step copies all steps since the previous arrival, so avoid needless ones.
        memory = self.memory
        workload_id = self.workload_ids[workload]
        row = memory.run.workloads[WorkloadId(workload_id)]
        rate = self.workloads[workload].rate
        assert rate is not None
        old = self._rates.get(workload) or PiecewiseLinearRate.from_points(
            rate.points, row.start_ps
        )
        previous_s = float(
            memory.floats[row.rate_profile_offset + RATE_PROFILE_LAST_ARRIVAL_OFFSET]
        )
        now_s = (memory.run.now_ps - row.start_ps) / PS_PER_S
        self._rates[workload] = old.with_rate_step(now_s, rate_per_s, keep_from_s=previous_s)
        row.rate_profile_offset = len(memory.builder.floats)
        row.rate_profile_version += 1
        next_index = row.next_arrival_index
        memory.builder.floats += self._rates[workload].to_floats(previous_s)
        memory.copy_builder_changes_to_tables()
        memory.call(arrivals.schedule_request_arrival, workload_id, next_index)

    def set_user_count(self, workload: str, users: int) -> None:
        """Change the number of users of a closed-loop workload.

        A new user starts with a think time. The oldest users leave first, after their current
        request.
        """
        memory = self.memory
        workload_id = self.workload_ids[workload]
        row = memory.run.workloads[WorkloadId(workload_id)]
        next_index = self._next_user_index[workload]
        row.first_active_user_index = max(row.first_active_user_index, next_index - users)
        self._next_user_index[workload] = row.first_active_user_index + users
        for user_index in range(next_index, self._next_user_index[workload]):
            memory.call(schedule_closed_loop_user_request, workload_id, user_index, 0, 0)

    def send_request(self, workload: str) -> int:
        """Send one extra request of a workload now, and return a number that identifies it.

        When it finishes, `DataPlane.pop_notifications` yields an `AWAITED_RESPONSE` notification
        with that number and the outcome.
        """
        self._request_count += 1
        workload_id = self.workload_ids[workload]
        self.memory.call(arrivals.schedule_awaited_request, workload_id, self._request_count)
        return self._request_count
