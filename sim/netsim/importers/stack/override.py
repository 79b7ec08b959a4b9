"""Advice that was tried, as a second stack file: ``docker stack deploy -c docker-stack.yml -c FILE``."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import yaml

from netsim.importers.stack.loader import Stack

#: A service's words in a scenario, and where a stack file has them.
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
#: Docker wants these as texts.
_TEXTS = ("cpus", "memory")


@dataclass(frozen=True, slots=True)
class Override:
    """The second file, and what of the advice a stack file cannot say."""

    text: str
    left: tuple[str, ...]


def override_of(stack: Stack, advice: Sequence[Mapping[str, Any]]) -> Override:
    """What advice as in ``result.json`` changes of a stack; the text is empty if nothing of it is a stack's to say."""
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
        f"# docker stack deploy -c {' -c '.join(_shown(file) for file in stack.files)} -c THIS_FILE STACK",
        *(f"# Tried: {text}" for text in why),
        *(
            [f'version: "{stack.version}"'] if stack.version else []
        ),  # two files of one stack need the same
    ]
    body = yaml.safe_dump(
        {"services": override}, sort_keys=False, default_flow_style=False, allow_unicode=True
    )
    return Override("\n".join(head) + "\n" + body, tuple(left))


def _place(stack: Stack, path: str) -> tuple[str, ...] | None:
    """Where a stack file says what a scenario says at a path."""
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
