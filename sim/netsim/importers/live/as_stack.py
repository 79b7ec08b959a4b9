"""A running swarm as a stack file would say it, so that everything that reads stack files reads swarms, too."""

from __future__ import annotations

import json
from collections import Counter
from typing import Any

from netsim.importers.live.api_models import Swarm
from netsim.importers.stack.loader import Stack, read_texts

#: Stands for the file's name in remarks.
SOURCE = "the running swarm"


def short_names(swarm: Swarm, names: list[str]) -> dict[str, str]:
    """Full names with those in their stacks, ``shop_web`` with ``web``; where two stacks have the same, both stay as they are."""
    stripped = {}
    for name in names:
        stack = next((one for one in swarm.namespaces if name.startswith(f"{one}_")), "")
        stripped[name] = name.removeprefix(f"{stack}_") or name
    count = Counter(stripped.values())
    return {name: short if count[short] == 1 else name for name, short in stripped.items()}


def as_stack(swarm: Swarm) -> Stack:
    """Its services and networks, called as in their stacks."""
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
