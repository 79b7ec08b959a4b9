"""The sweep loop: it takes each point from the cache or simulates it."""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from itertools import islice
from typing import NamedTuple

from netsim.analysis.loading import load
from netsim.analysis.rejections import describe_invalid_scenario
from netsim.analysis.run import Execution, ProgressCallbacks
from netsim.analysis.sweep.axes import drop_duplicate_points, get_axis_values_at
from netsim.analysis.sweep.cache import get_cache_file, read_cached_point, write_cached_point
from netsim.analysis.sweep.result import SweepData, SweepPoint
from netsim.analysis.sweep.sensitivity import (
    Sensitivity,
    rank_parameters_by_influence,
    sample_unit_cube,
)
from netsim.analysis.sweep.spec import PointSettings, SweepSpec, read_sweep_file
from netsim.analysis.sweep.worker import simulate_point
from netsim.core.errors import EngineError
from netsim.core.messages import message
from netsim.scenario.key_paths import select_override_path_problems
from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario
from netsim.simulation.runner.cluster import WorkerDiedError
from netsim.simulation.runner.executor import (
    MAX_WORKER_DEATHS_PER_TASK,
    WorkerPool,
)
from netsim.simulation.runner.run import catch_first_ctrl_c, resolve_engine
from netsim.simulation.runner.threads import resolve_parallel_job_count


class _PointSimulationArgs(NamedTuple):
    """The arguments of `simulate_point`."""

    point: SweepPoint
    scenario: Scenario
    settings: PointSettings


def sweep(
    file: str | os.PathLike[str],
    *,
    overrides: Mapping[str, object] | Overrides | None,
    seed: int | None,
    runs: int | None,
    engine: str,
    cache: bool,
    sensitivity: Sensitivity | None,
    execution: Execution | None,
    progress: ProgressCallbacks | None,
) -> SweepData:
    """Simulate all points of a sweep file. `netsim.sweep` documents the arguments."""
    spec, engine, base = read_sweep_file(file), resolve_engine(engine), Overrides.coerce(overrides)
    _check_override_paths(spec, base)
    if sensitivity is None:
        design = spec.list_parameter_combinations()
    elif spec.constraints:
        raise EngineError('--sensitivity samples all combinations of values; remove "where"')
    else:
        positions = sample_unit_cube(list(spec.axes), sensitivity, spec.seed)
        design = drop_duplicate_points(get_axis_values_at(spec.axes, row) for row in positions)

    points = [SweepPoint(point=index, values=values) for index, values in enumerate(design)]
    tasks, cache_files = {}, {}
    for index, point in enumerate(points):
        try:
            scenario = load(spec.scenario, base.with_values(spec.expand_variant(point.values)))
        except ScenarioError as error:
            reason = describe_invalid_scenario(error)
            points[index] = point.model_copy(update={"status": "invalid", "reason": reason})
            continue
        settings = PointSettings(
            scenario.seed if seed is None else seed,
            runs or spec.runs or scenario.runs,
            engine,
            spec.measure,
            until_decided=runs is None and sensitivity is None,
        )
        cache_files[index] = get_cache_file(scenario, settings)
        if cache and (stored := read_cached_point(cache_files[index])):
            update = {"point": index, "values": point.values, "cached": True}
            points[index] = stored.model_copy(update=update)
        else:
            tasks[index] = _PointSimulationArgs(point, scenario, settings)

    with catch_first_ctrl_c() as interrupt:
        execution = execution or Execution(jobs=1)
        execution = replace(execution, jobs=resolve_parallel_job_count(execution.jobs))
        finished = _simulate_points(tasks, execution, interrupt.is_set)
        for count, point in enumerate(finished, 1):
            points[point.point] = point
            if cache and point.status == "ok":
                write_cached_point(cache_files[point.point], point)
            if progress is not None and progress.on_progress is not None:
                progress.on_progress(count / len(tasks))
    result = SweepData(
        scenario=" ".join(path.name for path in spec.scenario),
        design=spec.design if sensitivity is None else sensitivity.method,
        varied=tuple(spec.axes),
        variants=spec.variants,
        interrupted=any(point.status == "not run" for point in points),
        points=tuple(points),
    )
    if sensitivity is None or result.interrupted:
        return result
    ranking = rank_parameters_by_influence(spec, sensitivity, positions, result)
    return result.model_copy(update={"sensitivity": ranking})


def _check_override_paths(spec: SweepSpec, overrides: Overrides) -> None:
    """Raise an error if an override names a scenario key that does not exist.

    Other validation problems are ignored here, because they may affect only some sweep points.
    """
    try:
        load(spec.scenario, overrides)
    except ScenarioError as error:
        if problems := select_override_path_problems(error):
            raise ScenarioError(problems) from None


def _simulate_points(
    tasks: Mapping[int, _PointSimulationArgs], execution: Execution, should_stop: Callable[[], bool]
) -> Iterator[SweepPoint]:
    """Simulate sweep points and yield each one as it finishes.

    A point whose worker process crashes repeatedly is yielded with an error status.
    """
    if execution.dask_address is None and execution.jobs == 1:
        for task in tasks.values():
            point = simulate_point(*task)
            if point.status != "not run":
                yield point
            if point.status == "not run" or should_stop():
                break
        return
    remaining, deaths = dict(tasks), Counter[int]()
    with WorkerPool(execution.dask_address or execution.jobs) as pool:
        while remaining and not should_stop():
            try:
                for index, point in pool.run_tasks(simulate_point, remaining, should_stop):
                    del remaining[index]
                    yield point
            except WorkerDiedError:
                if execution.dask_address:  # Dask has already retried the point.
                    raise
                # Points start in order, so one of the first ones must have been running.
                deaths.update(islice(remaining, execution.jobs))
                failure = {"status": "error", "reason": message("analysis.worker_died")}
                for index in [
                    index for index in remaining if deaths[index] >= MAX_WORKER_DEATHS_PER_TASK
                ]:
                    yield remaining.pop(index).point.model_copy(update=failure)
