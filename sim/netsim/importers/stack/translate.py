"""Translates a stack to scenario keys. Each value keeps its line in the stack file.

Scenarios use Docker's own keys wherever possible. This module handles the differences, and reports
settings that the Docker CLI accepts but the daemon rejects.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from ipaddress import IPv4Network
from typing import Any

from netsim.core.messages import message
from netsim.core.units import UnitError
from netsim.importers.stack.call_graph import list_replica_sets
from netsim.importers.stack.finding_log import FINDING_IGNORED_SETTING, FindingLog
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.merge import ZERO_DURATION_PATTERN
from netsim.importers.stack.normalize import (
    copy_node_with_value,
    get_list_items,
    get_mapping_entries,
)
from netsim.importers.stack.programs import (
    identify_service,
    identify_software_from_settings,
    read_service_options,
)
from netsim.importers.stack.scalars import format_scalar
from netsim.importers.stack.service import StackService
from netsim.importers.stack.traefik import read_proxy_options
from netsim.scenario.health_commands import health_command_sends_request
from netsim.scenario.schema.services import MAX_OPEN_FILES, MIN_OPEN_FILES, parse_constraint
from netsim.scenario.schema.types import NAME_REGEX
from netsim.scenario.yaml_tree import Scalar, YamlEntry, YamlNode

#: Networks that exist on every node. A stack refers to them as external networks.
NODE_LOCAL_NETWORKS = ("host", "bridge", "none")
_INVALID_NAME_CHARS_PATTERN = re.compile(r"[^a-zA-Z0-9_-]+")
_RESERVED_SERVICE_NAMES = ("outside", "leader")
_UPDATE_CONFIG_KEYS = (
    "parallelism",
    "delay",
    "failure_action",
    "monitor",
    "max_failure_ratio",
    "order",
)


@dataclass(slots=True)
class StackTranslator:
    """Translates the services and networks of a stack to scenario keys.

    Attributes:
        stack: The stack to translate.
        findings: Receives the settings that the Docker daemon rejects or ignores.
        names: The name in the scenario of each service. Filled by `translate_services`.
        publishing_service_by_port: The first service that publishes each port and protocol.
    """

    stack: Stack
    findings: FindingLog
    names: dict[str, str] = field(default_factory=dict)
    publishing_service_by_port: dict[tuple[int, str], str] = field(default_factory=dict)

    def translate_services(self) -> dict[str, YamlEntry]:
        """Return the scenario settings of all services by name."""
        for name in self.stack.services:
            self.names[name] = self._sanitize_service_name(name)
        return {
            self.names[name]: replace(
                service.entry,
                value=copy_node_with_value(service.node, dict(self._translate_service(service))),
            )
            for name, service in self.stack.services.items()
        }

    def translate_replica_sets(self) -> dict[str, dict[str, Any]]:
        """Return the scenario settings of all replica sets. Call `translate_services` first."""
        return {each.name: each.to_settings(self.names) for each in list_replica_sets(self.stack)}

    def _sanitize_service_name(self, name: str) -> str:
        if NAME_REGEX.fullmatch(name) and name not in _RESERVED_SERVICE_NAMES:
            return name
        other = (_INVALID_NAME_CHARS_PATTERN.sub("-", name).strip("-_") or "service")[:55]
        other = (
            f"{other}-service"
            if other in _RESERVED_SERVICE_NAMES or other in self.names.values()
            else other
        )
        if name not in _RESERVED_SERVICE_NAMES:
            detail = message("stack.invalid_service_name", service=name)
            fix = message("stack_fix.rename_service", name=other)
            self.findings.add_docker_rejection(self.stack.services[name].location, detail, fix)
        return other

    def _translate_service(self, service: StackService) -> Iterator[tuple[str, YamlEntry]]:
        """Yield the (key, value) pairs that describe one stack file service in a scenario."""
        place = service.entry

        def entry(
            node: YamlNode, value: Scalar | list[YamlNode] | dict[str, YamlEntry]
        ) -> YamlEntry:
            return YamlEntry(node.line, node.col, copy_node_with_value(node, value))

        if service.image:
            image = service.get_yaml_node_at_path("image") or service.node
            yield "image", entry(image, {"name": entry(image, service.image)})
        for key in ("mode", "replicas"):
            node = service.get_yaml_node_at_path("deploy", key)
            if (
                node is not None
                and node.value is not None
                and not (key == "replicas" and "global" in service.mode)
            ):
                yield key, entry(node, node.value)
        yield (
            "networks",
            replace(
                place,
                value=copy_node_with_value(
                    service.node, dict(self._translate_network_attachments(service))
                ),
            ),
        )
        dnsrr = service.get_yaml_node_at_path("deploy", "endpoint_mode")
        meshed = [port for port in service.ports if port.mode != "host"]
        if dnsrr is not None and dnsrr.value == "dnsrr":
            if meshed:
                detail = message("stack.dnsrr_with_ingress", service=service.name)
                self.findings.add_docker_rejection(dnsrr, detail, message("stack_fix.host_mode"))
            else:
                yield "endpoint_mode", entry(dnsrr, "dnsrr")
        ports = list(self._translate_ports(service))
        if ports:
            yield "ports", replace(place, value=copy_node_with_value(service.node, ports))
        placement = dict(self._translate_placement(service))
        if placement:
            node = service.get_yaml_node_at_path("deploy", "placement") or service.node
            yield "placement", entry(node, placement)
        resources = dict(self._translate_resources(service))
        if resources:
            node = service.get_yaml_node_at_path("deploy", "resources") or service.node
            yield "resources", entry(node, resources)
        if (nofile := read_open_file_limit(service)) is not None:
            node = service.get_yaml_node_at_path("ulimits") or service.node
            yield "ulimits", entry(node, {"nofile": entry(node, nofile)})
        if software := identify_software_from_settings(service):
            yield "software", entry(service.node, software)
        for key, values in (
            ("software_options", read_service_options(self.stack, service).values),
            ("proxy_options", read_proxy_options(self.stack, service)),
        ):
            if values:
                options = {name: entry(service.node, value) for name, value in values.items()}
                yield key, entry(service.node, options)
        yield from self._translate_policies(service)

    def _translate_network_attachments(
        self, service: StackService
    ) -> Iterator[tuple[str, YamlEntry]]:
        for name, given in service.networks.items():
            outer = self.stack.get_external_name("networks", name)
            if outer in NODE_LOCAL_NETWORKS and self.stack.is_external("networks", name):
                yield outer, replace(given, value=copy_node_with_value(given.value, None))
                continue
            if name != "default" and name not in self.stack.resources_by_section["networks"]:
                text = f'undefined network "{name}" at {service.name}'
                self.findings.add_docker_rejection(
                    (given.value.file, given.line),
                    text,
                    message("stack_fix.declare_network", network=name),
                )
            aliases = [
                alias
                for alias in get_list_items(given.value.get_child("aliases"))
                if isinstance(alias.value, str)
            ]
            settings = (
                {
                    "aliases": YamlEntry(
                        given.line, given.col, copy_node_with_value(given.value, list(aliases))
                    )
                }
                if aliases
                else None
            )
            yield (
                sanitize_network_name(name),
                replace(given, value=copy_node_with_value(given.value, settings)),
            )

    def _translate_ports(self, service: StackService) -> Iterator[YamlNode]:
        for port in service.ports:
            key = (port.published or 0, port.protocol)
            other = (
                self.publishing_service_by_port.setdefault(key, service.name)
                if port.published
                else service.name
            )
            if other != service.name and port.mode != "host":
                detail = message(
                    "stack.port_conflict", service=service.name, other=other, port=port.published
                )
                self.findings.add_docker_rejection(
                    port.node, detail, message("stack_fix.change_port")
                )
                continue
            settings: dict[str, Scalar] = {
                "target": port.target,
                "published": port.published,
                "protocol": port.protocol,
            }
            settings["mode"] = port.mode
            yield copy_node_with_value(
                port.node,
                {
                    k: YamlEntry(port.node.line, port.node.col, copy_node_with_value(port.node, v))
                    for k, v in settings.items()
                    if v
                },
            )

    def _translate_placement(self, service: StackService) -> Iterator[tuple[str, YamlEntry]]:
        path = ("deploy", "placement")
        constraints = []
        for node in service.get_scalars_at_path(*path, "constraints"):
            try:
                if not parse_constraint(node.value).startswith(("node.id", "node.ip")):
                    constraints.append(node)
            except UnitError:
                detail = message(
                    "stack.invalid_constraint", constraint=str(node.value), service=service.name
                )
                self.findings.add_docker_rejection(
                    node, detail, message("stack_fix.constraint_syntax")
                )
        if constraints:
            yield (
                "constraints",
                YamlEntry(
                    constraints[0].line,
                    constraints[0].col,
                    copy_node_with_value(constraints[0], list(constraints)),
                ),
            )
        preferences = [
            node
            for node in get_list_items(service.get_yaml_node_at_path(*path, "preferences"))
            if re.match(
                r"(node|engine)\.labels\.", format_scalar((node.get_child("spread") or node).value)
            )
        ]
        if preferences:
            yield (
                "preferences",
                YamlEntry(
                    preferences[0].line, 1, copy_node_with_value(preferences[0], list(preferences))
                ),
            )
        maximum = service.get_yaml_node_at_path(*path, "max_replicas_per_node")
        if maximum is not None and maximum.value:
            yield "max_replicas_per_node", YamlEntry(maximum.line, maximum.col, maximum)

    def _translate_resources(self, service: StackService) -> Iterator[tuple[str, YamlEntry]]:
        for part in ("limits", "reservations"):
            given = service.get_yaml_node_at_path("deploy", "resources", part)
            settings: dict[str, YamlEntry] = {}
            for key, entry in get_mapping_entries(given).items():
                text = format_scalar(entry.value.value)
                if key == "cpus" and not re.fullmatch(r"[0-9]*\.?[0-9]+", text):
                    detail = message("stack.invalid_cpus", value=text, service=service.name)
                    self.findings.add_docker_rejection(
                        entry.value, detail, message("stack_fix.cpus_syntax")
                    )
                elif key == "cpus" and float(text):
                    settings[key] = replace(
                        entry, value=copy_node_with_value(entry.value, float(text))
                    )
                elif key == "memory" and int(text):
                    settings[key] = replace(
                        entry, value=copy_node_with_value(entry.value, f"{text}b")
                    )
                elif key == "pids" and text not in ("", "0"):
                    settings[key] = entry
            if settings and given is not None:
                yield part, YamlEntry(given.line, given.col, copy_node_with_value(given, settings))

    def _translate_policies(self, service: StackService) -> Iterator[tuple[str, YamlEntry]]:
        """Translate a service's restart, update, rollback, health check and stop settings.

        Yields a (scenario key, value) pair for each one that the stack file sets.
        """
        policy = service.get_yaml_node_at_path("deploy", "restart_policy")
        if policy is not None:
            yield (
                "restart_policy",
                YamlEntry(
                    policy.line,
                    policy.col,
                    copy_node_with_value(policy, _drop_null_and_zero_values(policy)),
                ),
            )
        elif service.get_text_at_path("restart"):
            yield from self._translate_restart_policy(service)
        for key in ("update_config", "rollback_config"):
            node = service.get_yaml_node_at_path("deploy", key)
            if node is not None:
                settings = {
                    key: entry
                    for key, entry in _drop_null_and_zero_values(node).items()
                    if key in _UPDATE_CONFIG_KEYS
                }
                yield key, YamlEntry(node.line, node.col, copy_node_with_value(node, settings))
        check = service.get_yaml_node_at_path("healthcheck")
        if check is not None:
            settings = {
                key: entry
                for key, entry in _drop_null_and_zero_values(check).items()
                if key != "test"
            }
            test = [
                format_scalar(node.value)
                for node in service.get_scalars_at_path("healthcheck", "test")
            ]
            if test[:1] == ["NONE"]:
                settings = {
                    "disable": YamlEntry(
                        check.line, check.col, copy_node_with_value(check, value=True)
                    )
                }
            elif test and not health_command_sends_request(tuple(test)):
                # The command itself is left out, because it can contain a password.
                no = copy_node_with_value(check, value=False)
                settings["calls_service"] = YamlEntry(check.line, check.col, no)
            if test or settings:
                yield (
                    "healthcheck",
                    YamlEntry(check.line, check.col, copy_node_with_value(check, settings)),
                )
        grace = service.get_yaml_node_at_path("stop_grace_period")
        if grace is not None and grace.value is not None:
            yield "stop_grace_period", YamlEntry(grace.line, grace.col, grace)

    def _translate_restart_policy(self, service: StackService) -> Iterator[tuple[str, YamlEntry]]:
        """Translate Compose's `restart`, which applies if there is no `restart_policy`."""
        node = service.get_yaml_node_at_path("restart")
        assert node is not None
        name, _, maximum = str(node.value).partition(":")
        if name == "no":
            detail = message("stack.ignored_restart", service=service.name)
            self.findings.add(
                FINDING_IGNORED_SETTING, node, detail, message("stack_fix.restart_policy")
            )
        elif name == "on-failure":
            settings = {
                "condition": YamlEntry(
                    node.line, node.col, copy_node_with_value(node, "on-failure")
                )
            }
            if maximum.isdigit():
                settings["max_attempts"] = YamlEntry(
                    node.line, node.col, copy_node_with_value(node, int(maximum))
                )
            yield (
                "restart_policy",
                YamlEntry(node.line, node.col, copy_node_with_value(node, settings)),
            )

    def translate_networks(self) -> dict[str, YamlEntry]:
        """Return the scenario settings of the networks in use, by name."""
        entries: dict[str, YamlEntry] = {}
        for service in self.stack.services.values():
            for name, given in service.networks.items():
                external = self.stack.is_external("networks", name)
                if (
                    external
                    and self.stack.get_external_name("networks", name) in NODE_LOCAL_NETWORKS
                ):
                    continue
                if sanitize_network_name(name) not in entries:
                    entry = self.stack.resources_by_section["networks"].get(name) or given
                    settings = dict(self._translate_network(name, entry.value))
                    entries[sanitize_network_name(name)] = replace(
                        entry, value=copy_node_with_value(entry.value, settings)
                    )
        return entries

    def _translate_network(self, name: str, node: YamlNode) -> Iterator[tuple[str, YamlEntry]]:
        network_settings = {key: entry.value for key, entry in get_mapping_entries(node).items()}
        driver = network_settings.get("driver")
        if (
            driver is not None
            and driver.value not in (None, "", "overlay")
            and not self.stack.is_external("networks", name)
        ):
            detail = message("stack.local_driver", driver=str(driver.value), network=name)
            self.findings.add_docker_rejection(driver, detail, message("stack_fix.overlay_driver"))
        for key in ("internal", "attachable"):
            if key in network_settings and network_settings[key].value is True:
                yield (
                    key,
                    YamlEntry(
                        network_settings[key].line, network_settings[key].col, network_settings[key]
                    ),
                )
        options = get_mapping_entries(network_settings.get("driver_opts"))
        encrypted, mtu = options.get("encrypted"), options.get("com.docker.network.driver.mtu")
        if encrypted is not None and format_scalar(encrypted.value.value).lower() not in (
            "false",
            "0",
        ):
            yield (
                "encrypted",
                replace(encrypted, value=copy_node_with_value(encrypted.value, value=True)),
            )
        if mtu is not None and format_scalar(mtu.value.value).isdigit():
            yield (
                "mtu",
                replace(
                    mtu, value=copy_node_with_value(mtu.value, int(format_scalar(mtu.value.value)))
                ),
            )
        for config in get_list_items((network_settings.get("ipam") or node).get_child("config")):
            subnet = config.get_child("subnet")
            block = _parse_subnet(format_scalar(subnet.value)) if subnet is not None else None
            if subnet is not None and block:
                yield (
                    "subnet",
                    YamlEntry(subnet.line, subnet.col, copy_node_with_value(subnet, block)),
                )
                return


