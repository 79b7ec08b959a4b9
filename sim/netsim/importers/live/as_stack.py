"""Converts a running swarm to a stack, so that it can be imported like a stack file."""

from __future__ import annotations

import json
from collections import Counter
from copy import deepcopy
from typing import Any

from netsim.importers.live.api_models import RecordedSwarm
from netsim.importers.stack.loader import Stack, parse_stack

#: Used in place of a file name in findings.
LIVE_SWARM_FILE_NAME_PLACEHOLDER = "the running swarm"


def strip_stack_prefixes(swarm: RecordedSwarm, names: list[str]) -> dict[str, str]:
    """Map each service or network name to its short form, such as `shop_web` to `web`.

    Docker prefixes these names with the name of their stack. If two names have the same short form,
    both keep their prefix.
    """
    stripped = {}
    for name in names:
        stack = next((item for item in swarm.namespaces if name.startswith(f"{item}_")), "")
        stripped[name] = name.removeprefix(f"{stack}_") or name
    count = Counter(stripped.values())
    return {name: short if count[short] == 1 else name for name, short in stripped.items()}


def convert_swarm_to_stack(swarm: RecordedSwarm) -> Stack:
    """Convert a recorded swarm's services and networks to the form of a parsed stack file.

    The stack's name is removed from the start of each name, so `shop_web` becomes `web`.
    """
    services = strip_stack_prefixes(swarm, list(swarm.services))
    networks = strip_stack_prefixes(swarm, list(swarm.networks))
    away = [
        node.hostname
        for node in swarm.nodes
        if node.availability == "drain" and node.state == "ready"
    ]
    tree: dict[str, Any] = {"services": {}, "networks": {}, "volumes": {}}
    for name, settings in swarm.services.items():
        own = {
            networks[net]: settings
            for net, settings in settings.get("networks", {}).items()
            if net in networks
        }
        values = deepcopy(settings) | {"networks": own}
        if away:
            placement = values.setdefault("deploy", {}).setdefault("placement", {})
            placement.setdefault("constraints", []).extend(f"node.hostname != {x}" for x in away)
        tree["services"][services[name]] = {key: value for key, value in values.items() if value}
        for volume in settings.get("volumes", ()):
            if volume["type"] == "volume" and "source" in volume:
                tree["volumes"][volume["source"]] = volume.get("volume")
    tree["networks"] = {
        networks[name]: settings or None for name, settings in swarm.networks.items()
    }
    text = json.dumps(tree, indent=1, ensure_ascii=False).replace("$", "$$")
    return parse_stack([(LIVE_SWARM_FILE_NAME_PLACEHOLDER, text)], {})
