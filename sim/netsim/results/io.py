"""The files of a result: written under a temporary name and renamed, so that none is ever half there."""

from __future__ import annotations

import csv
import io
import json
import math
import os
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
from importlib.resources import files
from itertools import chain
from pathlib import Path
from typing import Any

from netsim.core.atomic_write import replace_files
from netsim.core.errors import ResultError
from netsim.report.ci.junit import junit_xml
from netsim.results.metrics.resource_columns import COLUMNS, NUMBERS, ResourceColumns
from netsim.results.metrics.timeseries import SeriesRow
from netsim.results.result import SCHEMA_VERSION, SERIES_COLUMNS, Result
from netsim.scenario.sanitize import sanitize_strings

#: What may begin with a sign in a table and is no formula: -5ms, +3 %.
_QUANTITY = re.compile(r"[+-]?[0-9.]+ ?[A-Za-z%/]*")
_FORMULA = tuple("=+-@\t\r")
#: Significant ones of a number in a table.
DIGITS = 9
RESULT_FILE = "result.json"
TIMESERIES_FILE = "timeseries.csv"
RESOURCES_FILE = "stations.csv"
JUNIT = "junit.xml"
REPORT_FILE = "report.html"
MAX_PROBLEMS = 8
#: Without these keys it is no result.
_REQUIRED = ("scenario", "manifest", "workloads", "stations", "nodes", "bottleneck", "expectations")


def save(result: Result, directory: str | os.PathLike[str]) -> list[str]:
    """Write all files into ``directory``, which is made if needed; returns their paths.

    ``junit.xml`` is there only with expectations; one of an earlier run is removed. Raises ``OSError``.
    """
    from netsim.report.html.pages import render

    folder = Path(directory)
    folder.mkdir(parents=True, exist_ok=True)
    texts = {
        RESULT_FILE: json_text(result),
        TIMESERIES_FILE: timeseries_text(result),
        RESOURCES_FILE: stations_text(result),
    }
    if result.data["expectations"]:
        texts[JUNIT] = junit_xml(result)
    else:
        (folder / JUNIT).unlink(missing_ok=True)
    texts[REPORT_FILE] = render(result)
    return write_texts(folder, texts)


def write_atomic(path: str | os.PathLike[str], text: str) -> None:
    """Write UTF-8: readers see the old file or the new one, never half of it. Raises ``OSError``."""
    replace_files({os.fspath(path): text.encode()})


def write_texts(directory: str | os.PathLike[str], texts: Mapping[str, str]) -> list[str]:
    """Write files that belong together into a folder, which is made if it is missing; their paths. Raises ``OSError``."""
    folder = Path(directory)
    folder.mkdir(parents=True, exist_ok=True)
    contents = {str(folder / name): text.encode() for name, text in texts.items()}
    replace_files(contents)
    return list(contents)


def json_text(result: Result) -> str:
    """``result.json``: equal runs give equal text, but for ``manifest.wall_s``. Inputs, samples and paths take one line each."""
    rest = {
        key: value
        for key, value in result.data.items()
        if key not in ("paths", "inputs", "samples")
    }
    text = json.dumps(rest, indent=1, ensure_ascii=False, allow_nan=False)[:-2]
    if "paths" in result.data:
        text += f',\n "paths": [{",".join(_line(way) for way in result.data["paths"])}\n ]'
    for key in ("inputs", "samples"):
        if key in result.data:
            lines = (
                f"{_line(path)}: {_inline(values)}" for path, values in result.data[key].items()
            )
            text += f',\n "{key}": {{{",".join(lines)}\n }}'
    return text + "\n}\n"


def _inline(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False, allow_nan=False)


def _line(value: Any) -> str:
    return f"\n  {_inline(value)}"


def timeseries_text(result: Result) -> str:
    """``timeseries.csv``: times and quantiles in s, rates per s; empty where nothing completed."""
    rows = ([getattr(row, column) for column in SERIES_COLUMNS] for row in result.series_rows)
    return format_csv(SERIES_COLUMNS, rows)


def stations_text(result: Result) -> str:
    """``stations.csv``: all stations, the busiest first."""
    # What stands in a column several times is made text once: most of 30,000 stations never keep anybody waiting.
    columns = result.stations_all.columns.values()
    cells = (
        map({one: _cell(one, DIGITS) for one in set(column)}.get, column) for column in columns
    )
    return _text(chain([COLUMNS], zip(*cells, strict=True)))


def format_csv(columns: Sequence[str], rows: Iterable[Sequence[Any]], digits: int = DIGITS) -> str:
    """A table: numbers with so many digits, nothing where there is none, and no text that a spreadsheet would take for a formula."""
    return _text([_cell(value, digits) for value in row] for row in (columns, *rows))


def _text(rows: Iterable[Sequence[Any]]) -> str:
    stream = io.StringIO()
    csv.writer(stream, lineterminator="\n").writerows(rows)
    return stream.getvalue()


