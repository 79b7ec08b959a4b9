"""``netsim.compare``: results, scenarios, or one of each, brought to two results and compared."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING

from netsim.analysis.compare.diff import Comparison, compare_results
from netsim.analysis.loading import load
from netsim.analysis.run import Execution, ProgressCallbacks, run
from netsim.core.errors import ResultError
from netsim.results.io import load_result
from netsim.results.result import Result
from netsim.scenario.overrides import Overrides
from netsim.scenario.schema.root import Scenario
from netsim.simulation.runner.run import ProgressCallback

if TYPE_CHECKING:
    Side = Result | Scenario | str | os.PathLike[str]


def compare(
    a: Side,
    b: Side,
    seed: int | None = None,
    replications: int | None = None,
    engine: str | None = None,
    jobs: int = 1,
    overrides: Mapping[str, object] | Overrides | None = None,
    on_progress: ProgressCallback | None = None,
    on_compile: Callable[[float, float], None] | None = None,
) -> Comparison:
    """How ``b`` differs from ``a``: each a result, a scenario, or the file or folder that holds one.

    Scenarios are run with common random numbers: a scenario beside a stored result with that result's seed,
    replications and engine, two scenarios with those of ``a``. ``seed``, ``replications`` and ``engine`` replace
    them; ``overrides`` (path -> value) change the scenario ``b``. Raises `ScenarioError`, `EngineError`,
    `ResultError`.
    """
    asked = Overrides.of(overrides)
    names = (_name(a), " ".join([_name(b), *asked.words()]))
    first, second = _read(a, Overrides()), _read(b, asked)
    if isinstance(second, Result) and asked != Overrides():
        raise ResultError(f"expected a scenario to change, got {names[1]}, whose B is a result")
    count = sum(isinstance(side, Scenario) for side in (first, second))
    begun = 0

    def result(side: Result | Scenario, other: Result | Scenario) -> Result:
        """What is not told is as in the other."""
        nonlocal begun
        if isinstance(side, Result):
            return side
        before, like = begun, _manifest(other)
        begun += 1
        return run(
            side,
            seed=seed if seed is not None else like[0],
            runs=replications if replications is not None else like[1],
            engine=engine or like[2],
            advice="none",
            progress=ProgressCallbacks(
                on_progress=None
                if on_progress is None
                else lambda done: on_progress((before + done) / count),
                on_compile=on_compile,
            ),
            execution=Execution(jobs=jobs),
        )

    first = result(first, second)
    second = result(second, first)
    return compare_results(first, second, names if names[0] != names[1] else None)


def _manifest(side: Result | Scenario) -> tuple[int | None, int | None, str]:
    """Seed, replications and engine of a result; a scenario brings its own."""
    if isinstance(side, Scenario):
        return None, None, "fast"
    manifest = side.data["manifest"]
    return manifest["seed"], manifest["replications"], manifest["engine"]


def _name(side: Side) -> str:
    return os.fspath(side) if isinstance(side, (str, os.PathLike)) else side.name


def _read(side: Side, overrides: Overrides) -> Result | Scenario:
    if isinstance(side, (Result, Scenario)):
        return side
    path = Path(side)
    return load_result(path) if path.is_dir() or path.suffix == ".json" else load(path, overrides)
