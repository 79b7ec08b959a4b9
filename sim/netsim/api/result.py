"""`netsim.Result`."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Any, Self

from netsim.api.tables import build_table
from netsim.report.save import result_to_dict, result_to_json, save_result
from netsim.results.result import ResultData

if TYPE_CHECKING:
    import pandas as pd
    import plotly.graph_objects as go


class Result(ResultData):
    """The result of simulating a scenario.

    The sections of `result.json` are typed attributes, such as `summary` and `thresholds`. The
    sections `workloads`, `nodes` and `resources` are called `workload_metrics`, `node_metrics` and
    `resource_metrics`, because the short names return pandas DataFrames. `table` returns the other
    sections as DataFrames.

    Example:
        >>> import netsim
        >>> result = netsim.run("scenarios/quickstart.yaml", runs=2, effort="verdict")
        >>> p99 = result.workload_metrics["users"].latency_s["p99"]
        >>> p99.low <= p99.value <= p99.high
        True
        >>> float(result.workloads.loc["users", "error_rate"])
        0.0
    """

    @classmethod
    def wrap(cls, result: ResultData) -> Self:
        """Convert a `ResultData` to a `Result`, which adds methods such as `save` and `figure`."""
        wrapped = cls.model_construct(**dict(result))
        return wrapped.with_tables(result.all_resources, result.series, result.source)

    def to_dict(self) -> dict[str, Any]:
        """Return the content of `result.json` as plain data, including the text of messages."""
        return result_to_dict(self)

    def to_json(self) -> str:
        """Return the text of `result.json`."""
        return result_to_json(self)

    def save(self, directory: str | os.PathLike[str]) -> list[str]:
        """Write `result.json`, the CSV tables, `junit.xml` and the report.

        Args:
            directory: The output directory, which is created if needed.

        Returns:
            The paths of the files. The last one is `report.html`.

        Raises:
            OSError: A file cannot be written. No file is replaced then.
        """
        return save_result(self, directory)

    def table(self, name: str) -> pd.DataFrame:
        """Return a section of the result as a pandas DataFrame with one observation per row.

        Args:
            name: "routes" (a row for each route of each workload), "latency_breakdown" (for each
                workload, percentile and stage), "services", "calls", "queues", "limits",
                "thresholds", "failure_matrix" or "load_curve" (the main workload at each simulated
                load). The tables of `network` are "links", "link_traffic", "tunnels", "nat",
                "ipvs", "hosts", "backends", "zone_traffic" and "utilization_over_time".

        Returns:
            The table, which is empty if the result has no data for it. A metric with a confidence
            interval has the columns `NAME`, `NAME_low` and `NAME_high`.

        Raises:
            ValueError: There is no table with that name.
        """
        return build_table(self, name)

    def figure(self, name: str) -> go.Figure:
        """Return one of the report's charts as a Plotly figure.

        Args:
            name: "curve" (latency by load), "check" (what sets the max load), "throughput",
                "errors" or "latency" (over time), "failover" (phases), "attribution" (latency by
                component), "network" (latency by network layer), "utilization" (over time),
                "zones" (traffic between racks), "distribution", "resources", "limits" or "heatmap".

        Returns:
            The figure. It has no traces if the result has no data for it.

        Raises:
            ValueError: There is no chart with that name.
        """
        from netsim.report.html.run_charts import build_figure

        return build_figure(self, name)

    def _repr_html_(self) -> str:
        """Render the result in a Jupyter notebook."""
        from netsim.report.html.notebook import render_notebook

        return render_notebook(self)
