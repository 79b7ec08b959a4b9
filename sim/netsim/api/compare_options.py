"""`netsim.compare_options`: what some network options would cost or gain."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from html import escape

from netsim.analysis.compare import option_run
from netsim.analysis.compare.option_result import OptionComparisonData
from netsim.analysis.compare.run_options import RunOptions
from netsim.analysis.experiment.runner import Execution
from netsim.analysis.inputs.loading import InputFiles
from netsim.analysis.progress import ProgressCallbacks
from netsim.api.json_document import JsonDocument
from netsim.core.output_files import write_text_files
from netsim.report.html.documents import render_options
from netsim.report.text import compare_options as wording
from netsim.results.io import REPORT_FILE
from netsim.scenario.overrides import Overrides


class OptionComparison(OptionComparisonData, JsonDocument):
    """The result of `netsim.compare_options`. `options` has the changes."""

    def save(self, directory: str | os.PathLike[str]) -> list[str]:
        """Write `comparison.json` and `report.html` to a directory, and return their paths."""
        page = render_options(self)
        return write_text_files(directory, {"comparison.json": self.to_json(), REPORT_FILE: page})

    def _repr_html_(self) -> str:
        return f"<pre>{escape(wording.render_options_text(self))}</pre>"


def compare_options(
    path: InputFiles,
    options: Sequence[str],
    *,
    overrides: Mapping[str, object] | Overrides | None = None,
    seed: int | None = None,
    runs: int | None = None,
    engine: str = "auto",
    effort: str | None = None,
    execution: Execution | None = None,
    progress: ProgressCallbacks | None = None,
) -> OptionComparison:
    """Simulate a scenario with each of some options, on the same random numbers.

    Args:
        path: A scenario file or stack files, as for `netsim.load`.
        options: The options, as for `netsim compare --try`, such as "encrypted" or "mtu=9000".
        overrides: Changes that apply with and without the options, as for `netsim.load`.
        seed: The random seed.
        runs: The number of runs of each variant. By default, the scenario's, but at least four.
        engine: As for `netsim.run`.
        effort: As for `netsim.run`. "verdict" leaves out the max load and the crash of a node.
        execution: As for `netsim.run`.
        progress: As for `netsim.run`.

    Returns:
        What each option changes, or why it cannot apply.

    Raises:
        ScenarioError: The scenario is invalid.
        EngineError: An option does not exist, or the scenario has no load.

    Example:
        >>> import netsim
        >>> file = "scenarios/quickstart.yaml"
        >>> comparison = netsim.compare_options(file, ["encrypted"], effort="verdict")
        >>> comparison.options[0].network_cpu_change_s.low > 0
        True
    """
    settings = RunOptions(seed, runs, engine, effort, execution, progress)
    data = option_run.compare_options(path, options, settings, Overrides.coerce(overrides))
    return OptionComparison.wrap(data)
