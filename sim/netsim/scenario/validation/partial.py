"""Salvaging of a scenario with invalid values, so that unknown names are reported in the same pass.

Only unknown names are reported for such a scenario. Any other problem could be a consequence of
the values that were dropped.
"""

from __future__ import annotations

from typing import Any

from pydantic import ValidationError

from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.root import Scenario
from netsim.scenario.validation.schema_errors import find_error_key_path
from netsim.scenario.yaml_tree import YamlNode

UNKNOWN_NAME_ERROR_CODES = {
    "UNKNOWN_NETWORK",
    "UNKNOWN_NODE",
    "UNKNOWN_SERVICE",
    "UNKNOWN_TARGET",
    "UNKNOWN_WORKLOAD",
}
#: Keys that determine which names exist. Dropping one would make valid names look unknown.
_KEYS_THAT_DEFINE_NAMES = {
    "aliases",
    "count",
    "driver",
    "labels",
    "mode",
    "networks",
    "ports",
    "replicas",
}
#: Dropping one invalid value can reveal another, so validation is repeated.
MAX_VALIDATION_ATTEMPTS = 3


def build_scenario_without_invalid_values(tree: YamlNode) -> Scenario | None:
    """Build a scenario without the invalid values, so that its references can still be checked.

    Returns None if dropping a value could make valid service, node or network names look unknown.
    """
    data = tree.to_python()
    for _ in range(MAX_VALIDATION_ATTEMPTS):
        try:
            return Scenario.model_validate(data)
        except ValidationError as error:
            for details in error.errors(include_url=False):
                if "[key]" in details["loc"] or not _try_drop_invalid_value(
                    data, find_error_key_path(tree, details)
                ):
                    return None
    return None


def _try_drop_invalid_value(data: Any, path: PathTuple) -> bool:
    """Try to remove the invalid value at a key path from raw scenario data.

    Returns False, and keeps the value, if it could define a name that other settings refer to.
    """
    while path and isinstance(path[-1], int):  # Drop the whole list, so that no index shifts.
        path = path[:-1]
    if len(path) < 3 or _KEYS_THAT_DEFINE_NAMES.intersection(path[2:]):
        return False
    try:
        for part in path[:-1]:
            data = data[part]
        del data[path[-1]]
    except (KeyError, IndexError, TypeError):
        pass  # The value has already been removed with its parent.
    return True
