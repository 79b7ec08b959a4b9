"""Turns values in scenario notation into those that a loaded scenario stores."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, TypeVar

from netsim.network.drivers.validation import NetworkDriverValidator
from netsim.scenario.loader import override_input, parse_input
from netsim.scenario.problems import PathTuple, format_key_path
from netsim.scenario.schema.root import Scenario
from netsim.scenario.variants import share_results
from netsim.scenario.writing import format_flow_yaml, iter_changed_values

KeyPathT = TypeVar("KeyPathT", bound=PathTuple)
_parse_unchanged_input = share_results(parse_input, [])


def format_overrides(values: Mapping[KeyPathT, Any]) -> dict[str, str]:
    """Return the keys and values as `--set` takes them."""
    return {format_key_path(path): format_flow_yaml(value) for path, value in values.items()}


def load_changed_values(scenario: Scenario, overrides: Mapping[str, str]) -> dict[PathTuple, Any]:
    """Return the stored values that some `--set` options change, or none if they are invalid."""
    if not overrides:
        return {}
    old = _parse_unchanged_input(scenario, NetworkDriverValidator)
    new = parse_input(override_input(scenario, overrides), NetworkDriverValidator)
    return dict(iter_changed_values(old, new)) if old and new else {}
