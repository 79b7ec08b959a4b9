"""The files of a result: loading them, formatting the CSV tables, and the JSON Schema."""

from __future__ import annotations

import csv
import io
import json
import math
import os
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Any, TypeVar

from pydantic import BaseModel, ValidationError

from netsim.core.errors import ResultError
from netsim.core.output_files import note_input
from netsim.core.text import decode
from netsim.network.model.links import LinkKind
from netsim.results.metrics.resource_columns import (
    ESTIMATE_COLUMNS,
    RESOURCE_COLUMNS,
    ColumnarResourceMetrics,
    ValuesByColumn,
)
from netsim.results.metrics.timeseries import WorkloadTimeSeriesRow
from netsim.results.result import SCHEMA_VERSION, ResultData
from netsim.scenario.sanitize import sanitize_strings

RESULT_FILE = "result.json"
TIMESERIES_FILE = "timeseries.csv"
RESOURCES_FILE = "resources.csv"
REPORT_FILE = "report.html"
CSV_SIGNIFICANT_DIGITS = 9
#: An error about a damaged result lists at most this many problems.
MAX_LISTED_VALIDATION_PROBLEMS = 8

#: A spreadsheet evaluates a cell that starts with one of these characters (CSV injection).
_SPREADSHEET_FORMULA_PREFIXES = tuple("=+-@\t\r")
#: A signed quantity, such as -5ms or +3%, is harmless although it starts like a formula.
_SIGNED_QUANTITY_PATTERN = re.compile(r"[+-]?[0-9.]+ ?[A-Za-z%/]*")

_Model = TypeVar("_Model", bound=BaseModel)


def format_csv(
    columns: Sequence[str], rows: Iterable[Sequence[Any]], digits: int = CSV_SIGNIFICANT_DIGITS
) -> str:
    """Format a table as CSV that is safe to open in a spreadsheet.

    Args:
        columns: The header.
        rows: The values. None becomes an empty cell.
        digits: The significant digits of floats.
    """
    return _join_csv([_format_cell(value, digits) for value in row] for row in (columns, *rows))


def format_resources_csv(result: ResultData) -> str:
    """Return the content of `resources.csv`: all resources, the busiest first."""
    # Format each distinct value once: most of 30,000 resources are idle and have the same values.
    cells = (
        map({value: _format_cell(value) for value in set(column)}.get, column)
        for column in result.all_resources.columns.values()
    )
    return _join_csv(chain([RESOURCE_COLUMNS], zip(*cells, strict=True)))


def _join_csv(rows: Iterable[Sequence[Any]]) -> str:
    stream = io.StringIO()
    csv.writer(stream, lineterminator="\n").writerows(rows)
    return stream.getvalue()


def _format_cell(value: Any, digits: int = CSV_SIGNIFICANT_DIGITS) -> Any:
    if isinstance(value, str) and value.startswith(_SPREADSHEET_FORMULA_PREFIXES):
        return value if _SIGNED_QUANTITY_PATTERN.fullmatch(value) else f"'{value}"
    return f"{value:.{digits}g}" if isinstance(value, float) else value


def build_json_schema() -> dict[str, Any]:
    """Generate the JSON Schema (draft 2020-12) of `result.json` from the models."""
    dialect = {"$schema": "https://json-schema.org/draft/2020-12/schema"}
    return dialect | ResultData.model_json_schema(mode="serialization") | {"title": "netsim result"}


def load_result(path: str | os.PathLike[str]) -> ResultData:
    """Load and validate a saved result. `netsim.load_result` documents the details.

    The files may come from anywhere, so control characters in all their strings are escaped.
    """
    file = Path(path) / RESULT_FILE if Path(path).is_dir() else Path(path)
    return build_result(read_document(file), file)


def build_result(document: Any, file: Path) -> ResultData:
    """Convert the content of a `result.json` to a result, with the tables next to the file."""
    keys = document.keys() if isinstance(document, dict) else set()
    # The JSON of `netsim plan` and `netsim fix` has a schema and a manifest too.
    if not {"schema", "manifest"} <= keys or "changes" in keys:
        raise ResultError(f"{file} is not a result of `netsim run`")
    if document["schema"] != SCHEMA_VERSION:
        raise ResultError(
            f"{file} has result schema {document['schema']!r}, but this version of netsim reads "
            f"only schema {SCHEMA_VERSION}. Run the scenario again to create a new result."
        )
    result = validate_document(ResultData, document, file)
    if problems := list(_find_broken_references(result)):
        raise _describe_damage(file, problems)
    if not result.summary.problems:  # Earlier releases did not save them.
        result = result.with_verdict()
    resource_parsers = (
        dict.fromkeys(RESOURCE_COLUMNS, sanitize_strings)
        | dict.fromkeys(ESTIMATE_COLUMNS, _parse_optional_number)
        | {"drops": int}
    )
    series_parsers = (
        dict.fromkeys(WorkloadTimeSeriesRow._fields, _parse_number)
        | dict.fromkeys(("p50_s", "p99_s"), _parse_optional_number)
        | {"workload": sanitize_strings}
    )
    resources = _read_csv_columns(file.parent / RESOURCES_FILE, resource_parsers)
    series = _read_csv_columns(file.parent / TIMESERIES_FILE, series_parsers)
    return result.with_tables(
        ColumnarResourceMetrics(partial(dict, resources)) if resources["resource"] else None,
        list(map(WorkloadTimeSeriesRow, *series.values())),
    )


