"""Writes a result's files, with all its messages rendered as English."""

from __future__ import annotations

import io
import json
import os
from functools import partial
from typing import Any

from netsim.core.output_files import write_text_files
from netsim.report.messages import render
from netsim.results.io import (
    REPORT_FILE,
    RESOURCES_FILE,
    RESULT_FILE,
    TIMESERIES_FILE,
    format_csv,
    format_resources_csv,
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
    """Write a result's JSON, CSV, JUnit and HTML files to a directory, and return their paths.

    See `netsim.Result.save` for details.
    """
    # The renderers are slow to import, and most callers of this module only need JSON.
    from netsim.report.ci.junit import render_junit
    from netsim.report.html.run_page import render_run

    texts = {
        RESULT_FILE: result_to_json(result),
        TIMESERIES_FILE: format_csv(WorkloadTimeSeriesRow._fields, result.series),
        RESOURCES_FILE: format_resources_csv(result),
        JUNIT_FILE: render_junit(result),
        REPORT_FILE: render_run(result),
    }
    return write_text_files(directory, texts)
