"""Finds the files that an input names, and reports those that it may not read."""

from __future__ import annotations

import os
from collections.abc import Iterator

from netsim.scenario.file_scope import OUTSIDE_REPOSITORY_HELP, FileScope
from netsim.scenario.problems import PathTuple, Problem, format_yaml_value
from netsim.scenario.schema.types import NAME_REGEX
from netsim.scenario.yaml_tree import YamlNode


def iter_named_files(
    tree: YamlNode, folder: str, *patterns: tuple[str, ...]
) -> Iterator[tuple[PathTuple, YamlNode, str]]:
    """Yield the key path, the node and the file's path for each string at or below some keys."""
    for start, parent in (each for pattern in patterns for each in tree.find_all(*pattern)):
        for path, node in parent.iter_leaves():
            if isinstance(node.value, str):
                # A series in an override is relative to the working directory.
                is_series = start[-1] == "rate" and node.value.lower().endswith(".csv")
                base = os.path.dirname(node.file) if is_series or "series" in path else folder
                yield (*start, *path), node, os.path.join(base, node.value)


def check_named_files(
    tree: YamlNode, scope: FileScope, *patterns: tuple[str, ...], folder: str | None = None
) -> Iterator[Problem]:
    """Yield a problem at each name that `scope` would refuse, so that all are reported at once.

    The names are relative to `folder`, by default that of the scope.
    """
    folder = scope.folder if folder is None else folder
    for keys, node, path in iter_named_files(tree, folder or "", *patterns):
        if not scope.contains(path):
            text = f"{format_yaml_value(node.value)} is outside the repository"
            yield tree.create_problem(keys, "OUTSIDE_REPOSITORY", text, OUTSIDE_REPOSITORY_HELP)


def split_stack_name(argument: str) -> tuple[str, str]:
    """Return the stack name and the path of `NAME=FILE`. The name of a plain path is empty."""
    name, _, path = argument.partition("=")
    is_named = path and NAME_REGEX.fullmatch(name) and not os.path.exists(argument)
    return (name, path) if is_named else ("", argument)
