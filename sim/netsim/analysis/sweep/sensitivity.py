"""Global sensitivity analysis with SALib: which varied paths have the most effect on a metric.

Morris screening changes one path at a time along random trajectories. It needs few points and
gives a ranking (Morris, Technometrics 33, 1991; mu* from Campolongo et al., Environmental Modelling
& Software 22, 2007). Sobol indices need many points and attribute the metric's variance to the
paths (Sobol, Mathematics and Computers in Simulation 55, 2001; estimators from Saltelli et al.,
Computer Physics Communications 181, 2010). Their confidence intervals come from bootstrapping.

SALib divides each of Morris's changes by the planned step, but a list or an integer rounds that
step. The elementary effects are therefore computed here, from the steps that were taken.
"""

from __future__ import annotations

import warnings
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np

from netsim.analysis.sweep.axes import SweepAxis, get_axis_values_at
from netsim.analysis.sweep.result import ParameterEffect, SensitivityRanking, SweepData
from netsim.analysis.sweep.spec import SweepSpec
from netsim.analysis.sweep.summaries import P99_METRIC_SUFFIX
from netsim.core.arrays import Float64Array
from netsim.core.errors import EngineError
from netsim.core.extras import require_extra
from netsim.scenario.problems import suggest_valid_names

DEFAULT_SAMPLE_COUNT_BY_METHOD = {"morris": 10, "sobol": 64}
MORRIS_GRID_LEVELS = 4
BOOTSTRAP_RESAMPLES = 1000


@dataclass(frozen=True)
class Sensitivity:
    """A request for a sensitivity analysis, which replaces the design of a sweep.

    Attributes:
        method: "morris" (quick screening) or "sobol" (variance decomposition).
        metric: Path of the metric to analyze. Defaults to the p99 latency of the first workload.
        samples: Number of Morris trajectories (default 10) or Sobol base samples (default 64,
            must be a power of two).
    """

    method: str
    metric: str | None = None
    samples: int | None = None


def sample_unit_cube(paths: Sequence[str], request: Sensitivity, seed: int) -> Float64Array:
    """Generate Morris or Sobol samples from 0 to 1, with a column for each varied scenario key.

    Raises:
        EngineError: The method or the number of samples is invalid.
        MissingExtraError: SALib is not installed.
    """
    if request.method not in DEFAULT_SAMPLE_COUNT_BY_METHOD:
        raise EngineError(f'unknown sensitivity method "{request.method}": use morris or sobol')
    samples = _get_sample_count(request)
    if samples < 2 or (request.method == "sobol" and samples.bit_count() != 1):
        valid = "a power of two, such as 64" if request.method == "sobol" else "at least 2"
        raise EngineError(f"invalid --samples {samples}: {request.method} needs {valid}")
    require_extra("sensitivity", "--sensitivity")
    from SALib.sample import morris, sobol

    problem = _build_salib_problem(paths)
    if request.method == "morris":
        return np.asarray(morris.sample(problem, samples, num_levels=MORRIS_GRID_LEVELS, seed=seed))
    return np.asarray(sobol.sample(problem, samples, calc_second_order=False, seed=seed))


def estimate_parameter_effects(
    axes: Mapping[str, SweepAxis],
    method: str,
    positions: Float64Array,
    values: Float64Array,
    seed: int,
) -> tuple[ParameterEffect, ...]:
    """Estimate how strongly each varied scenario key influences a metric, largest effect first.

    Args:
        axes: The axis of each varied path.
        method: "morris" or "sobol".
        positions: The points from `sample_unit_cube`.
        values: The metric at each of these points.
        seed: Random seed for bootstrapping.
    """
    if method == "morris":
        effects = [_screen_path(axes, path, positions, values) for path in axes]
    else:
        effects = _decompose_variance(list(axes), values, seed)
    return tuple(sorted(effects, key=lambda effect: -effect.effect))


