"""Replaces the user-chosen names in a recording, so that it can be shared."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from netsim.core.formatting import format_count
from netsim.importers.live.api_models import RecordedNode, RecordedSwarm
from netsim.importers.live.as_stack import strip_stack_prefixes
from netsim.importers.logs.traffic import Traffic
from netsim.importers.stack.loader import NODE_LOCAL_NETWORKS
from netsim.scenario.ignore_rules import NETSIM_EXTENSION_KEY
from netsim.scenario.programs import find_well_known_image_name

_LABEL_KEY_PATTERN = re.compile(r"((?:node|engine)\.labels\.)(.+)", re.IGNORECASE)


class _NamePlaceholders(dict[tuple[str, str], str]):
    """Replaces user-chosen names with numbered placeholders such as `node-1`.

    The same name of the same kind (node, service, network) always gets the same placeholder.
    """

    def get_placeholder(self, kind: str, name: str) -> str:
        """Return the anonymous replacement, such as `node-1`, for a name of the given kind."""
        count = sum(item == kind for item, _ in self)
        return self.setdefault((kind, name), f"{kind}-{count + 1}")


def anonymize_swarm(swarm: RecordedSwarm) -> RecordedSwarm:
    """Return an equivalent swarm in which all user-chosen names are placeholders.

    This covers nodes, services, networks, volumes, labels, variables and custom images.
    """
    names = _NamePlaceholders()
    services = {full: names.get_placeholder("service", full) for full in swarm.services}
    hosts = {full.lower(): new for full, new in services.items()}
    hosts |= {
        short.lower(): services[full]
        for full, short in strip_stack_prefixes(swarm, list(services)).items()
    }
    for full, words in swarm.services.items():
        for settings in words.get("networks", {}).values():
            for alias in (settings or {}).get("aliases", ()):
                hosts.setdefault(alias.lower(), services[full])
    return RecordedSwarm(
        [_anonymize_node(node, names) for node in swarm.nodes],
        {
            services[full]: _anonymize_service(settings, names, hosts)
            for full, settings in swarm.services.items()
        },
        {
            _anonymize_network_name(name, names): _anonymize_network(settings, names)
            for name, settings in swarm.networks.items()
        },
        {services[full]: count for full, count in swarm.running_tasks.items()},
        [],
        [
            replace(
                container,
                name=names.get_placeholder("container", container.name),
                service=services.get(container.service, ""),
                host=names.get_placeholder("node", container.host),
            )
            for container in swarm.containers
        ],
        [f"{format_count(len(swarm.missing), 'Docker daemon')} did not respond"]
        if swarm.missing
        else [],
    )


def anonymize_url_routes(traffic: Traffic) -> Traffic:
    """Return the same traffic with placeholders for the request paths."""
    return replace(
        traffic, routes={f"/route-{k}": item for k, item in enumerate(traffic.routes.values(), 1)}
    )


def _anonymize_node(node: RecordedNode, names: _NamePlaceholders) -> RecordedNode:
    labels, engine_labels = (
        {
            names.get_placeholder("label", key): names.get_placeholder("value", value)
            for key, value in values.items()
        }
        for values in (node.labels, node.engine_labels)
    )
    return replace(
        node,
        hostname=names.get_placeholder("node", node.hostname),
        tasks=[names.get_placeholder("service", name) for name in node.tasks],
        labels=labels,
        engine_labels=engine_labels,
    )


def _anonymize_network_name(name: str, names: _NamePlaceholders) -> str:
    is_predefined = name in (*NODE_LOCAL_NETWORKS, "ingress")
    return name if is_predefined else names.get_placeholder("network", name)


def _anonymize_service(
    settings: Mapping[str, Any], names: _NamePlaceholders, hosts: Mapping[str, str]
) -> dict[str, Any]:
    renamed = dict(settings)
    image = settings.get("image", "")
    renamed["image"] = find_well_known_image_name(image) or names.get_placeholder("image", image)
    renamed["networks"] = {
        _anonymize_network_name(name, names): None for name in settings.get("networks", {})
    }
    renamed["environment"] = {
        names.get_placeholder("VARIABLE", key): _anonymize_address(text, hosts)
        for key, text in settings.get("environment", {}).items()
    }
    renamed["command"] = [_anonymize_address(text, hosts) for text in settings.get("command", ())]
    renamed["volumes"] = [
        {
            **item,
            "source": names.get_placeholder("volume", item["source"]),
            "target": f"/data{index or ''}",
        }
        for index, item in enumerate(
            x for x in settings.get("volumes", ()) if x["type"] == "volume" and "source" in x
        )
    ]
    if program := settings.get(NETSIM_EXTENSION_KEY):
        options = dict(program.get("software_options", {}))
        options |= {"network": "hidden"} if "network" in options else {}
        if "primary" in options:
            host = str(options["primary"]).lower().removeprefix("tasks.")
            options["primary"] = hosts.get(host, "elsewhere")
        if "replica_set" in options:
            options["replica_set"] = names.get_placeholder("set", str(options["replica_set"]))
        renamed[NETSIM_EXTENSION_KEY] = {**program, "software_options": options}
        if dropped := program.get("unmodeled_options"):
            hidden = [names.get_placeholder("option", each) for each in dropped]
            renamed[NETSIM_EXTENSION_KEY]["unmodeled_options"] = hidden
    deploy = dict(settings.get("deploy", {}))
    deploy["labels"] = {
        re.sub(r"(routers|services)\.[^.]+", r"\1.hidden", key): "hidden"
        if key.endswith(".rule")
        else value
        for key, value in deploy.get("labels", {}).items()
        if "middlewares" not in key.lower()
    }
    if "placement" in deploy:
        placement = dict(deploy["placement"])
        placement["constraints"] = [
            _anonymize_constraint(item, names) for item in placement.get("constraints", ())
        ]
        placement["preferences"] = [
            {"spread": _anonymize_constraint(item["spread"], names)}
            for item in placement.get("preferences", ())
        ]
        deploy["placement"] = {key: value for key, value in placement.items() if value}
    renamed["deploy"] = deploy
    return {key: value for key, value in renamed.items() if value}


def _anonymize_address(text: str, hosts: Mapping[str, str]) -> str:
    """Replace the service name in an address such as `tcp://tasks.api:7000` with a placeholder.

    `hosts` maps host names to their placeholders. An unknown host becomes `elsewhere`.
    """
    host, colon, port = text.removeprefix("tcp://").partition(":")
    return f"tcp://{hosts.get(host.removeprefix('tasks.'), 'elsewhere')}{colon}{port}"


def _anonymize_constraint(text: str, names: _NamePlaceholders) -> str:
    """Replace the label or the hostname in a constraint, or in the key of a preference."""
    key, *comparison = map(str.strip, re.split("([=!]=)", text, maxsplit=1))
    label = _LABEL_KEY_PATTERN.fullmatch(key)
    if label:
        key = label[1] + names.get_placeholder("label", label[2])
    elif key.lower() != "node.hostname":
        return text
    if comparison:
        comparison[1] = names.get_placeholder("value" if label else "node", comparison[1])
    return " ".join([key, *comparison])


def _anonymize_network(settings: Mapping[str, Any], names: _NamePlaceholders) -> dict[str, Any]:
    return {k: _anonymize_network_name(x, names) if k == "name" else x for k, x in settings.items()}
