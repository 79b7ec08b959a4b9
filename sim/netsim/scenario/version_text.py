"""Keeps versions as text, because the numbers 29.10 and 29.1 are equal.

`is_version_path` decides which values are versions, in scenarios, sweep files and host profiles.
"""

from __future__ import annotations

import re
from dataclasses import replace
from typing import Any

from netsim.core.units import UnitError
from netsim.scenario.engine_versions import list_releases
from netsim.scenario.yaml_tree import YamlNode

_VERSION_PATH_PATTERN = re.compile(
    r"(^|[.+])(swarm\.engine|nodes\.[^.]+\.(engine|kernel)|kernel\.version)$"
)


def is_version_path(path: str) -> bool:
    """Return whether a dotted key path ends at a version of Docker Engine or Linux."""
    return _VERSION_PATH_PATTERN.search(path) is not None


def keep_version_text(node: YamlNode, path: str = "") -> YamlNode:
    """Return a copy of a tree in which each version is the string that was written.

    The items of a list have the path of the list. Other uses of a YAML anchor keep their number.
    """
    if isinstance(node.value, dict):
        entries = {
            key: replace(entry, value=keep_version_text(entry.value, f"{path}.{key}"))
            for key, entry in node.value.items()
        }
        return node.with_value(entries)
    if isinstance(node.value, list):
        return node.with_value([keep_version_text(item, path) for item in node.value])
    if isinstance(node.value, float) and is_version_path(path):
        return node.with_value(node.text)
    return node


def convert_float_versions(value: Any, path: str) -> Any:
    """Replace the versions in a Python value at a key path with strings, if they are floats.

    Raises:
        UnitError: A float stands for two versions, such as 29.1 and 29.10.
    """
    if isinstance(value, dict):
        return {key: convert_float_versions(item, f"{path}.{key}") for key, item in value.items()}
    if not isinstance(value, float) or not is_version_path(path):
        return value
    text = str(value)
    # The highest minor version so far is that of Linux 4.20.
    readings = [text, f"{text}0"] if text.endswith((".1", ".2")) else [text]
    readings = [each for each in readings if each in list_releases()] or readings
    if len(readings) > 1:
        raise UnitError("WRONG_TYPE", "a version as a string", f'write "{text}" or "{text}0"')
    return readings[0]
