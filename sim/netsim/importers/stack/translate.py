"""Translates a stack to scenario keys. Each value keeps its line in the stack file.

Scenarios use Docker's own keys wherever possible. This module handles the differences, and reports
settings that the Docker CLI accepts but the daemon rejects.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Any

from pydantic import ValidationError

from netsim.core.messages import message
from netsim.core.units import UnitError
from netsim.importers.stack.container_facts import infer_stop_behavior, infer_stop_exit_code
from netsim.importers.stack.conventions import (
    has_finished,
    is_singleton,
)
from netsim.importers.stack.external import list_unreachable_ports
from netsim.importers.stack.finding_log import FINDING_IGNORED_SETTING, FindingLog
from netsim.importers.stack.host_names import list_dns_names
from netsim.importers.stack.interpolation import load_compose_schema
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.merge import QUANTITY_KEYS, ZERO_DURATION_PATTERN
from netsim.importers.stack.names import (
    RESERVED_SERVICE_NAMES,
    choose_free_name,
    name_alias,
    name_network,
    sanitize_name,
)
from netsim.importers.stack.needs import NeedFinder
from netsim.importers.stack.network_settings import (
    check_interface_name,
    translate_driver_options,
    translate_subnets,
)
from netsim.importers.stack.normalize import (
    get_list_items,
    get_mapping_entries,
    make_entry,
    make_node,
    normalize_key_value_pairs,
)
from netsim.importers.stack.programs import (
    correct_role_of_namesake,
    identify_service,
    identify_software_from_settings,
    read_service_options,
)
from netsim.importers.stack.proxies import list_proxies
from netsim.importers.stack.replica_sets import list_replica_sets
from netsim.importers.stack.scalars import convert_duration, format_scalar, is_duration, parse_cpus
from netsim.importers.stack.service import StackService, get_min_resource
from netsim.importers.stack.storage import (
    classify_storage,
)
from netsim.scenario.health_commands import health_command_sends_request, redact_health_command
from netsim.scenario.ignore_rules import NETSIM_EXTENSION_KEY
from netsim.scenario.schema.placement import MAX_OPEN_FILES, MIN_OPEN_FILES, parse_constraint
from netsim.scenario.schema.sysctls import Sysctls
from netsim.scenario.schema.types import NAME_REGEX
from netsim.scenario.yaml_tree import Scalar, YamlEntry, YamlNode

_LOCAL_DRIVERS = ("bridge", "host", "null", "macvlan", "ipvlan")
#: The largest values that a scenario takes. Larger ones make no difference.
_MAX_BY_KEY = {"retries": 1000, "max_attempts": 10**6, "parallelism": 10**6, "pids": 10**7}
#: Docker's schema allows any text for these keys, but the conversion or the daemon does not.
_CHOICES_BY_KEY = {
    "mode": ("replicated", "global", "replicated-job", "global-job"),
    "endpoint_mode": ("vip", "dnsrr"),
    "condition": ("any", "on-failure", "none"),
    "failure_action": ("pause", "continue", "rollback"),
    "order": ("stop-first", "start-first"),
}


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
    _needs: NeedFinder = field(init=False)

    def __post_init__(self) -> None:
        self._needs = NeedFinder(self.stack)

    def translate_services(self) -> dict[str, YamlEntry]:
        """Return the scenario settings of all services by name."""
        for name in self.stack.services:
            self.names[name] = self._sanitize_service_name(name)
        return {
            self.names[name]: service.entry.with_value(dict(self._translate_service(service)))
            for name, service in self.stack.services.items()
        }

    def translate_replica_sets(self) -> dict[str, dict[str, Any]]:
        """Return the scenario settings of all replica sets. Call `translate_services` first."""
        return {each.name: each.to_settings(self.names) for each in list_replica_sets(self.stack)}

    def _sanitize_service_name(self, name: str) -> str:
        if NAME_REGEX.fullmatch(name) and name not in RESERVED_SERVICE_NAMES:
            return name
        other = sanitize_name(name, "service")[:55]
        if other in RESERVED_SERVICE_NAMES or other in self.names.values():
            other += "-service"
        other = choose_free_name(other, {*list_dns_names(self.stack), *self.names.values()})
        if name not in RESERVED_SERVICE_NAMES:
            detail = message("stack.invalid_service_name", service=name)
            fix = message("stack_fix.rename_service", name=other)
            self.findings.add_docker_rejection(self.stack.services[name].location, detail, fix)
        return other

    def _translate_service(self, service: StackService) -> Iterator[tuple[str, YamlEntry]]:
        """Yield the (key, value) pairs that describe one stack file service in a scenario."""
        yield from self._translate_image(service)
        yield from self._translate_scale(service)
        attachments = dict(self._translate_network_attachments(service))
        yield "networks", service.entry.with_value(attachments)
        yield from self._translate_endpoint_mode(service)
        if ports := list(self._translate_ports(service)):
            yield "ports", service.entry.with_value(ports)
        if placement := dict(self._translate_placement(service)):
            yield "placement", _locate(service, "deploy", "placement").to_entry(placement)
        if resources := dict(self._translate_resources(service)):
            yield "resources", _locate(service, "deploy", "resources").to_entry(resources)
        if (nofile := read_open_file_limit(service)) is not None:
            yield "ulimits", make_entry(_locate(service, "ulimits"), {"nofile": nofile})
        if sysctls := dict(_read_sysctls(service)):
            yield "sysctls", make_entry(_locate(service, "sysctls"), sysctls)
        yield from self._translate_software(service)
        yield from self._translate_policies(service)

    def _translate_scale(self, service: StackService) -> Iterator[tuple[str, YamlEntry]]:
        proxy = list_proxies(self.stack).get(service.name)
        if has_finished(service) or (proxy and not proxy.can_serve):
            yield "replicas", service.node.to_entry(0)
            return
        keys = ("mode",) if "global" in service.mode else ("mode", "replicas")
        replicas = service.get_yaml_node_at_path("deploy", "replicas")
        if "replicas" not in keys and replicas and replicas.value is not None:
            detail = message("stack.global_with_replicas", service=service.name)
            self.findings.add_docker_rejection(
                replicas, detail, message("stack_fix.mode_or_replicas")
            )
        for key in keys:
            node = service.get_yaml_node_at_path("deploy", key)
            if node and node.value is not None and self._check_choice(service, key, node):
                yield key, node.to_entry(node.value)

    def _check_choice(self, service: StackService, key: str, node: YamlNode) -> bool:
        """Return whether a key can have this value. If not, report that Docker rejects it."""
        choices = _CHOICES_BY_KEY.get(key)
        if choices is None or node.value in choices:
            return True
        if node.value:  # An empty text selects the default.
            value = str(node.value)
            detail = message("stack.invalid_choice", service=service.name, key=key, value=value)
            fix = message("stack_fix.choose_value", values=choices)
            self.findings.add_docker_rejection(node, detail, fix)
        return False

    def _read_policy(
        self, service: StackService, node: YamlNode, keeps_zero: str = ""
    ) -> dict[str, YamlEntry]:
        """Return the keys of a restart or update policy that are set, and that Docker accepts."""
        given = _read_settings(node, keeps_zero=keeps_zero)
        return {k: v for k, v in given.items() if self._check_choice(service, k, v.value)}

    def _translate_image(self, service: StackService) -> Iterator[tuple[str, YamlEntry]]:
        image: dict[str, Any] = {"name": service.image} if service.image else {}
        stop = infer_stop_behavior(service)
        if stop and stop.outcome != "unknown":
            image["shutdown_time"] = "0s" if stop.outcome == "cuts" else None
        exit_code = infer_stop_exit_code(service)
        if exit_code is not None:
            image["stop_exit_code"] = exit_code
        if needs := self._needs.find_start_needs(service):
            place = YamlNode(*needs.location, 1, None)
            image["needs"] = self._list_names(place, needs.services)
            image["if_unavailable"] = place.to_entry("wait" if needs.waits else "exit")
            if needs.max_wait_s:
                image["max_wait"] = place.to_entry(f"{needs.max_wait_s:g}s")
        if image:
            yield "image", make_entry(_locate(service, "image"), image)

    def _list_names(self, place: YamlNode, names: Sequence[str]) -> YamlEntry:
        return make_entry(place, [self.names.get(name, name) for name in names])

    def _translate_endpoint_mode(self, service: StackService) -> Iterator[tuple[str, YamlEntry]]:
        mode = _locate(service, "deploy", "endpoint_mode")
        mode = mode.with_value(mode.value.lower() if isinstance(mode.value, str) else None)
        if not self._check_choice(service, "endpoint_mode", mode) or mode.value == "vip":
            return
        if any(port.mode != "host" for port in service.ports):
            detail = message("stack.dnsrr_with_ingress", service=service.name)
            self.findings.add_docker_rejection(mode, detail, message("stack_fix.host_mode"))
        else:
            yield "endpoint_mode", mode.to_entry("dnsrr")

    def _translate_software(self, service: StackService) -> Iterator[tuple[str, YamlEntry]]:
        """Yield the facts about a service's program that its image does not imply."""
        if software := identify_software_from_settings(service):
            yield "software", service.node.to_entry(software)
        if role := service.get_yaml_node_at_path(NETSIM_EXTENSION_KEY, "role"):
            yield "role", role.to_entry(role.value)
        elif corrected := correct_role_of_namesake(service):
            yield "role", service.node.to_entry(corrected)
        if options := read_service_options(service).values:
            yield "software_options", make_entry(service.node, options)
        program = identify_service(service)
        storage = classify_storage(self.stack, service)
        default_storage = "local" if program.is_stateful and service.image else "none"
        if storage != default_storage:
            yield "storage", service.node.to_entry(storage)
        if is_singleton(service) and not program.is_singleton:
            yield "singleton", service.node.to_entry(value=True)

    def _translate_network_attachments(
        self, service: StackService
    ) -> Iterator[tuple[str, YamlEntry]]:
        for name, given in service.networks.items():
            if self.stack.is_node_local(name):
                yield self.stack.get_external_name("networks", name), given.with_value(None)
                continue
            if name != "default" and name not in self.stack.resources_by_section["networks"]:
                text = f'undefined network "{name}" at {service.name}'
                fix = message("stack_fix.declare_network", network=name)
                self.findings.add_docker_rejection(given.location, text, fix)
            check_interface_name(service.name, given.value, self.findings)
            items = get_list_items(given.value.get_child("aliases"))
            aliases = [x.with_value(name_alias(x.value)) for x in items if isinstance(x.value, str)]
            settings = {"aliases": given.with_value(aliases)} if aliases else None
            yield name_network(self.stack, name), given.with_value(settings)

    def _translate_ports(self, service: StackService) -> Iterator[YamlNode]:
        for port in service.ports:
            if port in list_unreachable_ports(self.stack, service):
                detail = message("stack.unreachable_port", service=service.name, port=port.target)
                self.findings.add("unreachable-port", port.node, detail)
                continue
            key = (port.published or 0, port.protocol)
            other = self.publishing_service_by_port.setdefault(key, service.name)
            if port.published and other != service.name and port.mode != "host":
                detail = message(
                    "stack.port_conflict", service=service.name, other=other, port=port.published
                )
                self.findings.add_docker_rejection(
                    port.node, detail, message("stack_fix.change_port")
                )
                continue
            keys = ("target", "published", "protocol", "mode")
            yield make_node(port.node, {x: getattr(port, x) for x in keys if getattr(port, x)})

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
            yield "constraints", constraints[0].to_entry(constraints)
        preferences = [
            node
            for node in get_list_items(service.get_yaml_node_at_path(*path, "preferences"))
            if re.match(
                r"(?i)(node|engine)\.labels\.",
                format_scalar((node.get_child("spread") or node).value),
            )
        ]
        if preferences:
            yield "preferences", replace(preferences[0].to_entry(preferences), col=1)
        maximum = service.get_yaml_node_at_path(*path, "max_replicas_per_node")
        if maximum is not None and maximum.value:
            yield "max_replicas_per_node", maximum.to_entry(maximum.value)

    def _translate_resources(self, service: StackService) -> Iterator[tuple[str, YamlEntry]]:
        for part in ("limits", "reservations"):
            given = service.get_yaml_node_at_path("deploy", "resources", part)
            settings: dict[str, YamlEntry] = {}
            for key, entry in get_mapping_entries(given).items():
                text = format_scalar(entry.value.value)
                amount = int(text) if key == "memory" else parse_cpus(text)
                if key == "cpus" and amount is None:
                    detail = message("stack.invalid_cpus", value=text, service=service.name)
                    self.findings.add_docker_rejection(
                        entry.value, detail, message("stack_fix.cpus_syntax")
                    )
                elif key in ("cpus", "memory") and 0 < (amount or 0) < get_min_resource(key):
                    detail = message("stack.tiny_resource", key=key, service=service.name)
                    fix = message("stack_fix.min_resource", key=key, least=get_min_resource(key))
                    self.findings.add_docker_rejection(entry.value, detail, fix)
                elif key == "cpus" and amount:
                    settings[key] = entry.with_value(amount)
                elif key == "memory" and int(text):
                    settings[key] = entry.with_value(f"{text}b")
                elif key == "pids" and amount:
                    settings[key] = entry.with_value(min(int(amount), _MAX_BY_KEY[key]))
            if settings and given is not None:
                yield part, given.to_entry(settings)

    def _translate_policies(self, service: StackService) -> Iterator[tuple[str, YamlEntry]]:
        """Translate a service's restart, update, rollback, health check and stop settings.

        Yields a (scenario key, value) pair for each one that the stack file sets.
        """
        if policy := service.get_yaml_node_at_path("deploy", "restart_policy"):
            yield "restart_policy", policy.to_entry(self._read_policy(service, policy, "delay"))
        elif restart := service.get_yaml_node_at_path("restart"):
            yield from self._translate_restart_policy(service.name, restart)
        for key in ("update_config", "rollback_config"):
            if node := service.get_yaml_node_at_path("deploy", key):
                given = self._read_policy(service, node)
                known = load_compose_schema()["kinds"]["update"]
                yield key, node.to_entry({k: given[k] for k in given if k in known})
        if check := service.healthcheck:
            # The command itself is left out, because it can contain a password.
            settings = {k: v for k, v in _read_settings(check).items() if k != "test"}
            test = service.health_test
            if test and test[0] == "NONE":
                settings = {"disable": check.to_entry(value=True)}
            elif test and not health_command_sends_request(test):
                settings["test"] = check.to_entry(redact_health_command(test))
            if needs := self._needs.list_check_needs(service):
                settings["needs"] = self._list_names(check, needs)
            if test or settings:
                yield "healthcheck", check.to_entry(settings)
        grace = service.get_yaml_node_at_path("stop_grace_period")
        if grace is not None and grace.value is not None:
            yield "stop_grace_period", grace.to_entry(convert_duration(str(grace.value)))

    def _translate_restart_policy(
        self, service: str, node: YamlNode
    ) -> Iterator[tuple[str, YamlEntry]]:
        """Translate Compose's `restart`, which applies if there is no `restart_policy`."""
        name, _, maximum = str(node.value).partition(":")
        if name == "no":
            detail = message("stack.ignored_restart", service=service)
            self.findings.add(
                FINDING_IGNORED_SETTING, node, detail, message("stack_fix.restart_policy")
            )
        elif name == "on-failure":
            limit = {"max_attempts": int(maximum)} if maximum.isdigit() else {}
            yield "restart_policy", make_entry(node, {"condition": name, **limit})

    def translate_networks(self) -> dict[str, YamlEntry]:
        """Return the scenario settings of the networks in use, by name."""
        entries: dict[str, YamlEntry] = {}
        for service in self.stack.services.values():
            for name, given in service.networks.items():
                key = name_network(self.stack, name)
                if key not in entries and not self.stack.is_node_local(name):
                    entry = self.stack.resources_by_section["networks"].get(name) or given
                    entries[key] = entry.with_value(
                        dict(self._translate_network(name, entry.value))
                    )
        return entries

    def _translate_network(self, name: str, node: YamlNode) -> Iterator[tuple[str, YamlEntry]]:
        driver = node.get_child("driver")
        if (
            driver is not None
            and driver.value in _LOCAL_DRIVERS
            and not self.stack.is_external("networks", name)
        ):
            detail = message("stack.local_driver", driver=str(driver.value), network=name)
            self.findings.add_docker_rejection(driver, detail, message("stack_fix.overlay_driver"))
        for key in ("internal", "attachable"):
            flag = node.get_child(key)
            if flag and flag.value is True:
                yield key, flag.to_entry(flag.value)
        yield from translate_driver_options(self.stack, name, node, self.findings)
        yield from translate_subnets(node, is_external=self.stack.is_external("networks", name))


