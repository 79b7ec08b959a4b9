"""`netsim.plan`: search for the maximum load or the minimum number of nodes."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from datetime import date
from html import escape
from typing import TYPE_CHECKING

from netsim.analysis.experiment.runner import Execution
from netsim.analysis.inputs.loading import InputFiles
from netsim.analysis.plan import search as analysis
from netsim.analysis.plan.planner import SearchOptions
from netsim.analysis.plan.result import MONTHS_PER_PERIOD, Growth, PlanData, PlanQuestion
from netsim.analysis.progress import ProgressCallbacks
from netsim.api.json_document import JsonDocument
from netsim.api.tables import flatten_threshold
from netsim.core.errors import EngineError
from netsim.core.output_files import write_text_files
from netsim.report.html.plan_page import render_plan
from netsim.report.messages import render
from netsim.report.text.plan import render_plan_text
from netsim.report.text.purchase import PATCH_FILE
from netsim.results.io import REPORT_FILE
from netsim.scenario.overrides import Overrides

if TYPE_CHECKING:
    import pandas as pd


class Plan(PlanData, JsonDocument):
    """The result of `netsim.plan`. The answer is in `summary`, `purchase` or `forecast`."""

    @property
    def frame(self) -> pd.DataFrame:
        """A row for each load, node count or machine type that the search has considered.

        `threshold` is the one that is closest to its limit or furthest beyond it. The columns that
        start with `threshold_` describe it.
        """
        import pandas as pd

        columns = ("machine", "count", "monthly_cost", "headroom") if self.candidates else ("at",)
        rows = []
        for point in self.candidates or self.points:
            row = {key: getattr(point, key) for key in (*columns, "status", "runs", "bottleneck")}
            row["reason"] = point.reason and render(point.reason)
            worst = flatten_threshold(point.worst_threshold) if point.worst_threshold else {}
            row["threshold"] = worst.pop("threshold", None)
            rows.append(row | {f"threshold_{key}": value for key, value in worst.items()})
        return pd.DataFrame(rows)

    def save(self, directory: str | os.PathLike[str]) -> list[str]:
        """Write `plan.json`, any `plan.patch` and `report.html`, and return their paths."""
        # An empty patch replaces that of an earlier plan.
        has_patch = self.purchase or self.question.min_nodes or self.question.cheapest
        patch = {PATCH_FILE: (self.purchase or self).patch} if has_patch else {}
        files = {"plan.json": self.to_json(), **patch, REPORT_FILE: render_plan(self)}
        return write_text_files(directory, files)

    def _repr_html_(self) -> str:
        return f"<pre>{escape(render_plan_text(self))}</pre>"


def plan(
    file: InputFiles,
    *,
    max_load: str | None = None,
    min_nodes: str | None = None,
    cheapest: str | None = None,
    catalog: str | os.PathLike[str] | None = None,
    margin: float | None = None,
    n_plus: int = 0,
    zone_down: bool = False,
    spine_down: bool = False,
    zero_downtime: bool = False,
    accept: Sequence[str] = (),
    thresholds: Sequence[str] = (),
    growth: tuple[float, str] | None = None,
    months: int | None = None,
    start: date | None = None,
    overrides: Mapping[str, object] | Overrides | None = None,
    search: SearchOptions | None = None,
    execution: Execution | None = None,
    progress: ProgressCallbacks | None = None,
) -> Plan:
    """Find what a load needs, the fewest nodes or the cheapest machines, or check redundancy.

    With `Overrides(load=3)` and no other question, the answer is in `purchase`: what to change and
    what to buy for three times the load, with the goals below.

    Args:
        file: One or several paths, as for `netsim.load`.
        max_load: The workload whose maximum request rate or user count is searched for.
        min_nodes: The node group whose minimum size is searched for.
        cheapest: The node group whose cheapest machine type and count are searched for. The answer
            is in `machine`, `count`, `monthly_cost`, `currency` and `candidates`. If no machine
            passes without more replicas, workers or higher limits, those are in `changes`. With
            "*", all groups can change, and the answer is in `purchase`.
        catalog: With `cheapest`, a provider such as "hetzner" or the path of a catalog file. The
            default is the provider of the group's machine, or else all types in its currency.
        margin: With `cheapest`, the further load and memory to allow for. The default is 0.2.
        n_plus: The number of nodes that may be down. Without a search, the scenario is checked as
            it is.
        zone_down: Whether the thresholds must also hold with any one zone down.
        spine_down: Whether the thresholds must also hold with one spine switch down.
        zero_downtime: Whether rolling updates must fail no request.
        accept: With `n_plus` or `zero_downtime`, services whose outage is a known risk. Their
            updates, and crashes that leave them no node to run on, are ignored.
        thresholds: The conditions to meet, such as "p99 < 50ms". They default to the scenario's
            thresholds. The default checks of `netsim.run` apply too.
        growth: A growth rate of all workloads and its period, such as `(0.08, "month")`. The answer
            is in `forecast`. `min_nodes` and `cheapest` instead size for the last month's load.
        months: With `growth`, the length of the plan. The default is a year, and a forecast
            reaches at least its first limit.
        start: With `growth`, the date on which the load is that of the file. The default is today.
        overrides: Values to change in the file, as for `netsim.load`.
        search: The precision, seed and engine of the search.
        execution: The number of threads, or a Dask cluster. By default, all cores are used. This
            does not affect the results.
        progress: Only `on_compile` is called. See `SearchOptions.on_point` for the search.

    Returns:
        The plan. After Ctrl-C or its time limit, it is inconclusive and holds what is known.

    Raises:
        ScenarioError: The scenario is invalid.
        EngineError: The question or a threshold is invalid.

    Example:
        >>> import netsim
        >>> answer = netsim.plan("scenarios/quickstart.yaml", min_nodes="worker")  # doctest: +SKIP
        >>> answer.status, answer.summary.unit  # doctest: +SKIP
        ('found', 'nodes')
    """
    if margin is None:
        margin = 0.0 if cheapest is None else analysis.DEFAULT_MARGIN
    question = PlanQuestion(
        max_load=max_load,
        min_nodes=min_nodes,
        n_plus=n_plus,
        zone_down=zone_down,
        spine_down=spine_down,
        cheapest=cheapest,
        margin=margin,
        growth=growth and _convert_to_monthly(*growth),
        months=months,
        start=start,
        zero_downtime=zero_downtime,
        accept=(accept,) if isinstance(accept, str) else tuple(accept),
    )
    return Plan.wrap(
        analysis.plan(
            file,
            question,
            catalog=catalog,
            thresholds=thresholds,
            overrides=overrides,
            search=search or SearchOptions(),
            execution=execution or Execution(),
            progress=progress or ProgressCallbacks(),
        )
    )


def _convert_to_monthly(rate: float, period: str) -> Growth:
    if period not in MONTHS_PER_PERIOD:
        raise EngineError(f"the period of --growth must be one of {', '.join(MONTHS_PER_PERIOD)}")
    if not 0 < rate <= 2 ** MONTHS_PER_PERIOD[period] - 1:
        raise EngineError("--growth must be above 0% and at most 100% a month")
    return Growth(per_month=(1 + rate) ** (1 / MONTHS_PER_PERIOD[period]) - 1)