def _drop_null_and_zero_values(node: YamlNode) -> dict[str, YamlEntry]:
    """Return the entries of a YAML mapping without those that Docker treats as unset.

    These are null values, zero durations such as `0s`, and `retries: 0`.
    """
    return {
        key: entry
        for key, entry in get_mapping_entries(node).items()
        if entry.value.value is not None
        and not (
            isinstance(entry.value.value, str)
            and ZERO_DURATION_PATTERN.fullmatch(entry.value.value)
        )
        and not (key == "retries" and not entry.value.value)
    }


def sanitize_network_name(name: str) -> str:
    """Convert a Docker network name to a name that is valid for a network in a scenario.

    Invalid characters, such as dots, become hyphens. A reserved name such as `ingress` gets the
    suffix `-net`.
    """
    plain = (_INVALID_NAME_CHARS_PATTERN.sub("-", name).strip("-_") or "network")[:60]
    return (
        f"{plain}-net" if plain in (*NODE_LOCAL_NETWORKS, "ingress", "docker_gwbridge") else plain
    )


def _parse_subnet(text: str) -> str | None:
    try:
        subnet = IPv4Network(text, strict=False)
    except ValueError:
        return None
    return str(subnet) if "/" in text and subnet.prefixlen <= 30 else None


def read_open_file_limit(service: StackService) -> int | None:
    """Return the `ulimits.nofile` that applies to a service's program, or None if none is set."""
    kind = "hard" if "open_files" in identify_service(service).facts else "soft"
    text = service.get_text_at_path("ulimits", "nofile", kind) or service.get_text_at_path(
        "ulimits", "nofile"
    )
    if text == "-1":  # Unlimited.
        return MAX_OPEN_FILES
    return min(max(int(text), MIN_OPEN_FILES), MAX_OPEN_FILES) if text.isdecimal() else None
