"""`netsim.sweep`: simulate a scenario with many combinations of values."""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

from netsim.analysis.experiment.runner import Execution
from netsim.analysis.progress import ProgressCallbacks
from netsim.analysis.sweep import run as analysis
from netsim.analysis.sweep.result import VARIANT_PARAMETER, SweepData
from netsim.analysis.sweep.sensitivity import Sensitivity
from netsim.api.json_document import JsonDocument
from netsim.core.atomic_write import write_files_atomically
from netsim.core.extras import require_extra
from netsim.report.ci.junit import render_sweep_junit
from netsim.report.html.sweep_page import render_sweep
from netsim.report.save import JUNIT_FILE
from netsim.report.text.sweep import explain_point
from netsim.results.io import REPORT_FILE, format_csv, write_text_files
from netsim.scenario.overrides import Overrides
from netsim.scenario.version_text import is_version_path

if TYPE_CHECKING:
    import pandas as pd


class Sweep(SweepData, JsonDocument):
    """The result of `netsim.sweep`. `frame` has one row for each point."""

    @property
    def frame(self) -> pd.DataFrame:
        """The table of `points.csv`. Varied values without a unit are numbers, except versions."""
        import pandas as pd

        columns, rows = self._build_table()
        table = pd.DataFrame(rows, columns=columns)
        for path in set(self.varied) - {VARIANT_PARAMETER}:
            numbers = pd.to_numeric(table[path], errors="coerce")
            if not numbers.isna().any() and not is_version_path(path):
                table[path] = numbers
        return table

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
            "sweep.json": self.to_json(),
            JUNIT_FILE: render_sweep_junit(self),
        }
        paths = write_text_files(directory, texts | {REPORT_FILE: render_sweep(self)})
        if parquet:
            require_extra("parquet", "Parquet output")
            paths.insert(0, str(Path(directory) / "points.parquet"))
            write_files_atomically({paths[0]: self.frame.to_parquet()})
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
    file: str | os.PathLike[str],
    *,
    overrides: Mapping[str, object] | Overrides | None = None,
    seed: int | None = None,
    runs: int | None = None,
    engine: str = "auto",
    cache: bool = True,
    sensitivity: Sensitivity | None = None,
    execution: Execution | None = None,
    progress: ProgressCallbacks | None = None,
) -> Sweep:
    """Simulate every point of a sweep file.

    Args:
        file: The path of the sweep file.
        overrides: Values to change in the scenario at every point, as for `netsim.load`.
        seed: The random seed, which all points share. Defaults to the scenario's seed.
        runs: The exact number of runs per point. By default, a point starts with the runs of the
            sweep file or the scenario, and gets more if it is inconclusive.
        engine: The simulation engine, as for `netsim.run`.
        cache: Whether to keep the runs on disk and reuse them.
        sensitivity: A sensitivity analysis to perform instead of the file's design.
        execution: The number of processes or a Dask address. By default, all points are simulated
            in the calling process. This does not affect the results.
        progress: `on_progress` is called after each point that is simulated.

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
            sensitivity=sensitivity,
            execution=execution,
            progress=progress,
        )
    )
