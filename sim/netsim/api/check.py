"""`netsim.check`: validate a scenario without simulating it."""

from __future__ import annotations

from collections.abc import Mapping
from html import escape
from typing import TYPE_CHECKING

from netsim.analysis import check as analysis
from netsim.analysis.inputs.loading import InputFiles
from netsim.api.json_document import JsonDocument
from netsim.report.messages import render
from netsim.report.text.check import render_check
from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario

if TYPE_CHECKING:
    import pandas as pd


class CheckReport(analysis.CheckData, JsonDocument):
    """The result of `netsim.check`: the problems, size and limits of a scenario."""

    @property
    def frame(self) -> pd.DataFrame:
        """A table of the capacity checks, such as subnet size or conntrack entries, worst first."""
        import pandas as pd

        return pd.DataFrame(
            dict(limit) | {"detail": render(limit.detail), "fix": limit.fix and render(limit.fix)}
            for limit in self.limits
        )

    def _repr_html_(self) -> str:
        text = str(ScenarioError(self.problems)) or render_check(self, "scenario", verbose=True)
        return f"<pre>{escape(text)}</pre>"


def check(
    scenario: Scenario | InputFiles,
    overrides: Mapping[str, object] | Overrides | None = None,
) -> CheckReport:
    """Validate a scenario and check its limits, without simulating it.

    Args:
        scenario: A `Scenario`, or one or several paths as for `netsim.load`.
        overrides: Values to change in the file, as for `netsim.load`.

    Returns:
        The report. An invalid scenario does not raise an exception: `CheckReport.valid` is false
        and `CheckReport.problems` lists the errors. `CheckReport.exceeded` is complete only if
        `CheckReport.missing_parts` is empty.

    Example:
        >>> import netsim
        >>> report = netsim.check("scenarios/quickstart.yaml")
        >>> report.valid, report.exceeded
        (True, [])
    """
    return CheckReport.wrap(analysis.check(scenario, overrides))