def _locate(service: StackService, *path: str) -> YamlNode:
    """Return the node at a path in a service, or the service's own node if there is none."""
    return service.get_yaml_node_at_path(*path) or service.node


def _read_settings(node: YamlNode, keeps_zero: str = "") -> dict[str, YamlEntry]:
    """Return the entries of a policy or a health check, within the ranges of a scenario.

    Docker treats null, `retries: 0` and a zero duration as unset, except for the key `keeps_zero`.
    """
    settings = {}
    for key, entry in get_mapping_entries(node).items():
        value = entry.value.value
        if key in QUANTITY_KEYS and isinstance(value, str) and is_duration(value):
            value = convert_duration(value)
            if ZERO_DURATION_PATTERN.fullmatch(value) and key != keeps_zero:
                continue
        elif key in _MAX_BY_KEY and isinstance(value, int | float):
            value = int(min(value, _MAX_BY_KEY[key]))
        if value is not None and (value or key != "retries"):
            settings[key] = entry.with_value(value)
    return settings


def _read_sysctls(service: StackService) -> Iterator[tuple[str, Scalar]]:
    """Yield the names and values of the service's sysctls that are simulated."""
    given = service.get_yaml_node_at_path("sysctls")
    for key, entry in get_mapping_entries(given and normalize_key_value_pairs(given)).items():
        text = format_scalar(entry.value.value)
        with suppress(ValidationError):  # Any other is reported as not modeled.
            sysctls = Sysctls.model_validate({key: int(text) if text.isdecimal() else text})
            yield from sysctls.configured.items()


def read_open_file_limit(service: StackService) -> int | None:
    """Return the `ulimits.nofile` that applies to a service's program, or None if none is set."""
    kind = "hard" if "open_files" in identify_service(service).facts else "soft"
    text = service.get_text_at_path("ulimits", "nofile", kind) or service.get_text_at_path(
        "ulimits", "nofile"
    )
    if text == "-1":  # Unlimited.
        return MAX_OPEN_FILES
    return min(max(int(text), MIN_OPEN_FILES), MAX_OPEN_FILES) if text.isdecimal() else None
