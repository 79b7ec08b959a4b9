"""Recorded load: request rates that are read from a CSV file.

A workload names the file as `rate: day.csv`, or as `{poisson: {series: day.csv, speed: 1440}}` to
replay a day in a minute. The path is relative to the scenario. `load_csv` parses it.
"""

from __future__ import annotations

import os
from dataclasses import replace
from typing import Any

from netsim.core.units import UnitError
from netsim.scenario.file_scope import FileScope
from netsim.scenario.load_csv import parse_load_csv
from netsim.scenario.problems import (
    PathTuple,
    Problem,
    ScenarioError,
    format_expected_vs_found_message,
    format_yaml_value,
)
from netsim.scenario.text_files import read_text
from netsim.scenario.yaml_tree import YamlEntry, YamlNode


def inline_csv_rates(
    tree: YamlNode, scope: FileScope, problems: list[Problem]
) -> tuple[str, dict[PathTuple, float]]:
    """Replace each reference to a CSV file in the tree with the file's `[time, rate]` points.

    Args:
        tree: The root node, which is modified in place.
        scope: The files that it may name.
        problems: Receives a problem for each file that is missing or invalid.

    Returns:
        The concatenated contents of the files, for the scenario's hash, and each file's
        `ArrivalRate.speed` by key path.
    """
    texts = []
    speeds = dict[PathTuple, float]()
    for path, rate in tree.find_all("load", "*", "rate"):
        if _is_csv_reference(rate):
            rate.value = {"poisson": YamlEntry(rate.line, rate.col, replace(rate))}
        for keys in (("poisson",), ("constant",), ("lognormal", "rate")):
            node = rate.find(keys)
            if node is None or not _is_csv_reference(node):
                continue
            try:
                content, speeds[*path, "speed"] = _inline_csv_file(node, scope)
                texts.append(content)
                continue
            except UnitError as error:
                code = error.code
                text = format_expected_vs_found_message(error.expected, error.found or "")
            except ScenarioError as error:
                (problem,) = error.problems
                code = problem.code
                text = f"cannot load {problem.file}: {problem.message}"
            node.value = "1/s"  # A valid placeholder avoids a second problem for the same value.
            problems.append(tree.create_problem((*path, *keys), code, text))
    return "".join(texts), speeds


def _is_csv_reference(node: YamlNode) -> bool:
    is_file_name = isinstance(node.value, str) and node.value.lower().endswith(".csv")
    return is_file_name or node.get_child("series") is not None


def _inline_csv_file(node: YamlNode, scope: FileScope) -> tuple[str, float]:
    """Replace a YAML node that names a CSV file with the file's `[time, rate]` points.

    Returns the text of the file, and the speed of its replay.
    """
    value = node.to_python()
    options: dict[str, Any] = value if isinstance(value, dict) else {"series": value}
    name = options.pop("series")
    speed = options.pop("speed", 1)
    column = options.pop("column", None)
    if options:
        raise UnitError(
            "UNKNOWN_KEY",
            'the key "series", "speed" or "column"',
            found=format_yaml_value(next(iter(options))),
        )
    if type(speed) not in (int, float) or not 0 < speed <= 1e6:
        expected = "a positive speed, such as 60 to replay an hour in a minute"
        raise UnitError("BAD_VALUE", expected, found=format_yaml_value(speed))
    if not isinstance(name, str):
        raise UnitError("WRONG_TYPE", "a file name such as day.csv", found=format_yaml_value(name))
    text = read_text(os.path.join(os.path.dirname(node.file), name), scope)
    points = [
        (f"{round(time_ps / speed)}ps", f"{rate:.12f}/s")
        for time_ps, rate in parse_load_csv(text, name, column and str(column))
    ]
    position = node.file, node.line, node.col
    node.value = [
        YamlNode(*position, [YamlNode(*position, cell) for cell in point]) for point in points
    ]
    return text, speed