def read_document(file: Path) -> Any:
    """Read a JSON file that netsim wrote, and escape the control characters in its strings.

    Raises:
        ResultError: The file cannot be read, or is not JSON.
    """
    return sanitize_strings(_read_json(file), multiline_keys=("diff", "patch"))


def check_schema(document: Mapping[str, Any], model: type[BaseModel], file: Path) -> None:
    """Raise `ResultError` if a document has another schema version than its model."""
    field = model.model_fields.get("schema_version")
    if field and document.get("schema") != field.default:
        raise ResultError(
            f"{file} has schema {document.get('schema')!r}, but this version of netsim reads "
            f"only schema {field.default}. Run the command again."
        )


def validate_document(model: type[_Model], document: Any, file: Path) -> _Model:
    """Convert the content of a file to a model.

    Raises:
        ResultError: It does not fit the model. The error lists the problems.
    """
    try:
        return model.model_validate(document)
    except ValidationError as error:
        problems = [f"{'.'.join(map(str, x['loc']))}: {x['msg']}" for x in error.errors()]
    raise _describe_damage(file, problems)


def _describe_damage(file: Path, problems: Sequence[str]) -> ResultError:
    return ResultError(
        f"{file} is damaged. Run the scenario again to create a new result.\n"
        f"{_list_problems(problems)}"
    )


def _find_broken_references(result: ResultData) -> Iterator[str]:
    """Yield the parts of a result that refer to something that it does not have."""
    summary = result.summary
    for index, problem in enumerate(summary.problems):
        if any(not 0 <= each < len(summary.recommendations) for each in problem.cures):
            yield f"summary.problems.{index}.cures: no such recommendation"
    network = result.network
    groups = {each.group for each in result.setup.nodes}
    cables = {(each.kind, each.owner) for each in network.links}
    zone_kind: LinkKind = "rack" if any(kind == "rack" for kind, _ in cables) else "site"
    has_zones = any(each.zone for each in network.hosts)
    if network.hosts and ("outside", "") not in cables:
        yield "network.links: the link to the outside is missing"
    for index, host in enumerate(network.hosts):
        known = {
            "node": ("node", host.node) in cables,
            "group": host.group in groups,
            "zone": not has_zones or (zone_kind, host.zone) in cables,
        }
        yield from (f"network.hosts.{index}.{x}: unknown name" for x in known if not known[x])
    for name, each in network.backends.items():
        if not len(each.tasks) == len(each.nodes) == len(each.rps) > 0:
            yield f"network.backends.{name}: each task needs a node and a rate"


def _list_problems(problems: Sequence[str]) -> str:
    lines = [f"  {each}" for each in problems]
    if len(lines) > MAX_LISTED_VALIDATION_PROBLEMS:
        lines[MAX_LISTED_VALIDATION_PROBLEMS:] = [
            f"  and {len(lines) - MAX_LISTED_VALIDATION_PROBLEMS} more"
        ]
    return "\n".join(lines)


def _read_json(file: Path) -> Any:
    note_input(file)
    try:
        return json.loads(
            decode(file.read_bytes()),
            object_hook=_fill_missing_message_text,
            parse_float=_parse_number,
            parse_constant=_parse_number,
        )
    except OSError as error:
        raise ResultError(f"cannot read {file}: {error.strerror or error}") from None
    except (ValueError, RecursionError) as error:
        raise ResultError(f"{file} is not valid JSON: {error}") from None


def _fill_missing_message_text(node: dict[str, Any]) -> dict[str, Any]:
    """Make sure that a message in a loaded result file has a text, using its code as a fallback.

    This prevents an untrusted file from choosing a template to be rendered. JSON objects that are
    not messages are returned unchanged.
    """
    is_message = "code" in node and node.keys() <= {"code", "params", "text"}
    return node | {"text": node.get("text") or node["code"] or "-"} if is_message else node


def _read_csv_columns(file: Path, parsers: Mapping[str, Callable[[str], Any]]) -> ValuesByColumn:
    """Read the columns named in `parsers` from a CSV file. A missing file has empty columns."""
    try:
        text = decode(file.read_bytes()) if file.exists() else ""
        rows = list(csv.DictReader(io.StringIO(text, newline=""), restval=""))
        return {name: [parse(row[name]) for row in rows] for name, parse in parsers.items()}
    except KeyError as error:
        cause = f"the column {error} is missing"
    except (ValueError, csv.Error) as error:
        cause = str(error)
    except OSError as error:
        raise ResultError(f"cannot read {file}: {error}") from None
    raise ResultError(
        f"{file} is damaged, or a spreadsheet has saved it again: {cause}. Restore it, or delete "
        "it to open the result without this table."
    )


def _parse_number(text: str) -> float:
    number = float(text)
    if not math.isfinite(number):
        raise ValueError(f"{text} is not a finite number")
    return number


def _parse_optional_number(text: str) -> float | None:
    return _parse_number(text) if text else None
