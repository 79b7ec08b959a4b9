"""Converts a running swarm to a stack, so that it can be imported like a stack file."""

from __future__ import annotations

import json
from collections import Counter
from typing import Any

from netsim.importers.live.api_models import Swarm
from netsim.importers.stack.loader import Stack, read_texts

#: Used in place of a file name in findings.
SOURCE = "the running swarm"


def short_names(swarm: Swarm, names: list[str]) -> dict[str, str]:
    """Map full names to names within their stack, such as `shop_web` to `web`.

    Names that would collide between two stacks keep their prefix.
    """
    stripped = {}
    for name in names:
        stack = next((one for one in swarm.namespaces if name.startswith(f"{one}_")), "")
        stripped[name] = name.removeprefix(f"{stack}_") or name
    count = Counter(stripped.values())
    return {name: short if count[short] == 1 else name for name, short in stripped.items()}


def as_stack(swarm: Swarm) -> Stack:
    """Return a swarm's services and networks as a stack, without stack prefixes."""
    services = short_names(swarm, list(swarm.services))
    networks = short_names(swarm, list(swarm.networks))
    away = [
        node.hostname
        for node in swarm.nodes
        if node.availability == "drain" and node.state == "ready"
    ]
    tree: dict[str, Any] = {"version": "3.8", "services": {}, "networks": {}, "volumes": {}}
    for name, words in swarm.services.items():
        own = {
            networks[net]: settings
            for net, settings in words.get("networks", {}).items()
            if net in networks
        }
        said = {**words, "networks": own}
        if away:
            deploy = dict(said.get("deploy") or {})
            placement = dict(deploy.get("placement") or {})
            rules = [f"node.hostname != {one}" for one in away]
            placement["constraints"] = [*(placement.get("constraints") or ()), *rules]
            said["deploy"] = {**deploy, "placement": placement}
        tree["services"][services[name]] = {key: value for key, value in said.items() if value}
        for volume in words.get("volumes", ()):
            tree["volumes"][volume["source"]] = None
    tree["networks"] = {networks[name]: words or None for name, words in swarm.networks.items()}
    text = json.dumps(tree, indent=1, ensure_ascii=False).replace("$", "$$")
    return read_texts([(SOURCE, text)], {})
