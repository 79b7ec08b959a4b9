"""Writes recommendations as an override file for `docker stack deploy -c STACK -c FILE`."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import yaml

from netsim.importers.stack.loader import Stack

#: The stack file key for each scenario key of a service.
_STACK_KEY_BY_SCENARIO_KEY = {
    "replicas": "deploy.replicas",
    "placement": "deploy.placement",
    "resources": "deploy.resources",
    "update_config": "deploy.update_config",
    "rollback_config": "deploy.rollback_config",
    "restart_policy": "deploy.restart_policy",
    "endpoint_mode": "deploy.endpoint_mode",
    "healthcheck": "healthcheck",
    "ulimits": "ulimits",
    "stop_grace_period": "stop_grace_period",
}
_SERVICE_KEY_PATH_PATTERN = re.compile(r"services\.([\w-]+)\.(\w+)((?:\.\w+)*)")
#: Keys whose values Docker requires to be strings.
_KEYS_WITH_STRING_VALUES = ("cpus", "memory")


@dataclass(frozen=True, slots=True)
class StackOverrideFile:
    """A second stack file that applies netsim's recommended changes on top of the original.

    `omitted_recommendations` lists the changes that a stack file cannot express.
    """

    text: str
    omitted_recommendations: tuple[str, ...]


def build_override_file(stack: Stack, advice: Sequence[Mapping[str, Any]]) -> StackOverrideFile:
    """Convert recommended scenario changes to a stack file that overrides the original one.

    The file is empty if no recommendation can be expressed in a stack file.

    Each item in `advice` has a description under "text" and new values by key path under "set".
    """
    override: dict[str, Any] = {}
    reason, left = [], []
    for recommendation in advice:
        stack_keys = {
            path: _convert_scenario_path_to_stack_keys(stack, path)
            for path in recommendation["set"]
        }
        if not all(stack_keys.values()):
            left.append(str(recommendation["text"]))
            continue
        reason.append(" ".join(str(recommendation["text"]).split()))
        for path, place in stack_keys.items():
            below = override
            for part in place[:-1]:
                below = below.setdefault(part, {})
            below[place[-1]] = _convert_to_stack_value(place[-1], recommendation["set"][path])
    if not override:
        return StackOverrideFile("", tuple(left))
    head = [
        "# docker stack deploy -c "
        f"{' -c '.join(map(_get_file_name, stack.files))} -c THIS_FILE STACK",
        *(f"# Simulated: {text}" for text in reason),
        # All files of a stack must have the same version.
        *([f'version: "{stack.version}"'] if stack.version else []),
    ]
    body = yaml.safe_dump(
        {"services": override}, sort_keys=False, default_flow_style=False, allow_unicode=True
    )
    return StackOverrideFile("\n".join(head) + "\n" + body, tuple(left))


def _convert_scenario_path_to_stack_keys(stack: Stack, path: str) -> tuple[str, ...]:
    """Translate a scenario key path to the matching keys under `services` in a stack file.

    For example, `services.web.replicas` becomes `("web", "deploy", "replicas")`. The result is
    empty if a stack file cannot express the setting.
    """
    match = _SERVICE_KEY_PATH_PATTERN.fullmatch(path)
    if (
        match is None
        or match[1] not in stack.services
        or match[2] not in _STACK_KEY_BY_SCENARIO_KEY
        or path.endswith(".healthcheck")  # A new health check needs a command from the user.
    ):
        return ()
    return (match[1], *_STACK_KEY_BY_SCENARIO_KEY[match[2]].split("."), *match[3].split(".")[1:])


def _convert_to_stack_value(key: str, text: str) -> Any:
    value = yaml.safe_load(text) if isinstance(text, str) else json.loads(json.dumps(text))
    if key == "memory":
        return re.sub(r"i?B$", "", str(value))
    return str(value) if key in _KEYS_WITH_STRING_VALUES else value


def _get_file_name(file: str) -> str:
    return file.replace("\\", "/").rpartition("/")[2]
