"""`netsim.sweep`: simulate a scenario with many combinations of values."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

from netsim.analysis.experiment.runner import Execution
from netsim.analysis.progress import ProgressCallbacks
from netsim.analysis.sweep import run as analysis
from netsim.analysis.sweep.result import SweepData
from netsim.analysis.sweep.roles import list_numbers
from netsim.analysis.sweep.sensitivity import Sensitivity
from netsim.api.json_document import JsonDocument
from netsim.core.extras import require_extra
from netsim.core.output_files import write_files, write_text_files
from netsim.report.ci.junit import render_sweep_junit
from netsim.report.html.sweep_page import render_sweep
from netsim.report.save import JUNIT_FILE
from netsim.report.text.sweep import explain_point
from netsim.report.text.sweep_answer import describe_answer
from netsim.results.io import (
    REPORT_FILE,
    format_csv,
)
from netsim.scenario.overrides import Overrides

if TYPE_CHECKING:
    import pandas as pd

SWEEP_FILE = "sweep.json"


class Sweep(SweepData, JsonDocument):
    """The result of `netsim.sweep`. `frame` has one row for each point."""

    @property
    def frame(self) -> pd.DataFrame:
        """A row for each point, with its varied values and the metrics of `points.csv`.

        `status` is "pass", "fail" or "inconclusive", or says why the point has no results. `best`
        is true for the points of `answer.best`. Varied quantities are numbers in base units, such
        as seconds or req/s. A confidence interval has the columns `NAME_low` and `NAME_high`.
        """
        import pandas as pd

        columns, rows = self._build_table()
        table = pd.DataFrame(rows, columns=columns)
        table["status"] = [
            point.gate_status if point.status == "ok" else point.status for point in self.points
        ]
        for path in self.varied:
            numbers = list_numbers(self, path)
            if any(number is not None for number in numbers):
                table[path] = pd.Series(numbers)
        table.insert(2, "best", table["point"].isin(self.answer.best))
        return table.rename(columns=lambda name: re.sub(r"\.(low|high)$", r"_\1", name))

    def to_dict(self) -> dict[str, Any]:
        """Return the content of `sweep.json`, in which the answer includes its English text."""
        document = super().to_dict()
        document["answer"]["text"] = describe_answer(self)
        return document

    def to_csv(self) -> str:
        """Return the text of `points.csv`, which does not depend on the number of workers."""
        return format_csv(*self._build_table())

    def save(self, directory: str | os.PathLike[str], *, parquet: bool = False) -> list[str]:
        """Write `points.csv`, `sweep.json`, `junit.xml` and `report.html` to a directory.

        Args:
            directory: It is created if needed.
            parquet: Whether to write `points.parquet` too.

        Returns:
            The paths of the files, with the report last.

        Raises:
            OSError: A file cannot be written.
            MissingExtraError: `parquet` is true, but pyarrow is not installed.
        """
        texts = {
            "points.csv": self.to_csv(),
            SWEEP_FILE: self.to_json(),
            JUNIT_FILE: render_sweep_junit(self),
        }
        paths = write_text_files(directory, texts | {REPORT_FILE: render_sweep(self)})
        if parquet:
            require_extra("parquet", "Parquet output")
            paths.insert(0, str(Path(directory) / "points.parquet"))
            write_files({paths[0]: self.frame.to_parquet()})
        return paths

    def _build_table(self) -> tuple[list[str], list[list[Any]]]:
        metrics = self.metric_names
        rows = [
            [
                point.point,
                point.status,
                explain_point(point),
                point.result or "",
                *point.values.values(),
                *map(point.metrics.get, metrics),
            ]
            for point in self.points
        ]
        return ["point", "status", "reason", "thresholds", *self.varied, *metrics], rows

    def _repr_html_(self) -> str:
        return self.frame.to_html(index=False, max_rows=60, max_cols=20)


def sweep(
    file: str | os.PathLike[str] | Mapping[str, Any],
    *,
    overrides: Mapping[str, object] | Overrides | None = None,
    seed: int | None = None,
    runs: int | None = None,
    engine: str = "auto",
    cache: bool = True,
    fail_fast: bool = False,
    sensitivity: Sensitivity | None = None,
    execution: Execution | None = None,
    progress: ProgressCallbacks | None = None,
    on_point: analysis.PointCallback | None = None,
) -> Sweep:
    """Simulate every point of a sweep file.

    Args:
        file: The path of the sweep file, or its `sweep` section as a mapping, such as
            `{"scenario": "swarm.yaml", "vary": {"load": ["1x", "2x"]}}`.
        overrides: Values to change in the scenario at every point, as for `netsim.load`.
        seed: The random seed, which all points share. Defaults to the scenario's seed.
        runs: The exact number of runs per point. By default, a point gets as many as its verdict
            needs, and at least those that the sweep file or the scenario sets.
        engine: The simulation engine, as for `netsim.run`.
        cache: Whether to keep the runs on disk and reuse them.
        fail_fast: Whether to start with the hardest point by calculation, and to end at the first
            point that fails. With several jobs, which other points are finished then can vary.
        sensitivity: A sensitivity analysis to perform instead of the file's design.
        execution: The number of processes or a Dask address. By default, all points are simulated
            in the calling process. This does not affect the results.
        progress: `on_progress` is called after each point.
        on_point: Receives the sweep without results, and each point as soon as it is finished.

    Returns:
        The results. A point that cannot be simulated has a `status` and a `reason`. After Ctrl-C,
        `Sweep.interrupted` is true, and the next call continues from the cache.

    Raises:
        ScenarioError: The sweep file or its scenario is invalid.
        EngineError: An option is invalid.
        MissingExtraError: The sensitivity analysis or Dask is not installed.

    Example:
        >>> import netsim
        >>> result = netsim.sweep("scenarios/sweeps/quickstart-replicas.yaml")  # doctest: +SKIP
        >>> result.frame[["services.web.replicas", "users.latency.p99"]]  # doctest: +SKIP
    """
    return Sweep.wrap(
        analysis.sweep(
            file,
            overrides=overrides,
            seed=seed,
            runs=runs,
            engine=engine,
            cache=cache,
            fail_fast=fail_fast,
            sensitivity=sensitivity,
            execution=execution,
            progress=progress,
            on_point=on_point,
        )
    )
