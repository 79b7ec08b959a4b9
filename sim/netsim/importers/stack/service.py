"""Typed access to the settings of one service in a stack file."""

from __future__ import annotations

import re
from contextlib import suppress
from dataclasses import dataclass, field
from typing import NamedTuple

from netsim.core.units import UnitError, parse_duration
from netsim.importers.repository.builds import Build
from netsim.importers.repository.container_files import ContainerFiles
from netsim.importers.repository.dockerfile import BuiltImage, Setting
from netsim.importers.repository.links import split_reference
from netsim.importers.repository.processes import Process
from netsim.importers.stack.interpolation import load_compose_schema
from netsim.importers.stack.normalize import get_list_items, get_mapping_entries, make_entry
from netsim.importers.stack.scalars import format_scalar, parse_cpus
from netsim.scenario.programs import Program
from netsim.scenario.schema.placement import parse_constraint
from netsim.scenario.yaml_tree import YamlEntry, YamlNode

#: Starts the hostname of an assumed node that a constraint names by its ID or IP address.
NODE_ID_HOSTNAME_PREFIX = "node-with-id-"


def get_min_resource(key: str) -> float:
    """Return the smallest limit or reservation that Swarm accepts for "cpus" or "memory"."""
    return float(load_compose_schema()["min_resources"][key]["value"])


@dataclass(frozen=True, slots=True)
class StackPort:
    """A published port of a service. `published` is None if Swarm picks the port."""

    target: int
    published: int | None
    protocol: str
    mode: str
    node: YamlNode


@dataclass(frozen=True, slots=True)
class VolumeMount:
    """A volume or bind mount of a service in a stack file.

    Attributes:
        kind: The mount's `type`, such as "volume" or "bind".
        source: The volume name or host path. Empty if there is none.
        target: The path in the container.
        node: The YAML node that defines the mount.
        has_settings: Whether its source is a folder of settings or code in the repository.
    """

    kind: str
    source: str
    target: str
    node: YamlNode
    has_settings: bool = False

    @property
    def is_read_only(self) -> bool:
        """Whether the container cannot write to the mount."""
        return self.node.get_value("read_only") is True


