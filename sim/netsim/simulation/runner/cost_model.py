"""Estimates the run time and memory of a simulation.

The estimate multiplies the counts from `workload_size` by the unit costs in
`data/run_costs.yaml`. It is accurate to a factor of two (see `benchmarks/cost_estimates.py`).
"""

from __future__ import annotations

import math
import os
import sys
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import psutil

from netsim.core.errors import EngineError
from netsim.core.formatting import format_bytes, format_percent, join_with_conjunction
from netsim.core.units import UnitError, parse_memory
from netsim.network.model.entities import Model
from netsim.simulation.runner.workload_size import (
    CountsByWorkUnit,
    load_time_and_memory_per_work_unit,
)

#: The cost items of setting up a data plane.
SETUP_WORK_UNIT_NAMES = ("dataplane", "resource", "client", "backend_change")
#: The cost items of the control plane. Under load it runs first, so it counts as setup.
CONTROL_PLANE_WORK_UNIT_NAMES = (
    "control_plane",
    "managed_task",
    "node_second",
    "gossip_update",
    "started_task",
    "task_notification",
)
#: The cost items of simulating traffic event by event.
TRAFFIC_WORK_UNIT_NAMES = (
    "passed_backend",
    "simulated_second",
    "request",
    "event",
    "cache_miss_event",
    "port_search",
    "connection",
    "route",
)
#: The files that hold a container's memory limit, for cgroup v2 and v1.
CGROUP_MEMORY_LIMIT_FILES = (
    "/sys/fs/cgroup/memory.max",
    "/sys/fs/cgroup/memory/memory.limit_in_bytes",
)


class RunTimeAndMemoryEstimate(NamedTuple):
    """The estimated wall-clock time and memory that simulating a scenario needs.

    Attributes:
        process_startup_time_s: Time to start a process and build the model, spent once.
        setup_time_s: Time for each replication before its clock starts.
        simulation_time_s: Time for each replication after that.
        process_memory_bytes: Memory of a process that simulates one run at a time.
        record_memory_bytes: Memory of the record that each replication leaves.
    """

    process_startup_time_s: float
    setup_time_s: float
    simulation_time_s: float
    process_memory_bytes: float
    record_memory_bytes: float

    def total_time_s(self, replications: int, jobs: int = 1) -> float:
        """Return the estimated wall-clock time of `replications` runs on `jobs` workers."""
        return self.process_startup_time_s + math.ceil(replications / jobs) * (
            self.setup_time_s + self.simulation_time_s
        )

    def total_memory_bytes(self, replications: int, jobs: int = 1) -> float:
        """Return the estimated memory that the simulation needs on this machine.

        `jobs` is the number of local jobs, or 0 if Dask workers run the simulation.
        """
        shared_bytes = load_time_and_memory_per_work_unit()["startup_bytes"]
        return (
            shared_bytes
            + min(jobs, replications) * (self.process_memory_bytes - shared_bytes)
            + (jobs > 1) * jobs * shared_bytes  # Each worker is a process.
            + replications * self.record_memory_bytes
        )

    def count_jobs_that_fit_in_memory(self, replications: int) -> int:
        """Return how many runs can safely be simulated at the same time, but at least 1.

        They may use half of the memory, because the estimate can be off by a factor of two.
        """
        shared_bytes = self.total_memory_bytes(replications, 0)
        run_bytes = max(1.0, self.process_memory_bytes)
        free_bytes = min(get_memory_limit_bytes(), sys.maxsize) / 2 - shared_bytes
        return max(1, int(free_bytes / run_bytes))

    @property
    def setup_time_fraction(self) -> float:
        """The fraction of one simulation run's wall-clock time that is spent on setup."""
        return self.setup_time_s / (self.setup_time_s + self.simulation_time_s or 1)