def _cell(value: Any, digits: int) -> Any:
    if isinstance(value, str) and value.startswith(_FORMULA) and not _QUANTITY.fullmatch(value):
        return f"'{value}"
    return f"{value:.{digits}g}" if isinstance(value, float) else value


def build_json_schema() -> dict[str, Any]:
    """The JSON Schema (draft-07) of ``result.json``."""
    text = (files("netsim") / "data" / "result.schema.json").read_text(encoding="utf-8")
    loaded: dict[str, Any] = json.loads(text)
    return loaded


def load_result(path: str | os.PathLike[str]) -> Result:
    """The result in a folder, or in a ``result.json``. Raises `ResultError`.

    The tables beside it are read if they are there; without ``stations.csv`` there are only the
    stations of ``result.json``.
    """
    file = Path(path) / RESULT_FILE if Path(path).is_dir() else Path(path)
    data = sanitize_strings(_read_json(file))  # before any word of it is shown
    if not isinstance(data, dict) or any(key not in data for key in _REQUIRED):
        raise ResultError(f"{file}: expected a result of netsim run, got other JSON")
    if data.get("schema") != SCHEMA_VERSION:
        version = data.get("schema")
        raise ResultError(
            f"{file}: expected schema {SCHEMA_VERSION}, got {version}: another version wrote it"
        )
    _refuse_damaged(file, data)
    try:
        stations = _read_stations(file.parent / RESOURCES_FILE) or ResourceColumns.of(
            data["stations"]
        )
        return Result(
            data,
            partial(ResourceColumns, stations.columns),
            _read_series(file.parent / TIMESERIES_FILE),
        )
    except (OSError, ValueError, KeyError, csv.Error) as error:
        raise ResultError(
            f"{file.parent}: expected the tables of netsim run, got {error}"
        ) from None


def _refuse_damaged(file: Path, data: Any) -> None:
    """Raises `ResultError` with what is not as the schema of results has it."""
    from jsonschema import Draft7Validator

    errors = [
        f"{'.'.join(map(str, error.absolute_path)) or 'the whole'}: {error.message[:200]}"
        for error in sorted(
            Draft7Validator(build_json_schema()).iter_errors(data),
            key=lambda e: list(map(str, e.absolute_path)),
        )
    ]
    errors += [] if errors else list(_uneven(data))
    if errors:
        more = [f"and {len(errors) - MAX_PROBLEMS} more"] if len(errors) > MAX_PROBLEMS else []
        lines = "\n  ".join([*errors[:MAX_PROBLEMS], *more])
        raise ResultError(
            f"{file}: damaged, or not written by netsim run; run it again:\n  {lines}"
        )


def _uneven(data: Any) -> Iterator[str]:
    """Columns that belong together and are not equally long, which no schema can tell."""
    for name, workload in data["workloads"].items():
        for table in ("latency_histogram", "errors_over_time"):
            columns = workload.get(table) or {}
            columns = columns if table == "latency_histogram" else columns.get("counts", {})
            rows = {key: len(column) for key, column in columns.items() if isinstance(column, list)}
            if len(set(rows.values())) > 1:
                told = ", ".join(f"{count} of {key}" for key, count in rows.items())
                yield f"workloads.{name}.{table}: columns of one length expected, got {told}"


def _read_json(file: Path) -> Any:
    try:
        return json.loads(file.read_text(encoding="utf-8"))
    except FileNotFoundError:
        raise ResultError(f"{file}: expected a result of netsim run, got no such file") from None
    except OSError as error:
        reason = (error.strerror or "an error").lower()
        raise ResultError(f"{file}: expected a file that can be read, got {reason}") from None
    except (ValueError, RecursionError):
        raise ResultError(f"{file}: expected JSON, got something else") from None


def _read_series(file: Path) -> list[SeriesRow]:
    if not file.exists():
        return []
    with file.open(encoding="utf-8", newline="") as stream:
        return [
            SeriesRow(
                t_s=float(row["t_s"]),
                workload=sanitize_strings(row["workload"]),
                started_per_s=float(row["started_per_s"]),
                completed_per_s=float(row["completed_per_s"]),
                failed_per_s=float(row["failed_per_s"]),
                p50_s=_number(row["p50_s"]),
                p99_s=_number(row["p99_s"]),
            )
            for row in csv.DictReader(stream)
        ]


def _read_stations(file: Path) -> ResourceColumns:
    if not file.exists():
        return ResourceColumns()
    with file.open(encoding="utf-8", newline="") as stream:
        rows = {row["station"]: row for row in csv.DictReader(stream, restval="")}.values()
    readers = (
        dict.fromkeys(COLUMNS, sanitize_strings) | dict.fromkeys(NUMBERS, _number) | {"drops": int}
    )
    return ResourceColumns(
        {name: [read(row[name]) for row in rows] for name, read in readers.items()}
    )


def _number(text: str) -> float | None:
    """Raises ``ValueError`` for what is no finite number."""
    if text and not math.isfinite(float(text)):
        raise ValueError(f"{text} where a number or nothing belongs")
    return float(text) if text else None