@dataclass(frozen=True, slots=True)
class StackService:
    """A service in a stack file, with its settings in the long syntax."""

    name: str
    entry: YamlEntry
    #: The files that configs, bind mounts and the Dockerfile put into its containers.
    files: ContainerFiles = field(default_factory=ContainerFiles, compare=False)
    #: How its image is built and what that gives, if the repository has the Dockerfile.
    build: Build | None = field(default=None, compare=False)
    built_image: BuiltImage | None = field(default=None, compare=False)
    #: The entrypoint and command of its containers, and the main process that they lead to.
    first_process: Process = field(default_factory=Process, compare=False)
    process: Process = field(default_factory=Process, compare=False)
    #: The sources of its bind mounts that hold only settings or code of the repository.
    settings_folders: tuple[str, ...] = field(default=(), compare=False)
    #: Holds the result of `identify_service`, which most checks need.
    #: The service as each Dockerfile would make it that may build its image, if none surely does.
    possible_builds: tuple[StackService, ...] = field(default=(), compare=False)
    program_cache: list[Program] = field(default_factory=list, init=False, compare=False)

    @property
    def node(self) -> YamlNode:
        """The YAML mapping of the service's settings."""
        return self.entry.value

    @property
    def location(self) -> tuple[str, int]:
        """The file and line at which the service is defined."""
        return self.entry.location

    def get_yaml_node_at_path(self, *path: str) -> YamlNode | None:
        """Return the YAML node at a path of keys, or None if it is not set."""
        return self.node.find(path)

    def get_text_at_path(self, *path: str) -> str:
        """Return the scalar at a path of keys as a string, which is empty if it is not set."""
        value = self.node.get_value(*path)
        return "" if isinstance(value, dict | list | None) else str(value)

    @property
    def image(self) -> str:
        """The image reference, such as `nginx:1.27`."""
        return self.get_text_at_path("image")

    @property
    def image_name(self) -> str:
        """The image without its registry, owner and tag, in lower case."""
        return split_reference(self.image)[1]

    @property
    def base_image(self) -> str:
        """The image that its Dockerfile starts from, or else its own image."""
        return self.built_image.base if self.built_image else self.image

    @property
    def variables(self) -> dict[str, Setting]:
        """The environment variables, including those of the Dockerfile."""
        return (self.built_image.environment if self.built_image else {}) | {
            name: Setting([format_scalar(node.value)], node.location)
            for name, node in self.get_mapping_at_path("environment").items()
            if node.value is not None
        }

    @property
    def stop_signal(self) -> Setting | None:
        """The `stop_signal`, or else the Dockerfile's `STOPSIGNAL`."""
        if node := self.get_yaml_node_at_path("stop_signal"):
            return Setting([format_scalar(node.value)], node.location)
        return self.built_image.settings.get("STOPSIGNAL") if self.built_image else None

    @property
    def healthcheck(self) -> YamlNode | None:
        """The `healthcheck`, with omitted keys taken from the Dockerfile's `HEALTHCHECK`."""
        own = self.get_yaml_node_at_path("healthcheck")
        check = self.built_image.settings.get("HEALTHCHECK") if self.built_image else None
        if not check:
            return own
        node = YamlNode(*check.location, 1, None)
        entries = {"test": make_entry(node, list(check.words))}
        for key in ("interval", "timeout", "start_period", "start_interval"):
            text = check.flags.get(key.replace("_", "-"), "")
            with suppress(UnitError):
                parse_duration(text)  # Raises if the flag is missing or invalid.
                entries[key] = node.to_entry(text)
        if re.fullmatch(r"\d{1,3}", check.flags.get("retries", "")):
            entries["retries"] = node.to_entry(int(check.flags["retries"]))
        return (own or node).with_value(entries | get_mapping_entries(own))

    @property
    def health_test(self) -> tuple[str, ...]:
        """The words of the health check's command, which can contain a password."""
        test = self.healthcheck.get_child("test") if self.healthcheck else None
        return tuple(format_scalar(node.value) for node in get_list_items(test))

    @property
    def has_healthcheck(self) -> bool:
        """Whether the stack file or the Dockerfile has a health check that is not turned off."""
        check = self.healthcheck
        return bool(
            check and not check.get_value("disable") and check.get_value("test", 0) != "NONE"
        )

    @property
    def mode(self) -> str:
        """The deploy mode: replicated, global, replicated-job or global-job."""
        return self.get_text_at_path("deploy", "mode") or "replicated"

    @property
    def replicas(self) -> int | None:
        """The value of `deploy.replicas`, or None if it is not set."""
        value = self.node.get_value("deploy", "replicas")
        if isinstance(value, str) and value.isdigit():
            return int(value)
        return (
            int(value) if isinstance(value, (int, float)) and not isinstance(value, bool) else None
        )

    @property
    def task_count(self) -> int:
        """The number of replicas that the stack file requests, which defaults to 1.

        The value has no meaning for a global service, which runs one task per node.
        """
        return 1 if self.replicas is None else self.replicas

    @property
    def has_tasks(self) -> bool:
        """Whether the service runs at all, which it does not with `replicas: 0`."""
        return bool(self.task_count) or "global" in self.mode

    @property
    def has_copies(self) -> bool:
        """Whether the service is meant to run several tasks."""
        return self.task_count > 1 or "global" in self.mode

    def get_cpus(self, kind: str) -> float | None:
        """Return the CPUs in the service's "limits" or "reservations", or None if not valid."""
        cpus = parse_cpus(self.get_text_at_path("deploy", "resources", kind, "cpus"))
        return cpus if cpus and cpus >= get_min_resource("cpus") else None

    @property
    def ports(self) -> tuple[StackPort, ...]:
        """The published ports."""
        parsed = []
        for node in get_list_items(self.get_yaml_node_at_path("ports")):
            target = node.get_value("target")
            published = node.get_value("published")
            if isinstance(target, int):
                outer = published if isinstance(published, int) and published else None
                mode = str(node.get_value("mode") or "ingress").lower()
                protocol = str(node.get_value("protocol") or "tcp").lower()
                parsed.append(StackPort(target, outer, protocol, mode, node))
        return tuple(parsed)

    @property
    def mounts(self) -> tuple[VolumeMount, ...]:
        """The volumes and bind mounts."""
        return tuple(
            VolumeMount(
                str(node.get_value("type") or "") if node.get_child("type") else "volume",
                str(node.get_value("source") or ""),
                str(node.get_value("target") or ""),
                node,
                node.get_value("source") in self.settings_folders,
            )
            for node in get_list_items(self.get_yaml_node_at_path("volumes"))
        )

    @property
    def networks(self) -> dict[str, YamlEntry]:
        """The service's networks by name. A service that lists none is on `default`."""
        return get_mapping_entries(self.get_yaml_node_at_path("networks")) or {
            "default": YamlEntry(self.entry.line, self.entry.col, YamlNode(*self.location, 1, None))
        }

    @property
    def arguments(self) -> list[YamlNode]:
        """The words of the service's `entrypoint`, followed by those of its `command`."""
        return [*self.get_scalars_at_path("entrypoint"), *self.get_scalars_at_path("command")]

    @property
    def command_text(self) -> str:
        """The `arguments` as one text."""
        return " ".join(str(node.value) for node in self.arguments)

    def get_scalars_at_path(self, *path: str) -> list[YamlNode]:
        """Return the scalar items of the list at a path of keys."""
        return [
            node
            for node in get_list_items(self.get_yaml_node_at_path(*path))
            if not isinstance(node.value, (dict, list))
        ]

    def get_mapping_at_path(self, *path: str) -> dict[str, YamlNode]:
        """Return the values of the mapping at a path of keys, such as environment or labels."""
        return {
            key: entry.value
            for key, entry in get_mapping_entries(self.get_yaml_node_at_path(*path)).items()
        }


