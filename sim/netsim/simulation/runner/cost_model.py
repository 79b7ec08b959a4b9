"""Estimates the run time and memory of a simulation.

The time is the `work` of the counts that `workload_size` predicts. The memory multiplies them by
the unit costs in `data/run_costs.yaml`. Both are accurate to a factor of two (see
`benchmarks/cost_estimates.py`).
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
from netsim.simulation.runner.work import RunSize, load_unit_costs
from netsim.simulation.runner.workload_size import (
    CountsByWorkUnit,
)

#: The items that take memory in any run, and those that do only if traffic is simulated.
SETUP_MEMORY_ITEMS = ("resource", "backend_change", "managed_task", "task_notification")
TRAFFIC_MEMORY_ITEMS = ("passed_backend", "rotated_backend", "connection", "route")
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
        run_size: The expected counts of each replication.
    """

    process_startup_time_s: float
    setup_time_s: float
    simulation_time_s: float
    process_memory_bytes: float
    record_memory_bytes: float
    run_size: RunSize

    def total_time_s(self, replications: int, jobs: int = 1) -> float:
        """Return the estimated wall-clock time of `replications` runs on `jobs` workers."""
        return self.process_startup_time_s + math.ceil(replications / jobs) * (
            self.setup_time_s + self.simulation_time_s
        )

    def total_memory_bytes(self, replications: int, jobs: int = 1) -> float:
        """Return the estimated memory that the simulation needs on this machine.

        `jobs` is the number of local jobs, or 0 if Dask workers run the simulation.
        """
        shared_bytes = load_unit_costs()["startup_bytes"]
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


def estimate_run_time_and_memory(size: CountsByWorkUnit, engine: str) -> RunTimeAndMemoryEstimate:
    """Estimate the wall-clock time and memory that an engine needs for a scenario.

    Args:
        size: The counts from `estimate_workload_size`.
        engine: `fast`, `reference`, `flow`, or `swarm` for the control plane alone.
    """
    unit_costs = load_unit_costs()

    def total(items: Iterable[str], unit: str) -> float:
        return sum(size[item] * unit_costs[f"{item}_{unit}"] for item in items)

    has_traffic = engine in ("fast", "checked", "reference")
    run_size = RunSize(
        nodes=int(size["node"]),
        tasks=int(size["task"]),
        services=int(size["service"]),
        events=size["event"] if has_traffic else 0.0,
        length_s=size["simulated_second"],
        has_control_plane=bool(size["control_plane"]),
        started_tasks=size["started_task"],
        has_data_plane=engine != "swarm",
        sessions=int(size["session"]),
    )
    setup_s = run_size.setup_work_s if run_size.has_data_plane else 0.0
    simulation_s = run_size.work_s - setup_s
    if engine == "reference":
        simulation_s += size["event"] * unit_costs["interpreted_event_s"]
    process_bytes = unit_costs["startup_bytes"] + total(SETUP_MEMORY_ITEMS, "bytes")
    if has_traffic:
        simulation_s += total(["port_search"], "s")
        process_bytes += total(TRAFFIC_MEMORY_ITEMS, "bytes")
    return RunTimeAndMemoryEstimate(
        process_startup_time_s=unit_costs["startup_s"],
        setup_time_s=setup_s,
        simulation_time_s=simulation_s,
        process_memory_bytes=process_bytes,
        record_memory_bytes=total(("resource", "started_task"), "record_bytes"),
        run_size=run_size,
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
    with suppress(AttributeError, OSError):  # `ulimit -v`, where the system has it.
        limits.append(psutil.Process().rlimit(psutil.RLIMIT_AS)[0])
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
    startup_bytes = load_unit_costs()["startup_bytes"]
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
    hint = (
        f"Use {join_with_conjunction(suggestions, 'or')}."
        if suggestions
        else "No smaller run fits."
    )
    raise EngineError(
        f"the simulation needs about {format_bytes(needed_bytes)} of memory, but the limit is "
        f"{format_bytes(limit_bytes)}\n  {hint}\n"
        "  The estimate can be off by a factor of two. To try anyway, set NETSIM_MEMORY=1TiB."
    )
