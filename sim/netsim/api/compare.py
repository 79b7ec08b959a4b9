"""`netsim.compare`: compare two scenarios or results."""

from __future__ import annotations

import os
from collections.abc import Mapping
from html import escape
from typing import TYPE_CHECKING

from netsim.analysis.compare import run as analysis
from netsim.analysis.compare.result import ComparisonData
from netsim.analysis.compare.run import ComparisonInput
from netsim.analysis.compare.run_options import RunOptions
from netsim.analysis.experiment.runner import Execution
from netsim.analysis.progress import ProgressCallbacks
from netsim.api.json_document import JsonDocument
from netsim.core.output_files import write_text_files
from netsim.report.html.compare_page import render_comparison
from netsim.report.text.compare import render_comparison_text
from netsim.results.io import REPORT_FILE
from netsim.results.result import ResultData, flatten_metrics
from netsim.scenario.overrides import Overrides

if TYPE_CHECKING:
    import pandas as pd


class Comparison(ComparisonData, JsonDocument):
    """The result of `netsim.compare`. `regression` and `inconclusive` give its verdict."""

    @property
    def frame(self) -> pd.DataFrame:
        """A table of all changes with their confidence intervals, indexed by metric."""
        import pandas as pd

        rows = list(map(flatten_metrics, self.to_dict()["differences"]))
        return pd.DataFrame(rows, columns=None if rows else ["metric"]).set_index("metric")

    def save(self, directory: str | os.PathLike[str]) -> list[str]:
        """Write `comparison.json` and `report.html` to a directory, and return their paths."""
        texts = {"comparison.json": self.to_json(), REPORT_FILE: render_comparison(self)}
        return write_text_files(directory, texts)

    def _repr_html_(self) -> str:
        return f"<pre>{escape(render_comparison_text(self))}</pre>"


def compare(
    a: ComparisonInput,
    b: ComparisonInput,
    *,
    overrides: Mapping[str, object] | Overrides | None = None,
    shared_overrides: Overrides | None = None,
    like: ResultData | str | os.PathLike[str] | None = None,
    seed: int | None = None,
    runs: int | None = None,
    engine: str = "auto",
    effort: str | None = None,
    execution: Execution | None = None,
    progress: ProgressCallbacks | None = None,
) -> Comparison:
    """Test every metric for a significant change from `a` to `b`.

    Scenarios are simulated with common random numbers. By default, a scenario that is compared
    with a result uses that result's seed, run count, engine and effort, and two scenarios
    use those of `a`. Two scenarios get the same rows of the failure matrix, and further runs while
    a large change is undecided. A saved result gets none.

    Args:
        a: The baseline: a `Result`, a `Scenario`, or the path of a scenario file, a stack file, a
            `result.json` or its directory.
        b: The changed version, in any of these forms.
        overrides: Values to change in the file `b`, as for `netsim.load`.
        shared_overrides: Changes to both files, such as the load and the nodes.
        like: A result, or its path. Both files get the options of the run that gave it: its
            overrides, thresholds, seed and effort.
        seed: The random seed for the sides that are simulated.
        runs: The exact number of runs for the sides that are simulated.
        engine: As for `netsim.run`.
        effort: As for `netsim.run`. With "verdict", the maximum load and the failure matrix are
            not compared.
        execution: As for `netsim.run`.
        progress: As for `netsim.run`.

    Returns:
        The comparison.

    Raises:
        ScenarioError: A scenario is invalid.
        ResultError: A result cannot be read.
        EngineError: An option is invalid.

    Example:
        >>> import netsim
        >>> file = "scenarios/quickstart.yaml"
        >>> netsim.compare(file, file, runs=2).regressions
        []
    """
    settings = RunOptions(seed, runs, engine, effort, execution, progress)
    return Comparison.wrap(
        analysis.compare(
            a, b, settings, overrides=overrides, shared_overrides=shared_overrides, like=like
        )
    )
