"""Parses a CSV file of times and request rates, and refuses what has several meanings."""

from __future__ import annotations

import csv
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from datetime import UTC, datetime
from typing import NamedTuple, NoReturn

from netsim.core.time_units import PS_PER_S
from netsim.core.units import UnitError, parse_duration, parse_events_per_second
from netsim.scenario.problems import join_quoted, shorten_text
from netsim.scenario.rate_headers import parse_rate_unit_per_s

#: Enough for a week at one line per second.
MAX_CSV_LINES = 700_000
#: In seconds, this is the year 5138, and in milliseconds 1973.
_MAX_UNIX_TIME_S = 1e11
#: A spreadsheet counts days from 1900. These are the years 2000 to 2064.
_SPREADSHEET_DAYS = range(36_526, 60_000)
_TIME_OF_DAY_PATTERN = re.compile(r"(\d{1,2}):(\d\d)(?::(\d\d(?:\.\d+)?))?")
_RATE_PATTERN = re.compile(r"[+-]?\.?\d[\d.,]*([eE][+-]?\d+)?( ?(req)?/\w+)?")
_RATE_NAME_PATTERN = re.compile(r"req|rate|[rq]p[sm]|load|throughput|traffic|hits", re.IGNORECASE)
_OTHER_NAME_PATTERN = re.compile(r"err|fail|5xx|4xx|latency|duration|bytes|cpu", re.IGNORECASE)
_TIME_NAME_PATTERN = re.compile(r"(time|hour|minute|day|date)s?", re.IGNORECASE)
#: Names that give a bare number another unit than the second.
_TIME_UNIT_NAME_PATTERN = re.compile(r"(.*[\W_])?(ms|min|minute|h|hour|day)s?\W*", re.IGNORECASE)
#: What exports write before a rate has its first sample.
_MISSING_VALUES = ("", "-", "nan", "null", "none", "na", "n/a", "#n/a", "undefined")
_EXPECTED_UNIT = 'a column name with a unit such as "req/s", "req/5min" or "requests_per_hour"'
_EXPECTED_ROW = 'a time and a rate, such as "60,1200", "08:30,1200" or "2030-01-31 08:30,1200"'


class _Row(NamedTuple):
    line: int
    cells: list[str]


def parse_load_csv(text: str, file: str, column: str | None = None) -> Iterator[tuple[int, float]]:
    """Yield the time, in picoseconds since the first line, and the req/s of each line.

    Raises:
        UnitError: The file is invalid or ambiguous.
    """

    def refuse(expected: str, row: _Row) -> NoReturn:
        found = f'"{shorten_text(",".join(row.cells))}" on line {row.line} of {file}'
        raise UnitError("BAD_VALUE", expected, found=found)

    headers, rows = _split_off_headers(_read_rows(text, file))
    header = headers[-1] if headers else None
    if not rows:
        raise UnitError("BAD_VALUE", "lines with a time and a rate", found=f"none in {file}")
    names = header.cells if header else []
    index = _choose_column(names, rows, column)
    if isinstance(index, str):
        refuse(index, header or rows[0])
    if expected := _check_time_unit(names, rows):
        refuse(expected, rows[0])
    # A header can have two lines, of which either has the unit.
    title = " ".join(_get_cell(each.cells, index) for each in headers[-2:])
    unit_per_s = parse_rate_unit_per_s(title) or parse_rate_unit_per_s(_get_cell(names, index))
    start = next((n for n, row in enumerate(rows) if _has_value(row, index)), 0)
    rows = rows[start:]
    # A fraction of three digits is a thousands separator, unless another line shows otherwise.
    cells = [_get_cell(row.cells, index) for row in rows]
    if unit_per_s is None and not all("/" in cell for cell in cells):
        refuse(_EXPECTED_UNIT, header or rows[0])
    fractions = (re.search(r"[.,](?!\d{3}$)|(?<=^0)[.,]|(?<=\d{4})[.,]", cell) for cell in cells)
    decimal_signs = {each[0] for each in fractions if each}
    first_ps = previous_ps = None
    for row, cell in zip(rows, cells, strict=True):
        if set(re.findall(r"[.,]", cell)) - decimal_signs:
            refuse("a rate without a thousands separator, or with 1, 2 or 4 decimals", row)
        try:
            time_ps = _parse_time_ps(row.cells[0])
            rate_per_s = _parse_rate_per_s(cell, unit_per_s or 1)
        except (ValueError, OverflowError):
            refuse(_EXPECTED_ROW, row)
        if previous_ps is not None and time_ps < previous_ps:
            refuse("times in ascending order", row)
        first_ps = time_ps if first_ps is None else first_ps
        previous_ps = time_ps
        yield time_ps - first_ps, rate_per_s


def _get_cell(cells: Sequence[str], index: int) -> str:
    return "".join(cells[index : index + 1])


