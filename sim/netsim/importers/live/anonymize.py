"""Replaces the user-chosen names in a recording, so that it can be shared."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from netsim.core.formatting import format_count
from netsim.importers.live.api_models import Node, Swarm
from netsim.importers.live.as_stack import short_names
from netsim.importers.logs.traffic import Traffic
from netsim.scenario.images import known_image

_RULE = re.compile(r"(node|engine)\.labels\.([^\s=!]+)(?:\s*([=!]=)\s*(.*))?")


class _Names(dict[tuple[str, str], str]):
    """Generates placeholders such as `node-1`, the same one for each kind and name."""

    def of(self, kind: str, name: str) -> str:
        """Return the placeholder for a name."""
        count = sum(one == kind for one, _ in self)
        return self.setdefault((kind, name), f"{kind}-{count + 1}")


def hide_names(swarm: Swarm) -> Swarm:
    """Return an equivalent swarm in which all user-chosen names are placeholders.

    This covers nodes, services, networks, volumes, labels, variables and custom images.
    """
    names = _Names()
    services = {full: names.of("service", full) for full in swarm.services}
    hosts = {full.lower(): new for full, new in services.items()}
    hosts |= {
        short.lower(): services[full] for full, short in short_names(swarm, list(services)).items()
    }
    for full, words in swarm.services.items():
        for settings in words.get("networks", {}).values():
            for alias in (settings or {}).get("aliases", ()):
                hosts.setdefault(alias.lower(), services[full])
    return Swarm(
        [_node(node, names) for node in swarm.nodes],
        {services[full]: _service(words, names, hosts) for full, words in swarm.services.items()},
        {_network(name, names): _named(words, names) for name, words in swarm.networks.items()},
        {services[full]: count for full, count in swarm.running_tasks.items()},
        [],
        [
            replace(
                box,
                name=names.of("container", box.name),
                service=services.get(box.service, ""),
                host=names.of("node", box.host),
            )
            for box in swarm.containers
        ],
        [f"{format_count(len(swarm.missing), 'Docker daemon')} did not respond"]
        if swarm.missing
        else [],
    )


def hide_routes(traffic: Traffic) -> Traffic:
    """Return the same traffic with placeholders for the request paths."""
    return replace(
        traffic, routes={f"/route-{k}": one for k, one in enumerate(traffic.routes.values(), 1)}
    )


def _node(node: Node, names: _Names) -> Node:
    labels, engine_labels = (
        {names.of("label", key): names.of("value", value) for key, value in said.items()}
        for said in (node.labels, node.engine_labels)
    )
    return replace(
        node, hostname=names.of("node", node.hostname), labels=labels, engine_labels=engine_labels
    )


def _network(name: str, names: _Names) -> str:
    return name if name in ("host", "bridge", "none", "ingress") else names.of("network", name)


def _named(words: Mapping[str, Any], names: _Names) -> dict[str, Any]:
    return {**words, "name": _network(words["name"], names)} if "name" in words else dict(words)


def _service(words: Mapping[str, Any], names: _Names, hosts: Mapping[str, str]) -> dict[str, Any]:
    renamed = dict(words)
    image = words.get("image", "")
    renamed["image"] = known_image(image) or names.of("image", image)
    renamed["networks"] = {_network(name, names): None for name in words.get("networks", {})}
    renamed["environment"] = {
        names.of("VARIABLE", key): _address(text, hosts)
        for key, text in words.get("environment", {}).items()
    }
    renamed["command"] = [_address(text, hosts) for text in words.get("command", ())]
    renamed["volumes"] = [
        {**one, "source": names.of("volume", one["source"]), "target": "/data"}
        for one in words.get("volumes", ())
    ]
    deploy = dict(words.get("deploy", {}))
    deploy["labels"] = {
        re.sub(r"(routers|services)\.[^.]+", r"\1.hidden", key): "hidden"
        if key.endswith(".rule")
        else value
        for key, value in deploy.get("labels", {}).items()
    }
    if "placement" in deploy:
        placement = dict(deploy["placement"])
        placement["constraints"] = [
            _constraint(one, names) for one in placement.get("constraints", ())
        ]
        placement["preferences"] = [
            {"spread": _constraint(one["spread"], names)}
            for one in placement.get("preferences", ())
        ]
        deploy["placement"] = {key: value for key, value in placement.items() if value}
    renamed["deploy"] = deploy
    return {key: value for key, value in renamed.items() if value}


def _address(text: str, hosts: Mapping[str, str]) -> str:
    """Replace the service name in an address such as `tcp://tasks.api:7000`."""
    host, colon, port = text.removeprefix("tcp://").partition(":")
    return f"tcp://{hosts.get(host.removeprefix('tasks.'), 'elsewhere')}{colon}{port}"


def _constraint(text: str, names: _Names) -> str:
    match = _RULE.fullmatch(text.strip())
    if match is not None:
        key = f"{match[1]}.labels.{names.of('label', match[2])}"
        return f"{key} {match[3]} {names.of('value', match[4].strip())}" if match[3] else key
    key, operator, value = re.match(r"([\w.]+)\s*([=!]=)?\s*(.*)", text.strip()).groups()  # type: ignore[union-attr]
    return f"{key} {operator} {names.of('node', value)}" if key == "node.hostname" else text
