"""What a stack says, in the words of a scenario; each value keeps its line in the stack file.

The two languages share most words, since scenarios take Docker's. Here is what differs, and what the client takes but the engines refuse.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from ipaddress import IPv4Network

from netsim.core.units import UnitError
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.normalize import at, items, listed
from netsim.importers.stack.notes import Notes
from netsim.importers.stack.scalars import as_text
from netsim.importers.stack.service import StackService
from netsim.scenario.schema.services import parse_constraint
from netsim.scenario.schema.types import NAME
from netsim.scenario.yaml_tree import Scalar, YamlEntry, YamlNode

#: Networks that every node has, which a stack names as external ones.
OF_NODES = ("host", "bridge", "none")
_ZERO = re.compile(r"(0+(\.0*)?(ns|us|µs|ms|s|m|h)?)+")
_LATIN = re.compile(r"[^a-zA-Z0-9_-]+")
_RESERVED = ("outside", "leader")
_UPDATE = ("parallelism", "delay", "failure_action", "monitor", "max_failure_ratio", "order")


@dataclass(slots=True)
class Translation:
    """Services and networks of a stack as a scenario has them. ``names``: of services and networks, where they had to change."""

    stack: Stack
    notes: Notes
    names: dict[str, str] = field(default_factory=dict)
    taken: dict[tuple[int, str], str] = field(default_factory=dict)

    def services(self) -> dict[str, YamlEntry]:
        """All services, by name."""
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
            text = f"the engines refuse the service {name}: names are letters, digits, - and _"
            self.notes.refuse(self.stack.services[name].place, text, f"{other} here")
        return other

    def _service(self, service: StackService) -> Iterator[tuple[str, YamlEntry]]:
        """Word by word."""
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
                text = f"the engines refuse {service.name}: endpoint_mode dnsrr has no virtual address for ports in the mesh"
                self.notes.refuse(
                    dnsrr, text, "publish them with mode: host, or leave out endpoint_mode"
                )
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
            if (
                name != "default"
                and self.stack.network(name) is None
                and name not in self.stack.sections["networks"]
            ):
                text = f'undefined network "{name}" at {service.name}'
                self.notes.refuse(
                    (given.value.file, given.line), text, f"declare it: networks: {{{name}: {{}}}}"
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
                text = f"the engines refuse {service.name}: {other} publishes port {port.published} already"
                self.notes.refuse(port.node, text, "give one of them another port")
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
            except UnitError as error:
                text = f"the engines refuse the constraint {node.value} of {service.name}"
                self.notes.refuse(node, text, f"write {error.expected}")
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
                    what = f"the engines refuse {text} processors of {service.name}"
                    self.notes.refuse(entry.value, what, 'write a number of cores, like "0.5"')
                elif word == "cpus" and float(text):
                    words[word] = replace(entry, value=at(entry.value, float(text)))
                elif word == "memory" and int(text):
                    words[word] = replace(entry, value=at(entry.value, f"{text}b"))
                elif word == "pids" and text not in ("", "0"):
                    words[word] = entry
                elif word in ("devices", "generic_resources"):
                    what = f"{service.name} asks for devices: which nodes have them no file says, so it is placed as if all had"
                    self.notes.add("DEVICES", (entry.value.file, entry.line), what)
            if words and given is not None:
                yield part, YamlEntry(given.line, given.col, at(given, words))

    def _policies(self, service: StackService) -> Iterator[tuple[str, YamlEntry]]:
        """What happens when tasks end, are replaced, or are unwell."""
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
                words = {"disable": YamlEntry(check.line, check.col, at(check, True))}
            if test or words:
                yield "healthcheck", YamlEntry(check.line, check.col, at(check, words))
        grace = service.at("stop_grace_period")
        if grace is not None and grace.value is not None:
            yield "stop_grace_period", YamlEntry(grace.line, grace.col, grace)

    def _restart(self, service: StackService) -> Iterator[tuple[str, YamlEntry]]:
        """Compose's own word counts where deploy has no restart_policy, but for ``no``."""
        node = service.at("restart")
        assert node is not None
        name, _, most = str(node.value).partition(":")
        if name == "no":
            text = f"restart: no at {service.name} is left out: the swarm replaces every task that ends"
            self.notes.ignore(node, text, "write deploy.restart_policy.condition: none")
        elif name == "on-failure":
            words = {"condition": YamlEntry(node.line, node.col, at(node, "on-failure"))}
            if most.isdigit():
                words["max_attempts"] = YamlEntry(node.line, node.col, at(node, int(most)))
            yield "restart_policy", YamlEntry(node.line, node.col, at(node, words))

    def networks(self) -> dict[str, YamlEntry]:
        """The networks that services use, by name."""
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
            text = f"the engines refuse the driver {driver.value} of the network {name}: services need one that spans the swarm"
            self.notes.refuse(driver, text, "write driver: overlay, or leave it out")
        for word in ("internal", "attachable"):
            if word in said and said[word].value is True:
                yield word, YamlEntry(said[word].line, said[word].col, said[word])
        options = items(said.get("driver_opts"))
        encrypted, mtu = options.get("encrypted"), options.get("com.docker.network.driver.mtu")
        if encrypted is not None and as_text(encrypted.value.value).lower() not in ("false", "0"):
            yield "encrypted", replace(encrypted, value=at(encrypted.value, True))
        if mtu is not None and as_text(mtu.value.value).isdigit():
            yield "mtu", replace(mtu, value=at(mtu.value, int(as_text(mtu.value.value))))
        for config in listed((said.get("ipam") or node).child("config")):
            subnet = config.child("subnet")
            block = _subnet(as_text(subnet.value)) if subnet is not None else None
            if subnet is not None and block:
                yield "subnet", YamlEntry(subnet.line, subnet.col, at(subnet, block))
                return


def _filled(node: YamlNode) -> dict[str, YamlEntry]:
    """Without what says nothing: durations of 0, which stand for the default, and words that are null."""
    return {
        key: entry
        for key, entry in items(node).items()
        if entry.value.value is not None
        and not (isinstance(entry.value.value, str) and _ZERO.fullmatch(entry.value.value))
        and not (key == "retries" and not entry.value.value)
    }


def network_name(name: str) -> str:
    """A network's name here: Docker allows dots."""
    plain = (_LATIN.sub("-", name).strip("-_") or "network")[:60]
    return f"{plain}-net" if plain in (*OF_NODES, "ingress", "docker_gwbridge") else plain


def _subnet(text: str) -> str | None:
    try:
        subnet = IPv4Network(text, strict=False)
    except ValueError:
        return None
    return str(subnet) if "/" in text and subnet.prefixlen <= 30 else None