def _has_value(row: _Row, index: int) -> bool:
    return _get_cell(row.cells, index).lower() not in _MISSING_VALUES


def _read_rows(text: str, file: str) -> list[_Row]:
    lines = text.splitlines()
    if len(lines) > MAX_CSV_LINES:
        raise UnitError("BAD_VALUE", f"at most {MAX_CSV_LINES:,} lines", found=f"more in {file}")
    last = text.rstrip().rpartition("\n")[2]
    reader = csv.reader(lines, delimiter=next((each for each in "\t;" if each in last), ","))
    try:
        rows = [_Row(reader.line_num, [cell.strip() for cell in cells]) for cells in reader]
    except csv.Error as error:
        raise UnitError("BAD_VALUE", "a CSV file", found=f"{error} in {file}") from None
    return [row for row in rows if any(row.cells)]


def _split_off_headers(rows: list[_Row]) -> tuple[list[_Row], list[_Row]]:
    """Return the rows before the data, of which the last names the columns, and the data."""
    for index, row in enumerate(rows):
        if any(map(_RATE_PATTERN.fullmatch, row.cells[1:])):
            start = index
            while start and _starts_with_time(rows[start - 1]):  # A line of data without a rate.
                start -= 1
            return rows[:start], rows[start:]
    return rows[:1], rows[1:]


def _starts_with_time(row: _Row) -> bool:
    try:
        _parse_time_ps(row.cells[0])
    except (ValueError, OverflowError):
        return False
    return True


def _choose_column(names: Sequence[str], rows: Sequence[_Row], wanted: str | None) -> int | str:
    """Return the index of the rates, or else what the file would need."""
    if wanted is not None:
        return names.index(wanted) if wanted in names else f'a header with "{wanted}"'
    if any(map(_TIME_NAME_PATTERN.fullmatch, names[1:])):
        return 'the whole time in the first column, such as "2030-01-31 08:00"'
    used = {index for row in rows for index, cell in enumerate(row.cells) if index and cell}
    if len(used) > len(list(filter(None, names[1:]))) and len(used) > 1:
        return "two columns, or a name for each; write 1200 without a thousands separator"
    plausible = [x for x in used if not _OTHER_NAME_PATTERN.search(_get_cell(names, x))]
    if len(used) > 1:
        plausible = [each for each in plausible if _RATE_NAME_PATTERN.search(names[each])]
    if len(plausible) == 1 or not used:
        return next(iter(plausible), 1)
    choices = join_quoted(filter(None, names[1:]), "or")
    return f"one column of request rates; choose {choices} with {{series: FILE, column: NAME}}"


def _check_time_unit(names: Sequence[str], rows: Sequence[_Row]) -> str | None:
    """Return what the times would need, if they are bare numbers that may not be seconds."""
    try:
        first, last = (float(row.cells[0].replace(",", ".")) for row in (rows[0], rows[-1]))
    except ValueError:
        return None
    if not first < _MAX_UNIX_TIME_S:
        return None
    if names and _TIME_UNIT_NAME_PATTERN.fullmatch(names[0]):
        return f'times with a unit, such as 2h or 500ms, because their column is "{names[0]}"'
    is_like_days = 0 < last - first < len(rows) or first % 1 or last % 1
    if first > 0 and int(first) in _SPREADSHEET_DAYS and is_like_days:
        return (
            "dates as text, such as 2030-01-31 08:00, or seconds from 0, not a spreadsheet's days"
        )
    return None


def _parse_time_ps(cell: str) -> int:
    if match := _TIME_OF_DAY_PATTERN.fullmatch(cell):
        hours, minutes, seconds = (float(part or 0) for part in match.groups())
        return round(((hours * 60 + minutes) * 60 + seconds) * PS_PER_S)
    if re.fullmatch(r"\d{12,19}", cell):  # Unix time in milliseconds, or finer.
        return int(cell) * PS_PER_S // int(1000 ** ((len(cell) - 9) // 3))
    with suppress(ValueError):
        if abs(seconds := float(cell.replace(",", "."))) < _MAX_UNIX_TIME_S:
            return round(seconds * PS_PER_S)
    with suppress(UnitError):
        return parse_duration(cell)
    moment = datetime.fromisoformat(re.sub(r"^(\d{4})/(\d\d)/", r"\1-\2-", cell))
    return round(moment.replace(tzinfo=moment.tzinfo or UTC).timestamp() * 10**6) * 10**6


def _parse_rate_per_s(cell: str, unit_per_s: float) -> float:
    text = cell.replace(",", ".").replace("req/", "/")
    rate_per_s = parse_events_per_second(text) if "/" in text else float(text) * unit_per_s
    if not 0 <= rate_per_s < 1e12:
        raise ValueError(cell)
    return rate_per_s
