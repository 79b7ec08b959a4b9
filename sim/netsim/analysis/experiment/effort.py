"""The budget of each `--effort`. An effort only decides where one sequence of runs ends."""

from __future__ import annotations

import math
import os
from collections.abc import Mapping
from functools import cache
from typing import Literal, NamedTuple, cast, get_args

from netsim.analysis.experiment.needs import Need
from netsim.core.data_files import load_data_table
from netsim.core.errors import EngineError
from netsim.simulation.runner.work import RunSize

Effort = Literal["verdict", "quick", "full"]


class Budget(NamedTuple):
    """Where the scheduler ends. Work is CPU time on a reference machine, computed from counts.

    Attributes:
        limits_s: The limit on all work so far in each round. A later round has the runs that did
            not fit before, so the first is the same at every effort.
        last_need: The least urgent work that is done.
        reserve_s: The part of each limit that is left to the needs up to `Need.ADVICE`. Without
            them an answer says little, and their work varies most between swarms of one size.
        full_s: The last limit of `--effort full`.
    """

    limits_s: tuple[float, ...] = (math.inf,)
    last_need: Need = Need.PRECISION
    reserve_s: float = 0.0
    full_s: float = math.inf


@cache
def load_budget_constants() -> Mapping[str, float]:
    """Return the values in `data/budget.yaml`."""
    return {name: row["value"] for name, row in load_data_table("budget.yaml").items()}


def plan_budget(effort: Effort, size: RunSize) -> Budget:
    """Return the budget for a swarm, given the estimated size of one of its runs."""
    if effort == "verdict":
        return Budget(last_need=Need.VERDICT)
    constants = load_budget_constants()
    row_s = size.with_steady_load(size.events_per_s * constants["row_length_s"]).work_s
    rows_s = min(constants["full_rate_rows"] * row_s, constants["max_rows_s"])
    swarm_s = constants["per_task_s"] * size.tasks + constants["per_service_s"] * size.services
    reserve_s = constants["reserve_s"]
    limits_s = [round(constants["base_s"] + swarm_s + rows_s + reserve_s, 1)]
    full_s = max(constants["full_s"], constants["full_factor"] * limits_s[0])
    if effort == "quick":
        return Budget(tuple(limits_s), Need.DETAIL, reserve_s, full_s)
    while limits_s[-1] < full_s:
        limits_s.append(min(full_s, 2 * limits_s[-1]))
    return Budget(tuple(limits_s), Need.PRECISION, reserve_s, full_s)


def read_effort(name: str | None) -> Effort:
    """Return the effort with a name. The default is `$NETSIM_EFFORT`, or else `quick`.

    Raises:
        EngineError: There is no such effort.
    """
    name = name or os.environ.get("NETSIM_EFFORT") or "quick"
    if name not in get_args(Effort):
        raise EngineError(f'unknown effort "{name}": use verdict, quick or full')
    return cast("Effort", name)
