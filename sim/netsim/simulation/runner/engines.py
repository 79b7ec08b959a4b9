"""Chooses and compiles the simulation engine."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from contextlib import suppress

from netsim.core.errors import EngineError
from netsim.core.process_pool import count_usable_cores
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.scenario.peaks import get_peak_rates
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario
from netsim.simulation.flow.supported_keys import find_unsupported_scenario_setting
from netsim.simulation.runner.cost_model import (
    RunTimeAndMemoryEstimate,
    check_fits_in_memory,
    estimate_run_time_and_memory,
)
from netsim.simulation.runner.executor import Executor
from netsim.simulation.runner.precompile import precompile_engine
from netsim.simulation.runner.workload_size import estimate_workload_size

ENGINE_NAMES = ("fast", "checked", "reference", "flow", "auto")
#: `auto` prefers the exact engine unless its estimated run time exceeds this.
AUTO_ENGINE_TIME_LIMIT_S = 300


def resolve_engine(name: str) -> str:
    """Validate an engine name, and replace `auto` with its usual choice, `fast`.

    Raises:
        EngineError: The name is not in `ENGINE_NAMES`.
    """
    if name not in ENGINE_NAMES:
        raise EngineError(f'unknown engine "{name}": use auto, fast, checked, reference or flow')
    return "fast" if name == "auto" else name


def check_engine(engine: str, scenario: Scenario) -> str:
    """Check that an engine can run a scenario, and return the name of the engine to use.

    Returns:
        Normally `engine` itself. For a scenario with faults or operations but no load, the result
        is `swarm`, which simulates only the control plane.

    Raises:
        EngineError: The flow engine was requested and does not support the scenario.
    """
    if not scenario.workloads and scenario.has_task_changes:
        return "swarm"
    if engine != "flow":
        return engine
    key = find_unsupported_scenario_setting(scenario)
    if key is not None:
        raise EngineError(
            f'the flow engine does not support "{key}": it simulates only bulk transfers, '
            "without faults or operations. Use --engine fast or --engine auto."
        )
    return engine


def select_and_compile_engine(
    model: Model,
    engine: str,
    runs: int,
    local_jobs: int | None,
    on_compile: Callable[[float, float], None] | None,
) -> tuple[str, int, RunTimeAndMemoryEstimate]:
    """Choose the engine, check that the runs fit in memory, and compile the engine if needed.

    Args:
        model: The model to simulate.
        engine: The requested engine, one of `ENGINE_NAMES`.
        runs: The number of runs that are planned.
        local_jobs: The number of workers, or None if Dask is used. With 0, it is as many as
            there are cores and as fit in memory.
        on_compile: Receives the compiled fraction and the estimated seconds left.

    Returns:
        The name of the engine, the number of workers, and the estimated cost of one run.

    Raises:
        EngineError: The engine is unknown, cannot run the scenario or needs too much memory.
    """
    scenario = model.scenario
    size = estimate_workload_size(model)
    is_slow = (
        estimate_run_time_and_memory(size, "fast").total_time_s(runs) > AUTO_ENGINE_TIME_LIMIT_S
    )
    if engine == "auto" and is_slow and find_unsupported_scenario_setting(scenario) is None:
        engine = "flow"
    engine = check_engine(resolve_engine(engine), scenario)
    cost = estimate_run_time_and_memory(size, engine)
    workers = resolve_parallel_job_count(local_jobs or 0)
    if not local_jobs:
        workers = min(workers, cost.count_jobs_that_fit_in_memory(runs))
    check_fits_in_memory(model, cost, runs, 0 if local_jobs is None else workers)
    if engine == "fast":
        precompile_engine(on_compile, scenario)
    return engine, workers, cost


def fit_executor(executor: Executor, model: Model) -> None:
    """Leave an executor only the local workers that fit in memory if each simulates this model."""
    cost = estimate_run_time_and_memory(estimate_workload_size(model), "fast")
    executor.jobs = min(executor.jobs, cost.count_jobs_that_fit_in_memory(model.scenario.runs))
    executor.call_time_s = cost.setup_time_s + cost.simulation_time_s


def fit_executor_to_largest(executor: Executor, loaders: Sequence[Callable[[], Scenario]]) -> None:
    """Limit the workers by the memory of the scenarios with the most nodes, tasks and requests.

    Each of the `loaders` returns one scenario, so that they need not all be in memory.
    """
    for sizes in zip(*(_measure_sizes(load()) for load in loaders), strict=True):
        for index in sorted(range(len(sizes)), key=sizes.__getitem__, reverse=True):
            with suppress(ScenarioError):  # Simulating it reports that.
                fit_executor(executor, build_model(loaders[index]()))
                break


def _measure_sizes(scenario: Scenario) -> tuple[float, float, float]:
    """Return figures that grow with the nodes, the tasks and the requests."""
    tasks = sum(spec.replicas for spec in scenario.services.values())
    requests = scenario.duration * sum(get_peak_rates(scenario).values())
    return len(scenario.node_names()), tasks, requests


def resolve_parallel_job_count(jobs: int) -> int:
    """Return the number of parallel jobs to use.

    If `jobs` is 0, it is the environment variable `NETSIM_JOBS`, or else the number of cores.

    Raises:
        EngineError: The number is negative, or the variable is not a number.
    """
    text = str(jobs or os.environ.get("NETSIM_JOBS") or 0)
    if not text.isdecimal():
        raise EngineError(f'the number of jobs must be a whole number from 0 up, not "{text}"')
    return int(text) or count_usable_cores()
