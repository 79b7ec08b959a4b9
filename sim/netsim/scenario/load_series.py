"""Load as it was recorded: a table of times and rates (CSV) that stands for the points of a line.

``arrivals: {poisson: day.csv}``, or ``{poisson: {series: day.csv, speed: 1440}}`` for a day in a minute. The table has a time and a rate in each line, the
first line may be a heading. A time is a number of seconds, a duration, a time of day (08:30) or a moment (2026-12-20T08:00:00), and counts from the first one; a
rate is a number a second, or has its unit (90/m). The file is looked for beside the scenario.
"""

from __future__ import annotations

import csv
import os
import re
from collections.abc import Iterator
from datetime import datetime

from netsim.core.time_units import PS_PER_S
from netsim.core.units import UnitError, parse_duration, parse_per_second
from netsim.scenario.problems import (
    Problem,
    ScenarioError,
    describe_mismatch,
    format_key_path,
    format_yaml_value,
)
from netsim.scenario.yaml_tree import YamlEntry, YamlNode, read_text

#: More lines than any sensible table has: a day of seconds.
MAX_LINES = 100_000
_WORDS = ("series", "speed")
_OF_DAY = re.compile(r"(\d{1,2}):(\d\d)(?::(\d\d(?:\.\d+)?))?")


def with_series(tree: YamlNode, problems: list[Problem]) -> str:
    """Puts the points of tables into the tree in the place of their names; the texts of the tables."""
    texts = []
    loads = tree.child("load")
    for name in loads.value if loads is not None and isinstance(loads.value, dict) else ():
        arrivals = tree.child("load").child(name).child("rate")  # type: ignore[union-attr]
        if arrivals is None:
            continue
        if _names_table(arrivals):
            table = YamlNode(arrivals.file, arrivals.line, arrivals.col, arrivals.value)
            arrivals.value = {"poisson": YamlEntry(arrivals.line, arrivals.col, table)}
        for way in (("poisson",), ("constant",), ("lognormal", "rate")):
            node: YamlNode | None = arrivals
            for part in way:
                node = node.child(part) if node is not None else None
            if node is not None and _names_table(node):
                try:
                    texts.append(_put(node))
                except UnitError as error:
                    path = format_key_path(("load", name, "rate", *way))
                    problems.append(
                        Problem(
                            node.file,
                            node.line,
                            node.col,
                            error.code,
                            path,
                            describe_mismatch(error.expected, error.found or ""),
                            error.help,
                        )
                    )
                    node.value = "1/s"
    return "".join(texts)


def _names_table(node: YamlNode) -> bool:
    return node.child("series") is not None or (
        isinstance(node.value, str) and node.value.lower().endswith(".csv")
    )


def _put(node: YamlNode) -> str:
    """The points of a table in the place of its name; its text."""
    named, speed = node.plain(), 1.0
    if isinstance(named, dict):
        unknown = next((key for key in named if key not in _WORDS), None)
        if unknown is not None:
            raise UnitError("UNKNOWN_KEY", "series and speed", found=format_yaml_value(unknown))
        speed, named = named.get("speed", 1), named["series"]
        if isinstance(speed, bool) or not isinstance(speed, (int, float)) or not 0 < speed <= 1e6:
            raise UnitError(
                "BAD_VALUE",
                "a speed above 0, like 60 for an hour in a minute",
                found=format_yaml_value(speed),
            )
    if not isinstance(named, str):
        raise UnitError(
            "WRONG_TYPE", "the name of a table, like day.csv", found=format_yaml_value(named)
        )
    file = os.path.join(os.path.dirname(node.file), named)
    try:
        text = read_text(file)
    except ScenarioError as error:
        found = f"{named} ({error.problems[0].message})"
        raise UnitError(
            error.problems[0].code, "a table of times and rates beside the scenario", found=found
        ) from None
    points = [[f"{round(at / speed)}ps", f"{rate}/s"] for at, rate in _rows(text, named)]
    node.value = [
        YamlNode(
            node.file,
            node.line,
            node.col,
            [YamlNode(node.file, node.line, node.col, cell) for cell in point],
        )
        for point in points
    ]
    return text


def _rows(text: str, file: str) -> Iterator[tuple[int, float]]:
    """Times since the first one (ps) and rates (1/s)."""
    first, before = None, -1
    for number, row in enumerate(csv.reader(text.splitlines()), 1):
        cells = [cell.strip() for cell in row]
        if not any(cells) or (number == 1 and not any(c.isdigit() for c in "".join(cells[:2]))):
            continue
        where = f"{', '.join(cells[:3])} in line {number} of {file}"
        if len(cells) < 2 or number > MAX_LINES:
            raise UnitError(
                "BAD_VALUE",
                f"a time and a rate in each of at most {MAX_LINES:,} lines",
                found=where,
            )
        try:
            at, rate = _time(cells[0]), _rate(cells[1])
        except (UnitError, ValueError):
            raise UnitError(
                "BAD_VALUE", "a time and a rate, like 60,1200 or 08:30,1200", found=where
            ) from None
        first = at if first is None else first
        if at - first < before:
            raise UnitError("BAD_VALUE", "lines in order of time", found=where)
        before = at - first
        yield before, rate
    if first is None:
        raise UnitError(
            "BAD_VALUE", "a table with a time and a rate in each line", found=f"{file} without any"
        )


def _time(cell: str) -> int:
    of_day = _OF_DAY.fullmatch(cell)
    if of_day is not None:
        hours, minutes, seconds = (float(part or 0) for part in of_day.groups())
        return round(((hours * 60 + minutes) * 60 + seconds) * PS_PER_S)
    try:
        return round(float(cell) * PS_PER_S)
    except ValueError:
        pass
    try:
        return parse_duration(cell)
    except UnitError:
        return round(datetime.fromisoformat(cell).timestamp() * PS_PER_S)


def _rate(cell: str) -> float:
    rate = parse_per_second(cell) if "/" in cell else float(cell)
    if not 0 <= rate < 1e12:
        raise ValueError(cell)
    return rate
