"""The sweep loop: each point is one call of the executor."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from functools import partial
from typing import NamedTuple

from netsim.analysis.experiment.models import describe_invalid_scenario
from netsim.analysis.experiment.runner import Execution, open_executor
from netsim.analysis.loading import load
from netsim.analysis.progress import ProgressCallbacks
from netsim.analysis.sweep.answer import find_answer
from netsim.analysis.sweep.axes import drop_duplicate_points, get_axis_values_at
from netsim.analysis.sweep.result import SweepData, SweepPoint
from netsim.analysis.sweep.schedule import Schedule, calculate_utilization, place_points
from netsim.analysis.sweep.sensitivity import (
    Sensitivity,
    rank_parameters_by_influence,
    sample_unit_cube,
)
from netsim.analysis.sweep.spec import PointSettings, SweepSpec, apply_point, read_sweep_file
from netsim.analysis.sweep.worker import simulate_point
from netsim.core.errors import EngineError, WorkerDiedError
from netsim.core.interrupt import catch_first_ctrl_c
from netsim.core.messages import message
from netsim.results.schema.thresholds import Status
from netsim.scenario.key_paths import select_override_path_problems
from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario
from netsim.simulation.runner.engines import fit_executor_to_largest, resolve_engine

#: Receives a sweep without results, and one of its points as soon as that is finished.
PointCallback = Callable[[SweepData, SweepPoint], None]


class _PointSimulationArgs(NamedTuple):
    """The arguments of `simulate_point`."""

    point: SweepPoint
    scenario: Scenario
    settings: PointSettings
    execution: Execution


def sweep(
    file: str | os.PathLike[str],
    *,
    overrides: Mapping[str, object] | Overrides | None,
    seed: int | None,
    runs: int | None,
    engine: str,
    cache: bool,
    fail_fast: bool,
    sensitivity: Sensitivity | None,
    execution: Execution | None,
    progress: ProgressCallbacks | None,
    on_point: PointCallback | None = None,
) -> SweepData:
    """Simulate all points of a sweep file. `netsim.sweep` documents the arguments."""
    spec = read_sweep_file(file)
    engine = resolve_engine(engine)
    base = Overrides.coerce(overrides)
    _check_override_paths(spec, base)
    if sensitivity is None:
        design = spec.list_parameter_combinations()
    elif spec.constraints:
        raise EngineError('--sensitivity samples all combinations of values; remove "where"')
    else:
        positions = sample_unit_cube(list(spec.axes), sensitivity, spec.seed)
        design = drop_duplicate_points(get_axis_values_at(spec.axes, row) for row in positions)

    planned = SweepData(
        scenario=" ".join(path.name for path in spec.scenario),
        design=spec.design if sensitivity is None else sensitivity.method,
        varied=tuple(spec.axes),
        variants=spec.variants,
        fail_on="any" if fail_fast else None,
        points=tuple(SweepPoint(point=index, values=values) for index, values in enumerate(design)),
    )
    execution = execution or Execution(jobs=1)
    in_worker = Execution(jobs=1, cache=cache and execution.cache)
    loop = _SweepLoop(planned, progress or ProgressCallbacks(), on_point, fail_fast=fail_fast)
    for point in planned.points:
        try:
            scenario = load(spec.scenario, apply_point(base, spec.expand_variant(point.values)))
        except ScenarioError as error:
            reason = describe_invalid_scenario(error, with_help=True)
            loop.finish(point.model_copy(update={"status": "invalid", "reason": reason}))
            continue
        settings = PointSettings(
            scenario.seed if seed is None else seed,
            runs or spec.runs or (None if sensitivity is None else scenario.runs),
            engine,
            spec.measure,
            until_decided=runs is None and sensitivity is None,
        )
        loop.tasks[point.point] = _PointSimulationArgs(point, scenario, settings, in_worker)

    result = loop.run(execution)
    if not result.is_complete:
        return result
    if sensitivity is None:
        return result.model_copy(update={"answer": find_answer(result)})
    ranking = rank_parameters_by_influence(spec, sensitivity, positions, result)
    return result.model_copy(update={"sensitivity": ranking})


class _SweepLoop:
    """Simulates the points of a sweep in the rounds of a `Schedule`.

    Attributes:
        tasks: The points that have a valid scenario, by their number.
    """

    def __init__(
        self,
        planned: SweepData,
        progress: ProgressCallbacks,
        on_point: PointCallback | None,
        *,
        fail_fast: bool,
    ) -> None:
        self.tasks: dict[int, _PointSimulationArgs] = {}
        self._planned = planned
        self._progress = progress
        self._on_point = on_point
        self._fail_fast = fail_fast
        self._points = list(planned.points)
        self._finished = 0
        self._is_over = False

    def finish(self, point: SweepPoint) -> None:
        """Record the outcome of a point, and report it."""
        self._points[point.point] = point
        self._finished += 1
        if self._fail_fast and point.gate_status == "fail":
            self._is_over = True
        if self._on_point:
            self._on_point(self._planned, point)
        if self._progress.on_progress:
            self._progress.on_progress(self._finished / len(self._points))

    def run(self, execution: Execution) -> SweepData:
        """Simulate the tasks until all are done, one fails with `fail_fast`, or Ctrl-C."""
        with catch_first_ctrl_c() as interrupt, open_executor(execution) as executor:
            if execution.is_automatic and executor.jobs > 1:
                fit_executor_to_largest(executor, [each.scenario for each in self.tasks.values()])

            def stop() -> bool:
                return self._is_over or interrupt.is_set()

            def calculate(task: _PointSimulationArgs) -> float:
                with suppress(WorkerDiedError):  # Its simulation reports that.
                    return executor.call(calculate_utilization, task.scenario, stop=stop) or 0.0
                return 0.0

            def simulate(item: tuple[int, Status | None]) -> None:
                self._receive(_simulate_point_on(executor.call, self._expect(*item), stop))

            schedule = self._build_schedule(partial(executor.map, calculate))
            for expected_by_point in schedule.iter_rounds(self._points):
                executor.map(simulate, expected_by_point.items())
        result = self._planned.model_copy(update={"points": tuple(self._points)})
        has_failed = self._fail_fast and any(each.gate_status == "fail" for each in self._points)
        return result.model_copy(update={"interrupted": not (result.is_complete or has_failed)})

    def _build_schedule(
        self, calculate: Callable[[Iterable[_PointSimulationArgs]], list[float]]
    ) -> Schedule:
        tasks = self.tasks.values()
        may_stop_early = any(task.settings.runs is None for task in tasks)
        difficulties = place_points(self._planned) if may_stop_early else {}
        utilizations = dict.fromkeys(self.tasks, 0.0)
        if difficulties or self._fail_fast:
            utilizations = dict(zip(self.tasks, calculate(tasks), strict=True))
        return Schedule(difficulties, utilizations, fail_fast=self._fail_fast)

    def _expect(self, number: int, expected: Status | None) -> _PointSimulationArgs:
        task = self.tasks[number]
        return task._replace(settings=task.settings._replace(expected=expected))

    def _receive(self, point: SweepPoint) -> None:
        if point.status == "not run":
            self._is_over = True
        else:
            self.finish(point)


def _check_override_paths(spec: SweepSpec, overrides: Overrides) -> None:
    """Raise an error if an override names a scenario key that does not exist.

    Other validation problems are ignored here, because they may affect only some sweep points.
    """
    try:
        load(spec.scenario, overrides)
    except ScenarioError as error:
        if problems := select_override_path_problems(error):
            raise ScenarioError(problems) from None


def _simulate_point_on(
    call: Callable[..., SweepPoint | None], task: _PointSimulationArgs, stop: Callable[[], bool]
) -> SweepPoint:
    """Simulate a point. One whose worker dies repeatedly gets an error status."""
    try:
        return call(simulate_point, *task, stop=stop) or task.point
    except WorkerDiedError:
        failure = {"status": "error", "reason": message("analysis.worker_died")}
        return task.point.model_copy(update=failure)
