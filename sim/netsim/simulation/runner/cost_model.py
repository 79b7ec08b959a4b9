"""What a run will take of time and memory: what it asks for (`netsim.simulation.runner.workload_size`) times what each of that costs (``data/run_costs.yaml``). Both are
right within half to twice (``benchmarks/forecasts.py``)."""

from __future__ import annotations

import math
import os
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from netsim.core.errors import EngineError
from netsim.core.units import UnitError, format_memory, parse_memory
from netsim.simulation.runner.workload_size import Demand, costs

if TYPE_CHECKING:
    from netsim.network.model.entities import Model

#: What is done before a replication's clock begins to move; the control plane's is that clock where there is no load.
SET_UP = ("dataplane", "station", "client", "backend_change")
CONTROL = ("control", "managed_task", "member_second", "news", "started", "row")
#: What each engine does while it moves.
WORK = {
    "fast": ("second", "request", "visit", "cold_visit", "repeated_visit", "port_search"),
    "flow": (),
    "swarm": CONTROL,
}
#: What a process holds during a replication, besides what it has set up.
HELD = {"fast": ("flow", "route", "repeated_visit"), "flow": (), "swarm": ()}
#: Where Linux says how much memory a container may have: cgroup v2, and v1.
LIMITS = ("/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes")


class Forecast(NamedTuple):
    """Of one process: what it takes once, to start and to make the model; for each replication until its clock moves, and from then on; the memory that it
    needs while it simulates, and what stays of each replication."""

    once_s: float
    set_up_s: float
    clock_s: float
    process_bytes: float
    record_bytes: float

    def seconds(self, replications: int, jobs: int = 1) -> float:
        """Of a run without advice, by so many processes."""
        return self.once_s + math.ceil(replications / jobs) * (self.set_up_s + self.clock_s)

    def memory_bytes(self, replications: int, jobs: int = 1) -> float:
        """Of all its processes together; with 0 ``jobs`` other machines simulate."""
        at_once = min(jobs, replications)
        waiting = 0 if at_once == 1 else costs()["start_bytes"]
        return waiting + at_once * self.process_bytes + replications * self.record_bytes

    @property
    def set_up_share(self) -> float:
        """Of a replication's time."""
        return self.set_up_s / (self.set_up_s + self.clock_s or 1)


def forecast(demand: Demand, engine: str) -> Forecast:
    """On the engine ``fast``, ``reference`` or ``flow``, or with the control plane alone (``swarm``)."""
    cost, kind = costs(), "fast" if engine == "reference" else engine

    def total(names: Iterable[str], unit: str) -> float:
        return sum(demand[name] * cost.get(f"{name}_{unit}", 0.0) for name in names)

    clock_s = (
        total(WORK[kind], "s")
        if engine != "reference"
        else demand["visit"] * cost["interpreted_visit_s"]
    )
    return Forecast(
        cost["start_s"] + total(["task"], "s"),
        0.0 if engine == "swarm" else total((*SET_UP, *CONTROL), "s"),
        clock_s,
        cost["start_bytes"] + total((*SET_UP, *CONTROL, *HELD[kind]), "bytes"),
        demand["station"] * cost["station_record_bytes"]
        + demand["started"] * cost["started_record_bytes"],
    )


def machine_memory() -> float:
    """Bytes: what ``NETSIM_MEMORY`` says, else the machine's or its container's limit; infinite where nobody knows. Raises `EngineError`."""
    if told := os.environ.get("NETSIM_MEMORY"):
        try:
            return parse_memory(told)
        except UnitError:
            raise EngineError(
                f"expected an amount of memory like 64GiB in NETSIM_MEMORY, got {told}"
            ) from None
    limits = [math.inf]
    with suppress(AttributeError, ValueError, OSError):
        limits.append(os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE"))
    for file in LIMITS:
        with suppress(OSError, ValueError):  # "max": there is none
            limits.append(int(Path(file).read_text(encoding="ascii")))
    return min(limit for limit in limits if limit > 0)


def refuse_too_large(
    model: Model, demand: Demand, engine: str, replications: int, jobs: int
) -> None:
    """Raises `EngineError` for a run that needs more memory than there is, and says what would fit."""
    needs, there = forecast(demand, engine), machine_memory()
    if needs.memory_bytes(replications, jobs) <= there:
        return
    fits, alone = [], min(1, jobs)
    if fewer := next(
        (k for k in range(jobs - 1, 0, -1) if needs.memory_bytes(replications, k) <= there), 0
    ):
        fits.append(f"--jobs {fewer}")
    elif fewer := next(
        (k for k in range(replications - 1, 0, -1) if needs.memory_bytes(k, alone) <= there), 0
    ):
        fits.append(f"--replications {fewer}" + " --jobs 1" * (jobs > 1))
    start = costs()["start_bytes"]
    share = (there - start) / max(1, needs.memory_bytes(replications, alone) - start)
    if 1 <= share * len(model.nodes) < len(model.nodes):
        nodes, tasks = (
            int(float(f"{share * len(all_):.2g}")) for all_ in (model.nodes, model.tasks)
        )
        fits.append(f"about {nodes:,} nodes with {tasks:,} tasks and {share:.0%} of the load")
    raise EngineError(
        f"this run needs about {format_memory(needs.memory_bytes(replications, jobs))} of memory (a forecast, right within half to twice), and there "
        f"is {format_memory(there)}\n  {'what would fit: ' + ', or '.join(fits) if fits else 'no smaller run would fit'}\n"
        "  to try it all the same, say that there is more: NETSIM_MEMORY=1TiB"
    )
