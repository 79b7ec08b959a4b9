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
_WORDS = {
    "replicas": "deploy.replicas",
    "placement": "deploy.placement",
    "resources": "deploy.resources",
    "update_config": "deploy.update_config",
    "rollback_config": "deploy.rollback_config",
    "restart_policy": "deploy.restart_policy",
    "endpoint_mode": "deploy.endpoint_mode",
    "healthcheck": "healthcheck",
    "stop_grace_period": "stop_grace_period",
}
_SERVICE = re.compile(r"services\.([\w-]+)\.(\w+)((?:\.\w+)*)")
#: Keys whose values Docker requires to be strings.
_TEXTS = ("cpus", "memory")


@dataclass(frozen=True, slots=True)
class Override:
    """An override file, and the recommendations that a stack file cannot express."""

    text: str
    left: tuple[str, ...]


def override_of(stack: Stack, advice: Sequence[Mapping[str, Any]]) -> Override:
    """Convert recommendations to an override file, which is empty if none applies."""
    override: dict[str, Any] = {}
    why, left = [], []
    for one in advice:
        said = {path: _place(stack, path) for path in one["set"]}
        if any(place is None for place in said.values()):
            left.append(str(one["text"]))
            continue
        why.append(" ".join(str(one["text"]).split()))
        for path, place in said.items():
            assert place is not None
            below = override
            for part in place[:-1]:
                below = below.setdefault(part, {})
            below[place[-1]] = _value(place[-1], one["set"][path])
    if not override:
        return Override("", tuple(left))
    head = [
        f"# docker stack deploy -c {' -c '.join(map(_shown, stack.files))} -c THIS_FILE STACK",
        *(f"# Simulated: {text}" for text in why),
        # All files of a stack must have the same version.
        *([f'version: "{stack.version}"'] if stack.version else []),
    ]
    body = yaml.safe_dump(
        {"services": override}, sort_keys=False, default_flow_style=False, allow_unicode=True
    )
    return Override("\n".join(head) + "\n" + body, tuple(left))


def _place(stack: Stack, path: str) -> tuple[str, ...] | None:
    """Return the stack file keys for a dotted scenario path, or None if there are none."""
    match = _SERVICE.fullmatch(path)
    if match is None or match[1] not in stack.services or match[2] not in _WORDS:
        return None
    return (match[1], *_WORDS[match[2]].split("."), *match[3].split(".")[1:])


def _value(word: str, text: str) -> Any:
    value = yaml.safe_load(text) if isinstance(text, str) else json.loads(json.dumps(text))
    if word == "memory":
        return re.sub(r"i?B$", "", str(value))
    return str(value) if word in _TEXTS else value


def _shown(file: str) -> str:
    return file.replace("\\", "/").rpartition("/")[2]
