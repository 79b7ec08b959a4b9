"""The `--export` option of `netsim run`."""

from __future__ import annotations

import time
from collections.abc import Collection
from enum import StrEnum
from pathlib import Path
from typing import TYPE_CHECKING

from netsim.cli.errors import print_warning
from netsim.cli.output import write_output

if TYPE_CHECKING:
    from netsim.network.model.entities import Model
    from netsim.results.result import ResultData

TRACES_FILE, METRICS_FILE = "traces.jsonl", "metrics.txt"


class ExportFormat(StrEnum):
    """A value of `--export`."""

    OTLP = "otlp"
    OPENMETRICS = "openmetrics"


def write_exports(
    formats: Collection[ExportFormat], model: Model, result: ResultData, directory: Path
) -> None:
    """Write a result as traces or metrics, dated so that its measured period has just ended."""
    start_unix_s = int(time.time() - result.setup.duration_s)
    if ExportFormat.OPENMETRICS in formats:
        from netsim.report.export.openmetrics import format_openmetrics

        write_output(format_openmetrics(result, start_unix_s), directory / METRICS_FILE)
    if ExportFormat.OTLP in formats:
        from netsim.report.export.otlp import format_otlp_lines
        from netsim.simulation.runner.sample_traces import sample_request_traces

        traces = sample_request_traces(model, result)
        if not (text := format_otlp_lines(traces, result.scenario.name, start_unix_s)):
            print_warning(f"{TRACES_FILE} has no traces, because no request was sent and finished")
        write_output(text, directory / TRACES_FILE)