def _screen_path(
    axes: Mapping[str, SweepAxis], path: str, positions: Float64Array, values: Float64Array
) -> ParameterEffect:
    """Return the statistics of a path's elementary effects, one from each trajectory."""
    column = positions[:, list(axes).index(path)]
    by_trajectory = (-1, len(axes) + 1)
    snapped = np.array([axes[path].snap_position(float(each)) for each in column])
    steps = np.diff(snapped.reshape(by_trajectory))
    changes = np.diff(values.reshape(by_trajectory))
    effects = changes[steps != 0] / steps[steps != 0]
    if len(effects) < 2:  # The path has only one value, or its steps were rounded away.
        effect = float(np.abs(effects).sum())
        return ParameterEffect(path=path, effect=effect, effect_standard_error=effect, sigma=0)
    return ParameterEffect(
        path=path,
        effect=float(np.abs(effects).mean()),
        effect_standard_error=float(np.abs(effects).std(ddof=1) / np.sqrt(len(effects))),
        sigma=float(effects.std(ddof=1)),
    )


def _decompose_variance(
    paths: Sequence[str], values: Float64Array, seed: int
) -> list[ParameterEffect]:
    from SALib.analyze import sobol

    if np.ptp(values) == 0:
        indices = dict.fromkeys(("ST", "ST_conf", "S1", "S1_conf"), np.zeros(len(paths)))
    else:
        # SALib warns about resamples without variance and about its own use of pandas.
        with warnings.catch_warnings(action="ignore"):
            indices = sobol.analyze(
                _build_salib_problem(paths),
                values,
                calc_second_order=False,
                num_resamples=BOOTSTRAP_RESAMPLES,
                seed=seed + 1,  # SALib takes 0 for "no seed".
            )
    return [
        ParameterEffect(
            path=path,
            effect=float(indices["ST"][i]),
            effect_half_width=float(indices["ST_conf"][i]),
            first_order=float(indices["S1"][i]),
            first_order_half_width=float(indices["S1_conf"][i]),
        )
        for i, path in enumerate(paths)
    ]


def rank_parameters_by_influence(
    spec: SweepSpec, request: Sensitivity, positions: Float64Array, sweep: SweepData
) -> SensitivityRanking:
    """Rank the scenario keys that a completed sweep varied by their influence on a metric.

    Raises:
        EngineError: The metric does not exist, or some point has no value for it.
    """
    ends = {f"{name}.{end}" for name in sweep.metric_names for end in ("low", "high")}
    names = [name for name in sweep.metric_names if name not in ends]
    metric = request.metric or next(
        (name for name in names if name.endswith(P99_METRIC_SUFFIX)), None
    )
    if metric is None or metric not in sweep.metric_names:
        problem = f'unknown metric "{metric}"' if metric else "the results have no p99 latency"
        hint = (
            suggest_valid_names(metric, names, "metrics")
            or "pass a column of points.csv as --metric"
        )
        raise EngineError(f"{problem}; {hint}")
    value_by_point = {tuple(p.values.values()): p.get_number(metric) for p in sweep.points}
    if missing := [point for point in sweep.points if point.get_number(metric) is None]:
        example = ", ".join(f"{path}={value}" for path, value in missing[0].values.items())
        raise EngineError(
            f"{len(missing)} of {len(sweep.points)} points have no value for {metric}, such as "
            f"{example} (status: {missing[0].status}); narrow the ranges, or run the sweep "
            "without --sensitivity to see why"
        )
    values = np.array(
        [value_by_point[tuple(get_axis_values_at(spec.axes, row).values())] for row in positions],
        np.float64,
    )
    return SensitivityRanking(
        method=request.method,
        metric=metric,
        samples=_get_sample_count(request),
        fields=estimate_parameter_effects(spec.axes, request.method, positions, values, spec.seed),
    )


def _get_sample_count(request: Sensitivity) -> int:
    return (
        DEFAULT_SAMPLE_COUNT_BY_METHOD[request.method]
        if request.samples is None
        else request.samples
    )


def _build_salib_problem(paths: Sequence[str]) -> dict[str, Any]:
    return {"num_vars": len(paths), "names": list(paths), "bounds": [[0.0, 1.0]] * len(paths)}
