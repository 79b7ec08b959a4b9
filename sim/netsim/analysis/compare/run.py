"""Loading and simulation of the two sides of a comparison."""

from __future__ import annotations

import os
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

from netsim.analysis.compare.diff import compare_results
from netsim.analysis.compare.result import ComparisonData
from netsim.analysis.loading import load
from netsim.analysis.run import Execution, ProgressCallbacks, Stopping, run
from netsim.core.errors import EngineError
from netsim.results.io import load_result
from netsim.results.result import ResultData
from netsim.scenario.overrides import Overrides
from netsim.scenario.schema.root import Scenario

ComparisonInput = ResultData | Scenario | str | os.PathLike[str]


def compare(
    a: ComparisonInput,
    b: ComparisonInput,
    *,
    overrides: Mapping[str, object] | Overrides | None,
    seed: int | None,
    runs: int | None,
    engine: str,
    advice: str | None,
    execution: Execution | None,
    progress: ProgressCallbacks | None,
) -> ComparisonData:
    """Compare two results or scenarios. `netsim.compare` documents the arguments."""
    changes = Overrides.coerce(overrides)
    names = _get_input_name(a), " ".join([_get_input_name(b), *changes.describe()])
    first, second = _load_comparison_input(a, Overrides()), _load_comparison_input(b, changes)
    if isinstance(second, ResultData) and changes != Overrides():
        raise EngineError(
            f"--set and --add need a scenario, but {_get_input_name(b)} is a saved result"
        )
    scenarios = [side for side in (first, second) if isinstance(side, Scenario)]
    callbacks = progress or ProgressCallbacks()

    def simulate(scenario: Scenario, other: ResultData | Scenario, position: int) -> ResultData:
        """Simulate one side of the comparison.

        If the other side, `other`, is a result, its seed, run count, engine and advice level are
        the defaults. `position` counts the scenarios simulated before, for the progress report.
        """
        template = other.manifest if isinstance(other, ResultData) else None
        command = template and template.command
        on_progress = callbacks.on_progress
        return run(
            scenario,
            seed=template.seed if template and seed is None else seed,
            runs=(template.command or template).runs if template and runs is None else runs,
            # Small differences need all runs, unless the other side stopped early.
            stopping=Stopping(allow_early_stop=template is not None),
            engine=template.engine
            if template and engine == "auto" and scenario.workloads
            else engine,
            advice=command.advice if command and advice is None else advice,
            failure_matrix=command.failure_matrix if command else True,
            execution=execution,
            progress=replace(
                callbacks,
                on_progress=on_progress
                and (lambda done: on_progress((position + done) / len(scenarios))),
                on_forecast=None,
                on_partial_result=None,
            ),
        )

    if isinstance(first, Scenario):
        first = simulate(first, second, 0)
    if isinstance(second, Scenario):
        second = simulate(second, first, len(scenarios) - 1)
    return compare_results(first, second, names if names[0] != names[1] else None)


def _get_input_name(side: ComparisonInput) -> str:
    return side.name if isinstance(side, (ResultData, Scenario)) else os.fspath(side)


def _load_comparison_input(side: ComparisonInput, overrides: Overrides) -> ResultData | Scenario:
    if isinstance(side, (ResultData, Scenario)):
        return side
    path = Path(side)
    return load_result(path) if path.is_dir() or path.suffix == ".json" else load(path, overrides)
