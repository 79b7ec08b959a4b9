"""Writes a result's files, with all its messages rendered as English."""

from __future__ import annotations

import io
import json
import os
from functools import partial
from pathlib import Path
from typing import Any

from netsim.report.messages import render
from netsim.results.io import (
    REPORT_FILE,
    RESOURCES_FILE,
    RESULT_FILE,
    TIMESERIES_FILE,
    format_csv,
    format_resources_csv,
    write_text_files,
)
from netsim.results.metrics.timeseries import WorkloadTimeSeriesRow
from netsim.results.result import ResultData

JUNIT_FILE = "junit.xml"

_dump_json = partial(json.dumps, ensure_ascii=False, allow_nan=False)


def result_to_dict(result: ResultData) -> dict[str, Any]:
    """Return the content of `result.json` as plain data."""
    return result.model_dump(mode="json", by_alias=True, context=render)


def result_to_json(result: ResultData) -> str:
    """Serialize a result as the text of `result.json`.

    Identical simulations give identical text, except for the elapsed time in `wall_s`. To keep the
    file short, each entry under `paths`, `network`, `inputs` and `samples` takes a single line.
    """
    document = result_to_dict(result)
    paths = ",".join(f"\n  {_dump_json(path)}" for path in document.pop("paths"))
    compact = f',\n "paths": [{paths}\n ]'
    for section in ("network", "inputs", "samples"):
        items = document.pop(section).items()
        lines = ",".join(f"\n  {_dump_json(key)}: {_dump_json(value)}" for key, value in items)
        compact += f',\n "{section}": {{{lines}\n }}'
    # With an indent, `dumps` would keep millions of small strings until the end.
    text = io.StringIO()
    json.dump(document, text, ensure_ascii=False, allow_nan=False, indent=1)
    return text.getvalue().removesuffix("\n}") + compact + "\n}\n"


def save_result(result: ResultData, directory: str | os.PathLike[str]) -> list[str]:
    """Write a result's JSON, CSV and HTML files to a directory, and return their paths.

    `junit.xml` is also written if the scenario has thresholds. See `netsim.Result.save` for
    details.
    """
    # The renderers are slow to import, and most callers of this module only need JSON.
    from netsim.report.ci.junit import render_junit
    from netsim.report.html.run_page import render_run

    has_tests = bool(result.thresholds or result.summary.missing_parts)
    texts = {
        RESULT_FILE: result_to_json(result),
        TIMESERIES_FILE: format_csv(WorkloadTimeSeriesRow._fields, result.series),
        RESOURCES_FILE: format_resources_csv(result),
        **({JUNIT_FILE: render_junit(result)} if has_tests else {}),
        REPORT_FILE: render_run(result),
    }
    paths = write_text_files(directory, texts)
    if not has_tests:  # A CI server must not pick up the verdicts of an earlier run.
        Path(directory, JUNIT_FILE).unlink(missing_ok=True)
    return paths
