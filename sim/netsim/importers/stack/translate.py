"""Translates a stack to scenario keys. Each value keeps its line in the stack file.

Scenarios use Docker's own keys wherever possible. This module handles the differences, and reports
settings that the Docker CLI accepts but the daemon rejects.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from ipaddress import IPv4Network

from netsim.core.messages import message
from netsim.core.units import UnitError
from netsim.importers.stack.finding_log import IGNORED, FindingLog
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.normalize import at, items, listed
from netsim.importers.stack.scalars import as_text
from netsim.importers.stack.service import StackService
from netsim.scenario.schema.services import parse_constraint
from netsim.scenario.schema.types import NAME
from netsim.scenario.yaml_tree import Scalar, YamlEntry, YamlNode

#: Networks that exist on every node. A stack refers to them as external networks.
OF_NODES = ("host", "bridge", "none")
_ZERO = re.compile(r"(0+(\.0*)?(ns|us|µs|ms|s|m|h)?)+")
_LATIN = re.compile(r"[^a-zA-Z0-9_-]+")
_RESERVED = ("outside", "leader")
_UPDATE = ("parallelism", "delay", "failure_action", "monitor", "max_failure_ratio", "order")


@dataclass(slots=True)
class Translation:
    """Translates the services and networks of a stack to scenario keys.

    Attributes:
        stack: The stack to translate.
        findings: Receives the settings that the Docker daemon rejects or ignores.
        names: The name in the scenario of each service. Filled by `translate_services`.
        port_owners: The first service that publishes each port and protocol.
    """

    stack: Stack
    notes: FindingLog
    names: dict[str, str] = field(default_factory=dict)
    taken: dict[tuple[int, str], str] = field(default_factory=dict)

    def services(self) -> dict[str, YamlEntry]:
        """Return the scenario settings of all services by name."""
        for name in self.stack.services:
            self.names[name] = self._name(name)
        return {
            self.names[name]: replace(
                service.entry, value=at(service.node, dict(self._service(service)))
            )
            for name, service in self.stack.services.items()
        }

    def _name(self, name: str) -> str:
        if NAME.fullmatch(name) and name not in _RESERVED:
            return name
        other = (_LATIN.sub("-", name).strip("-_") or "service")[:55]
        other = f"{other}-service" if other in _RESERVED or other in self.names.values() else other
        if name not in _RESERVED:
            detail = message("stack.invalid_service_name", service=name)
            fix = message("stack_fix.rename_service", name=other)
            self.notes.refuse(self.stack.services[name].place, detail, fix)
        return other

    def _service(self, service: StackService) -> Iterator[tuple[str, YamlEntry]]:
        """Yield the scenario keys of one service with their values."""
        place = service.entry

        def entry(
            node: YamlNode, value: Scalar | list[YamlNode] | dict[str, YamlEntry]
        ) -> YamlEntry:
            return YamlEntry(node.line, node.col, at(node, value))

        if service.image:
            image = service.at("image") or service.node
            yield "image", entry(image, {"name": entry(image, service.image)})
        for word in ("mode", "replicas"):
            node = service.at("deploy", word)
            if (
                node is not None
                and node.value is not None
                and not (word == "replicas" and "global" in service.mode)
            ):
                yield word, entry(node, node.value)
        yield "networks", replace(place, value=at(service.node, dict(self._networks(service))))
        dnsrr = service.at("deploy", "endpoint_mode")
        meshed = [port for port in service.ports if port.mode != "host"]
        if dnsrr is not None and dnsrr.value == "dnsrr":
            if meshed:
                detail = message("stack.dnsrr_with_ingress", service=service.name)
                self.notes.refuse(dnsrr, detail, message("stack_fix.host_mode"))
            else:
                yield "endpoint_mode", entry(dnsrr, "dnsrr")
        ports = list(self._ports(service))
        if ports:
            yield "ports", replace(place, value=at(service.node, ports))
        placement = dict(self._placement(service))
        if placement:
            node = service.at("deploy", "placement") or service.node
            yield "placement", entry(node, placement)
        resources = dict(self._resources(service))
        if resources:
            node = service.at("deploy", "resources") or service.node
            yield "resources", entry(node, resources)
        yield from self._policies(service)

    def _networks(self, service: StackService) -> Iterator[tuple[str, YamlEntry]]:
        for name, given in service.networks.items():
            outer = self.stack.outer_name("networks", name)
            if outer in OF_NODES and self.stack.is_external("networks", name):
                yield outer, replace(given, value=at(given.value, None))
                continue
            if name != "default" and name not in self.stack.sections["networks"]:
                text = f'undefined network "{name}" at {service.name}'
                self.notes.refuse(
                    (given.value.file, given.line),
                    text,
                    message("stack_fix.declare_network", network=name),
                )
            aliases = [
                one for one in listed(given.value.child("aliases")) if isinstance(one.value, str)
            ]
            settings = (
                {"aliases": YamlEntry(given.line, given.col, at(given.value, list(aliases)))}
                if aliases
                else None
            )
            yield network_name(name), replace(given, value=at(given.value, settings))

    def _ports(self, service: StackService) -> Iterator[YamlNode]:
        for port in service.ports:
            key = (port.published or 0, port.protocol)
            other = self.taken.setdefault(key, service.name) if port.published else service.name
            if other != service.name and port.mode != "host":
                detail = message(
                    "stack.port_conflict", service=service.name, other=other, port=port.published
                )
                self.notes.refuse(port.node, detail, message("stack_fix.change_port"))
                continue
            words: dict[str, Scalar] = {
                "target": port.target,
                "published": port.published,
                "protocol": port.protocol,
            }
            words["mode"] = port.mode
            yield at(
                port.node,
                {
                    k: YamlEntry(port.node.line, port.node.col, at(port.node, v))
                    for k, v in words.items()
                    if v
                },
            )

    def _placement(self, service: StackService) -> Iterator[tuple[str, YamlEntry]]:
        path = ("deploy", "placement")
        constraints = []
        for node in service.texts(*path, "constraints"):
            try:
                if not parse_constraint(node.value).startswith("node.id"):
                    constraints.append(node)
            except UnitError:
                detail = message(
                    "stack.invalid_constraint", constraint=str(node.value), service=service.name
                )
                self.notes.refuse(node, detail, message("stack_fix.constraint_syntax"))
        if constraints:
            yield (
                "constraints",
                YamlEntry(
                    constraints[0].line, constraints[0].col, at(constraints[0], list(constraints))
                ),
            )
        preferences = [
            node
            for node in listed(service.at(*path, "preferences"))
            if re.match(r"(node|engine)\.labels\.", as_text((node.child("spread") or node).value))
        ]
        if preferences:
            yield (
                "preferences",
                YamlEntry(preferences[0].line, 1, at(preferences[0], list(preferences))),
            )
        most = service.at(*path, "max_replicas_per_node")
        if most is not None and most.value:
            yield "max_replicas_per_node", YamlEntry(most.line, most.col, most)

    def _resources(self, service: StackService) -> Iterator[tuple[str, YamlEntry]]:
        for part in ("limits", "reservations"):
            given = service.at("deploy", "resources", part)
            words: dict[str, YamlEntry] = {}
            for word, entry in items(given).items():
                text = as_text(entry.value.value)
                if word == "cpus" and not re.fullmatch(r"[0-9]*\.?[0-9]+", text):
                    detail = message("stack.invalid_cpus", value=text, service=service.name)
                    self.notes.refuse(entry.value, detail, message("stack_fix.cpus_syntax"))
                elif word == "cpus" and float(text):
                    words[word] = replace(entry, value=at(entry.value, float(text)))
                elif word == "memory" and int(text):
                    words[word] = replace(entry, value=at(entry.value, f"{text}b"))
                elif word == "pids" and text not in ("", "0"):
                    words[word] = entry
                elif word in ("devices", "generic_resources"):
                    detail = message("stack.devices", service=service.name)
                    self.notes.add("DEVICES", (entry.value.file, entry.line), detail)
            if words and given is not None:
                yield part, YamlEntry(given.line, given.col, at(given, words))

    def _policies(self, service: StackService) -> Iterator[tuple[str, YamlEntry]]:
        """Yield the restart, update, rollback and health check settings."""
        policy = service.at("deploy", "restart_policy")
        if policy is not None:
            yield "restart_policy", YamlEntry(policy.line, policy.col, at(policy, _filled(policy)))
        elif service.text("restart"):
            yield from self._restart(service)
        for word in ("update_config", "rollback_config"):
            node = service.at("deploy", word)
            if node is not None:
                words = {key: entry for key, entry in _filled(node).items() if key in _UPDATE}
                yield word, YamlEntry(node.line, node.col, at(node, words))
        check = service.at("healthcheck")
        if check is not None:
            words = {key: entry for key, entry in _filled(check).items() if key != "test"}
            test = [as_text(node.value) for node in service.texts("healthcheck", "test")]
            if test[:1] == ["NONE"]:
                words = {"disable": YamlEntry(check.line, check.col, at(check, value=True))}
            if test or words:
                yield "healthcheck", YamlEntry(check.line, check.col, at(check, words))
        grace = service.at("stop_grace_period")
        if grace is not None and grace.value is not None:
            yield "stop_grace_period", YamlEntry(grace.line, grace.col, grace)

    def _restart(self, service: StackService) -> Iterator[tuple[str, YamlEntry]]:
        """Translate Compose's `restart`, which applies if there is no `restart_policy`."""
        node = service.at("restart")
        assert node is not None
        name, _, most = str(node.value).partition(":")
        if name == "no":
            detail = message("stack.ignored_restart", service=service.name)
            self.notes.add(IGNORED, node, detail, message("stack_fix.restart_policy"))
        elif name == "on-failure":
            words = {"condition": YamlEntry(node.line, node.col, at(node, "on-failure"))}
            if most.isdigit():
                words["max_attempts"] = YamlEntry(node.line, node.col, at(node, int(most)))
            yield "restart_policy", YamlEntry(node.line, node.col, at(node, words))

    def networks(self) -> dict[str, YamlEntry]:
        """Return the scenario settings of the networks in use, by name."""
        entries: dict[str, YamlEntry] = {}
        for service in self.stack.services.values():
            for name, given in service.networks.items():
                external = self.stack.is_external("networks", name)
                if external and self.stack.outer_name("networks", name) in OF_NODES:
                    continue
                if network_name(name) not in entries:
                    entry = self.stack.sections["networks"].get(name) or given
                    words = dict(self._network(name, entry.value))
                    entries[network_name(name)] = replace(entry, value=at(entry.value, words))
        return entries

    def _network(self, name: str, node: YamlNode) -> Iterator[tuple[str, YamlEntry]]:
        said = {key: entry.value for key, entry in items(node).items()}
        driver = said.get("driver")
        if (
            driver is not None
            and driver.value not in (None, "", "overlay")
            and not self.stack.is_external("networks", name)
        ):
            detail = message("stack.local_driver", driver=str(driver.value), network=name)
            self.notes.refuse(driver, detail, message("stack_fix.overlay_driver"))
        for word in ("internal", "attachable"):
            if word in said and said[word].value is True:
                yield word, YamlEntry(said[word].line, said[word].col, said[word])
        options = items(said.get("driver_opts"))
        encrypted, mtu = options.get("encrypted"), options.get("com.docker.network.driver.mtu")
        if encrypted is not None and as_text(encrypted.value.value).lower() not in ("false", "0"):
            yield "encrypted", replace(encrypted, value=at(encrypted.value, value=True))
        if mtu is not None and as_text(mtu.value.value).isdigit():
            yield "mtu", replace(mtu, value=at(mtu.value, int(as_text(mtu.value.value))))
        for config in listed((said.get("ipam") or node).child("config")):
            subnet = config.child("subnet")
            block = _subnet(as_text(subnet.value)) if subnet is not None else None
            if subnet is not None and block:
                yield "subnet", YamlEntry(subnet.line, subnet.col, at(subnet, block))
                return


def _filled(node: YamlNode) -> dict[str, YamlEntry]:
    """Return a mapping's entries without nulls and zeros, which select the default."""
    return {
        key: entry
        for key, entry in items(node).items()
        if entry.value.value is not None
        and not (isinstance(entry.value.value, str) and _ZERO.fullmatch(entry.value.value))
        and not (key == "retries" and not entry.value.value)
    }


def network_name(name: str) -> str:
    """Convert a Docker network name, which can contain dots, to a scenario name."""
    plain = (_LATIN.sub("-", name).strip("-_") or "network")[:60]
    return f"{plain}-net" if plain in (*OF_NODES, "ingress", "docker_gwbridge") else plain


def _subnet(text: str) -> str | None:
    try:
        subnet = IPv4Network(text, strict=False)
    except ValueError:
        return None
    return str(subnet) if "/" in text and subnet.prefixlen <= 30 else None