class Constraint(NamedTuple):
    """A placement constraint, such as `node.role == manager`, and the service that has it."""

    key: str
    operator: str
    value: str
    node: YamlNode
    service: StackService


def find_pinning_constraint(service: StackService) -> str | None:
    """Return the hostname of the only node that a service's constraints allow, if there is one."""
    rules = parse_constraints(service)
    return next((x.value for x in rules if (x.key, x.operator) == ("node.hostname", "==")), None)


def is_kept_on_managers(service: StackService) -> bool:
    """Return whether a constraint requires a manager, or excludes the workers."""
    rules = (("node.role", "==", "manager"), ("node.role", "!=", "worker"))
    return any(rule[:3] in rules for rule in parse_constraints(service))


def find_label_constraint(service: StackService) -> str | None:
    """Return the first constraint that requires a label, as `node.labels.db == true`, or None."""
    for key, operator, value, *_ in parse_constraints(service):
        if ".labels." in key and operator == "==":
            return f"{key} == {value}"
    return None


def parse_constraints(service: StackService) -> list[Constraint]:
    """Return the valid placement constraints of a service.

    Simulated nodes have neither Docker's IDs nor the real addresses, so a constraint that requires
    one becomes a constraint on a hostname.
    """
    rules = []
    for node in service.get_scalars_at_path("deploy", "placement", "constraints"):
        try:
            key, operator, value = parse_constraint(node.value).split(" ", 2)
        except UnitError:
            continue
        if key in ("node.id", "node.ip") and operator == "==":
            key = "node.hostname"
            value = NODE_ID_HOSTNAME_PREFIX + re.sub(r"[\W_]", "-", value)
        rules.append(Constraint(key, operator, value, node, service))
    return rules