def estimate_run_time_and_memory(size: CountsByWorkUnit, engine: str) -> RunTimeAndMemoryEstimate:
    """Estimate the wall-clock time and memory that an engine needs for a scenario.

    Args:
        size: The counts from `estimate_workload_size`.
        engine: `fast`, `reference`, `flow`, or `swarm` for the control plane alone.
    """
    unit_costs = load_time_and_memory_per_work_unit()

    def total(items: Iterable[str], unit: str) -> float:
        return sum(size[item] * unit_costs.get(f"{item}_{unit}", 0.0) for item in items)

    setup_items = (*SETUP_WORK_UNIT_NAMES, *CONTROL_PLANE_WORK_UNIT_NAMES)
    traffic_items = TRAFFIC_WORK_UNIT_NAMES if engine in ("fast", "checked", "reference") else ()
    setup_s = total(setup_items, "s")
    simulation_s = total(traffic_items, "s")
    if engine == "swarm":
        setup_s = 0.0
        simulation_s = total(CONTROL_PLANE_WORK_UNIT_NAMES, "s")
    elif engine == "reference":
        simulation_s = size["event"] * unit_costs["interpreted_event_s"]
    return RunTimeAndMemoryEstimate(
        unit_costs["startup_s"] + total(["task"], "s"),
        setup_s,
        simulation_s,
        unit_costs["startup_bytes"] + total((*setup_items, *traffic_items), "bytes"),
        total(("resource", "started_task"), "record_bytes"),
    )


def get_memory_limit_bytes() -> float:
    """Return how much memory the simulation may use.

    The environment variable `NETSIM_MEMORY` sets the limit. Without it, the limit is the memory of
    the machine or container. If that is unknown too, the result is infinity.

    Raises:
        EngineError: `NETSIM_MEMORY` is not an amount of memory.
    """
    if override := os.environ.get("NETSIM_MEMORY"):
        try:
            return parse_memory(override)
        except UnitError:
            raise EngineError(
                f'NETSIM_MEMORY must be an amount of memory such as 64GiB, not "{override}"'
            ) from None
    limits: list[float] = [math.inf]
    with suppress(OSError):
        limits.append(psutil.virtual_memory().total)
    for file in CGROUP_MEMORY_LIMIT_FILES:
        with suppress(OSError, ValueError):  # Without a limit, the file contains "max".
            limits.append(int(Path(file).read_text(encoding="ascii")))
    return min(limit for limit in limits if limit > 0)


def check_fits_in_memory(
    model: Model, cost: RunTimeAndMemoryEstimate, replications: int, jobs: int
) -> None:
    """Check that a simulation fits in memory.

    Args:
        model: The model to simulate.
        cost: Its estimated cost.
        replications: The number of replications.
        jobs: The number of local workers, or 0 if Dask workers simulate.

    Raises:
        EngineError: It does not fit. The message suggests settings that would.
    """
    needed_bytes = cost.total_memory_bytes(replications, jobs)
    limit_bytes = get_memory_limit_bytes()
    if needed_bytes <= limit_bytes:
        return
    one_job = min(1, jobs)
    one_job_flag = " --jobs 1" if jobs > 1 else ""
    fewer_jobs = [(f"--jobs {n}", replications, n) for n in range(jobs - 1, 0, -1)]
    fewer_runs = [(f"--runs {n}{one_job_flag}", n, one_job) for n in range(replications - 1, 0, -1)]
    suggestions = []
    for flags, run_count, job_count in fewer_jobs + fewer_runs:
        if cost.total_memory_bytes(run_count, job_count) <= limit_bytes:
            suggestions.append(flags)
            break
    startup_bytes = load_time_and_memory_per_work_unit()["startup_bytes"]
    model_bytes = cost.total_memory_bytes(replications, one_job) - startup_bytes
    scale = (limit_bytes - startup_bytes) / max(1, model_bytes)
    if 1 <= scale * len(model.nodes) < len(model.nodes):
        nodes, tasks = (
            int(float(f"{scale * len(items):.2g}")) for items in (model.nodes, model.tasks)
        )
        suggestions.append(
            f"a model of about {nodes:,} nodes with {tasks:,} tasks and "
            f"{format_percent(scale, 2)} of the load"
        )
    advice = (
        f"Use {join_with_conjunction(suggestions, 'or')}."
        if suggestions
        else "No smaller run fits."
    )
    raise EngineError(
        f"the simulation needs about {format_bytes(needed_bytes)} of memory, but the limit is "
        f"{format_bytes(limit_bytes)}\n  {advice}\n"
        "  The estimate can be off by a factor of two. To try anyway, set NETSIM_MEMORY=1TiB."
    )
