"""The sweep loop: each point is one call of the executor."""

from __future__ import annotations

import os
import pickle
import zlib
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from typing import Any, NamedTuple

from netsim.analysis.experiment.models import describe_invalid_scenario
from netsim.analysis.experiment.runner import Execution, open_executor
from netsim.analysis.inputs.loading import load
from netsim.analysis.progress import ProgressCallbacks
from netsim.analysis.sweep.answer import find_answer
from netsim.analysis.sweep.axes import drop_duplicate_points, get_axis_values_at
from netsim.analysis.sweep.result import SweepData, SweepPoint, expand_variant
from netsim.analysis.sweep.schedule import Schedule, calculate_utilization, place_points
from netsim.analysis.sweep.sensitivity import (
    Sensitivity,
    rank_parameters_by_influence,
    sample_unit_cube,
)
from netsim.analysis.sweep.spec import (
    PointSettings,
    SweepSpec,
    apply_point,
    read_sweep_file,
    read_sweep_mapping,
)
from netsim.analysis.sweep.worker import reject_failed_point, simulate_point
from netsim.core.errors import CrashError, EngineError, WorkerDiedError
from netsim.core.garbage import collect_garbage_if_grown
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


def sweep(
    file: str | os.PathLike[str] | Mapping[str, object],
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
    spec = read_sweep_mapping(file) if isinstance(file, Mapping) else read_sweep_file(file)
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
    loop = _SweepLoop(planned, progress or ProgressCallbacks(), on_point)
    for point in planned.points:
        values = expand_variant(spec.variants, point.values)
        try:
            scenario = load(spec.scenario, apply_point(base, values))
        except ScenarioError as error:
            loop.finish(point.reject("invalid", describe_invalid_scenario(error, with_help=True)))
            continue
        settings = PointSettings(
            scenario.seed if seed is None else seed,
            runs or spec.runs or (None if sensitivity is None else scenario.runs),
            engine,
            spec.measure,
            until_decided=runs is None and sensitivity is None,
        )
        loop.tasks[point.point] = _Task.store(scenario, settings)

    result = loop.run(execution, Execution(jobs=1, cache=cache and execution.cache))
    if not result.is_complete:
        return result
    if sensitivity is None:
        return result.model_copy(update={"answer": find_answer(result)})
    ranking = rank_parameters_by_influence(spec, sensitivity, positions, result)
    return result.model_copy(update={"sensitivity": ranking})


class _Task(NamedTuple):
    """A waiting point. It is packed, as a large scenario takes megabytes, and more once used."""

    packed: bytes
    settings: PointSettings

    @classmethod
    def store(cls, scenario: Scenario, settings: PointSettings) -> _Task:
        """Return the task of a scenario, without a reference to it."""
        return cls(zlib.compress(pickle.dumps(scenario), 1), settings)

    def load(self) -> Scenario:
        """Return a new copy of the scenario."""
        scenario: Scenario = pickle.loads(zlib.decompress(self.packed))  # noqa: S301
        return scenario


class _SweepLoop:
    """Simulates the points of a sweep in the rounds of a `Schedule`.

    Attributes:
        tasks: The scenario and the settings of each valid point, by its number.
    """

    def __init__(
        self, planned: SweepData, progress: ProgressCallbacks, on_point: PointCallback | None
    ) -> None:
        self.tasks: dict[int, _Task] = {}
        self._planned = planned
        self._progress = progress
        self._on_point = on_point
        self._fail_fast = planned.fail_on is not None
        self._points = list(planned.points)
        self._finished = 0
        self._is_over = False

    def finish(self, point: SweepPoint) -> None:
        """Record the outcome of a point, and report it. One that was not run ends the sweep."""
        if point.status == "not run":
            self._is_over = True
            return
        self._points[point.point] = point
        self._finished += 1
        if self._fail_fast and point.gate_status == "fail":
            self._is_over = True
        if self._on_point:
            self._on_point(self._planned, point)
        if self._progress.on_progress:
            self._progress.on_progress(self._finished / len(self._points))

    def run(self, execution: Execution, in_worker: Execution) -> SweepData:
        """Simulate the tasks until all are done, one fails with `fail_fast`, or Ctrl-C."""
        with catch_first_ctrl_c() as interrupt, open_executor(execution) as executor:
            if execution.is_automatic and executor.jobs > 1:
                fit_executor_to_largest(executor, [task.load for task in self.tasks.values()])
            call: Callable[..., Any] = partial(
                executor.call, stop=lambda: self._is_over or interrupt.is_set()
            )

            def calculate(task: _Task) -> float:
                collect_garbage_if_grown()
                with suppress(WorkerDiedError, CrashError):  # Its simulation reports that.
                    return call(calculate_utilization, task.load()) or 0.0
                return 0.0

            def simulate(item: tuple[int, Status | None]) -> None:
                number, expected = item
                point = self._planned.points[number]
                task = self.tasks[number]
                scenario = task.load()
                settings = task.settings._replace(expected=expected)
                try:
                    point = call(simulate_point, point, scenario, settings, in_worker) or point
                except WorkerDiedError:
                    point = point.reject("error", message("analysis.worker_died"))
                except CrashError as error:
                    point = reject_failed_point(point, error)
                self.finish(point)

            schedule = self._build_schedule(partial(executor.map, calculate))
            for expected_by_point in schedule.iter_rounds(self._points):
                executor.map(simulate, expected_by_point.items())
        result = self._planned.model_copy(update={"points": tuple(self._points)})
        has_failed = self._fail_fast and any(each.gate_status == "fail" for each in self._points)
        return result.model_copy(update={"interrupted": not (result.is_complete or has_failed)})

    def _build_schedule(self, calculate: Callable[[list[_Task]], list[float]]) -> Schedule:
        tasks = list(self.tasks.values())
        may_stop_early = any(settings.runs is None for _, settings in tasks)
        difficulties = place_points(self._planned) if may_stop_early else {}
        utilizations = dict.fromkeys(self.tasks, 0.0)
        if difficulties or self._fail_fast:
            utilizations = dict(zip(self.tasks, calculate(tasks), strict=True))
        return Schedule(difficulties, utilizations, fail_fast=self._fail_fast)


def _check_override_paths(spec: SweepSpec, overrides: Overrides) -> None:
    """Raise an error if an override names a scenario key that does not exist.

    Other validation problems are ignored here, because they may affect only some sweep points.
    """
    try:
        load(spec.scenario, overrides)
    except ScenarioError as error:
        if problems := select_override_path_problems(error):
            raise ScenarioError(problems) from None
