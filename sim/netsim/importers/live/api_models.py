"""Extracts what a scenario needs from the responses of the Docker Engine API.

Only the fields named here are kept, so no secret can reach a file. The fields were compared on
Docker Engine 20.10.24, 26.1.5, 28.5.2 and 29.7.2. Field aliases are the keys in a recording.
"""

from __future__ import annotations

import re
from bisect import insort
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Annotated, Any

from pydantic import Field

from netsim.importers.command_line import CommandLine
from netsim.importers.live.dropped_options import list_dropped_options
from netsim.importers.live.redact import (
    drop_secret_labels,
    extract_service_addresses,
    select_routing_labels,
)
from netsim.importers.repository.container_files import ContainerFiles
from netsim.importers.repository.processes import Process, find_main_process
from netsim.scenario.health_commands import redact_health_command
from netsim.scenario.programs import identify_program

_STACK_NAMESPACE_LABEL = "com.docker.stack.namespace"
_SERVICE_NAME_LABEL = "com.docker.swarm.service.name"
#: Ethernet, IPv4 and TCP (with timestamps) headers of one segment.
ETHERNET_IP_TCP_HEADER_BYTES = 14 + 20 + 32


@dataclass(slots=True)
class RecordedNode:
    """A node of a running swarm.

    Attributes:
        id: The node ID.
        hostname: The hostname.
        role: "manager" or "worker".
        cores: The number of CPUs.
        memory_bytes: The size of the memory.
        engine: The Docker Engine version.
        availability: "active", "pause" or "drain".
        state: "ready" or "down".
        labels: The node labels.
        engine_labels: The labels of the Docker daemon.
        kernel: The output of `uname -r`. Empty unless the node's own daemon was queried.
        tasks: The full name of the service of each task that runs on the node.
    """

    id: str
    hostname: str
    role: str
    cores: int
    memory_bytes: Annotated[int, Field(alias="memory")]
    engine: str
    availability: str = "active"
    state: str = "ready"
    labels: dict[str, str] = field(default_factory=dict)
    engine_labels: dict[str, str] = field(default_factory=dict)
    kernel: str = ""
    tasks: list[str] = field(default_factory=list)


@dataclass(slots=True)
class ContainerStatsSample:
    """One reading of a container's CPU time, network traffic and memory use.

    CPU time and traffic are totals since the container started. Traffic excludes packet headers.
    """

    time_s: Annotated[float, Field(alias="at")]  # By the daemon's clock.
    cpu_s: Annotated[float, Field(alias="cpu")]
    received_bytes: Annotated[int, Field(alias="received")]
    sent_bytes: Annotated[int, Field(alias="sent")]
    memory_bytes: Annotated[int, Field(alias="memory")]


@dataclass(slots=True)
class RecordedContainer:
    """A container that was running while a swarm was recorded, with its resource usage samples.

    `service` is empty for a standalone container, which belongs to no service.
    """

    id: str
    name: str
    service: str
    host: str
    samples: Annotated[list[ContainerStatsSample], Field(alias="looks")] = field(
        default_factory=list
    )


@dataclass(slots=True)
class RecordedSwarm:
    """The state of a running swarm.

    Attributes:
        nodes: The nodes, managers first.
        services: The settings of each service as in a stack file, by full name.
        networks: The settings of each network as in a stack file, by full name.
        running_tasks: The number of running tasks of each service.
        namespaces: The names of the stacks.
        containers: The containers with their resource counters.
        missing: A sentence about each part of the data that could not be collected.
    """

    nodes: list[RecordedNode] = field(default_factory=list)
    services: dict[str, dict[str, Any]] = field(default_factory=dict)
    networks: dict[str, dict[str, Any]] = field(default_factory=dict)
    running_tasks: Annotated[dict[str, int], Field(alias="running")] = field(default_factory=dict)
    namespaces: list[str] = field(default_factory=list)
    containers: list[RecordedContainer] = field(default_factory=list)
    missing: list[str] = field(default_factory=list)

    def get_sampling_period(self) -> tuple[float, float] | None:
        """Return the Unix times of the first and the last CPU sample, or None without two."""
        times = {sample.time_s for container in self.containers for sample in container.samples}
        return (min(times), max(times)) if len(times) > 1 else None


def parse_nodes_response(response: Iterable[Mapping[str, Any]]) -> list[RecordedNode]:
    """Parse the response to `GET /nodes`, sorted by role and hostname."""
    nodes = []
    hostnames: Counter[str] = Counter()
    for item in sorted(response, key=lambda item: item["Status"]["State"] != "ready"):
        spec = item["Spec"]
        about = item.get("Description") or {}
        if "Hostname" not in about:  # The node has never connected.
            continue
        hostnames[about["Hostname"]] += 1
        suffix = f"-{item['ID'][:6]}" if hostnames[about["Hostname"]] > 1 else ""
        engine = about["Engine"]
        size = about["Resources"]
        nodes.append(
            RecordedNode(
                item["ID"],
                about["Hostname"] + suffix,
                spec["Role"],
                max(1, round(size.get("NanoCPUs", 0) / 1e9)),
                size.get("MemoryBytes", 0),
                engine["EngineVersion"],
                spec["Availability"],
                item["Status"]["State"],
                drop_secret_labels(spec.get("Labels")),
                drop_secret_labels(engine.get("Labels")),
            )
        )
    return sorted(nodes, key=lambda node: (node.role, node.hostname, node.id))


def parse_networks_response(
    response: Iterable[Mapping[str, Any]],
) -> dict[str, tuple[str, dict[str, Any]]]:
    """Parse the Docker API's response to `GET /networks`.

    The result maps each network ID to the network's name and its settings in stack file syntax. A
    network that exists on only one node is marked as `external`.
    """
    networks: dict[str, tuple[str, dict[str, Any]]] = {}
    for item in response:
        settings: dict[str, Any] = {}
        if item["Scope"] != "swarm":
            settings = {"external": True, "name": item["Name"]}
        elif item["Driver"] != "overlay":
            settings["driver"] = item["Driver"]
        options = item.get("Options") or {}
        kept = {
            key: str(options[key])
            for key in ("encrypted", "com.docker.network.driver.mtu")
            if key in options
        }
        if settings.get("external") is None:
            settings |= {key.lower(): True for key in ("Internal", "Attachable") if item.get(key)}
            settings |= {"driver_opts": kept} if kept else {}
            subnets = [
                {"subnet": config["Subnet"]}
                for config in (item.get("IPAM") or {}).get("Config") or ()
            ]
            settings |= {"ipam": {"config": subnets[:1]}} if subnets else {}
        networks[item["Id"]] = (item["Name"], settings)
    return networks


def parse_services_response(
    response: Sequence[Mapping[str, Any]], networks: Mapping[str, tuple[str, Mapping[str, Any]]]
) -> dict[str, dict[str, Any]]:
    """Convert the Docker API's `GET /services` response to stack file settings by service name.

    `networks` maps each network ID to its name and settings, as from `parse_networks_response`.
    """
    names = {item["Spec"]["Name"].lower() for item in response}
    for item in response:
        names |= {
            alias.lower()
            for net in _get_network_attachments(item["Spec"])
            for alias in net.get("Aliases") or ()
        }
        names.add(_strip_stack_prefix(item["Spec"]).lower())
    by_name = {
        item["Spec"]["Name"]: _convert_service_to_compose(item["Spec"], networks, frozenset(names))
        for item in response
    }
    return dict(sorted(by_name.items()))


def parse_stack_names(response: Iterable[Mapping[str, Any]]) -> list[str]:
    """Return the names of the stacks that the services belong to."""
    return sorted(
        {
            name
            for item in response
            if (name := (item["Spec"].get("Labels") or {}).get(_STACK_NAMESPACE_LABEL))
        }
    )


def add_running_tasks(
    swarm: RecordedSwarm, tasks: Iterable[Mapping[str, Any]], services: Iterable[Mapping[str, Any]]
) -> None:
    """Record the running tasks of each service and node. The API also lists stopped tasks."""
    names = {item["ID"]: item["Spec"]["Name"] for item in services}
    nodes = {node.id: node for node in swarm.nodes}
    swarm.running_tasks = dict.fromkeys(sorted(names.values()), 0)
    for task in tasks:
        # The tasks of a dead node stay "running" for a day.
        node = nodes.get(task.get("NodeID", ""))
        is_lost = task.get("DesiredState") in ("shutdown", "remove") or (
            node and node.state == "down"
        )
        if task["Status"]["State"] != "running" or is_lost:
            continue
        if name := names.get(task["ServiceID"]):
            swarm.running_tasks[name] += 1
            if node:
                insort(node.tasks, name)


def parse_container_response(response: Mapping[str, Any], host: str) -> RecordedContainer:
    """Parse one container in the Docker API's response to `GET /containers/json`.

    `host` is the hostname of the node that runs the container.
    """
    name = (response.get("Names") or ["/" + response["Id"][:12]])[0].lstrip("/")
    return RecordedContainer(
        response["Id"], name, (response.get("Labels") or {}).get(_SERVICE_NAME_LABEL, ""), host
    )


def parse_stats_response(response: Mapping[str, Any]) -> ContainerStatsSample | None:
    """Parse `GET /containers/ID/stats`. Return None if the container is not running.

    All interfaces are added up, because the API does not say which network each belongs to.
    """
    read = str(response.get("read", ""))
    usage = response.get("cpu_stats", {}).get("cpu_usage", {}).get("total_usage")
    if not usage or read.startswith("0001"):
        return None
    at = datetime.fromisoformat(
        re.sub(r"(\.\d{1,6})\d*", r"\1", read.replace("Z", "+00:00"))
    ).timestamp()
    interfaces = (response.get("networks") or {}).values()
    received, sent = (
        sum(
            max(
                0,
                interface[f"{direction}_bytes"]
                - ETHERNET_IP_TCP_HEADER_BYTES * interface[f"{direction}_packets"],
            )
            for interface in interfaces
        )
        for direction in ("rx", "tx")
    )
    memory = response.get("memory_stats", {})
    stats = memory.get("stats") or {}
    cached = stats.get("total_inactive_file", stats.get("inactive_file", 0))
    return ContainerStatsSample(
        at, usage / 1e9, received, sent, max(0, memory.get("usage", 0) - cached)
    )


def _get_network_attachments(spec: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    return spec["TaskTemplate"].get("Networks") or spec.get("Networks") or []


def _strip_stack_prefix(spec: Mapping[str, Any]) -> str:
    """Return a service's name without its stack prefix."""
    namespace = (spec.get("Labels") or {}).get(_STACK_NAMESPACE_LABEL, "")
    return str(spec["Name"]).removeprefix(f"{namespace}_")


def _convert_service_to_compose(
    spec: Mapping[str, Any],
    networks: Mapping[str, tuple[str, Mapping[str, Any]]],
    names: frozenset[str],
) -> dict[str, Any]:
    task = spec["TaskTemplate"]
    container = task.get("ContainerSpec") or {}
    environment = [
        (key, value)
        for key, _, value in (item.partition("=") for item in container.get("Env") or ())
    ]
    arguments = [*(container.get("Command") or ()), *(container.get("Args") or ())]
    settings: dict[str, Any] = {
        "image": str(container.get("Image", "")).partition("@")[0],
        "environment": dict(extract_service_addresses(environment, names)),
        "command": [
            address
            for _, address in extract_service_addresses([("", item) for item in arguments], names)
        ],
        "networks": {
            networks[item["Target"]][0]: {"aliases": item["Aliases"]}
            if item.get("Aliases")
            else None
            for item in _get_network_attachments(spec)
            if item["Target"] in networks
        },
        "ports": [
            {
                "target": port["TargetPort"],
                "published": port.get("PublishedPort"),
                "protocol": port["Protocol"],
                "mode": port.get("PublishMode", "ingress"),
            }
            for port in (spec.get("EndpointSpec") or {}).get("Ports") or ()
        ],
        "volumes": [
            {"type": "volume", "source": item["Source"], "target": item["Target"]}
            for item in container.get("Mounts") or ()
            if item.get("Type") == "volume" and item.get("Source")
        ],
        "x-netsim": _describe_program(spec, Process(arguments, dict(environment))),
        "healthcheck": _convert_healthcheck(container.get("Healthcheck") or {}),
        "stop_grace_period": _format_docker_duration(container.get("StopGracePeriod")),
        "deploy": _drop_empty_settings(_build_deploy_section(spec, task)),
    }
    return _drop_empty_settings(settings)


def _describe_program(spec: Mapping[str, Any], start: Process) -> dict[str, Any]:
    """Return the name and options of the software that a service runs, as scenario settings.

    A recording stores these instead of the command line.
    """
    image = str((spec["TaskTemplate"].get("ContainerSpec") or {}).get("Image", ""))
    name = _strip_stack_prefix(spec)
    process = find_main_process(start, ContainerFiles(), image)
    command = CommandLine(process.arguments, process.environment, " ".join(start.arguments))
    program = identify_program(image, name, command.recognize_software(image, name))
    options = command.read_options(program)
    settings = {
        "software": program.name,
        "software_options": options.values,
        "unmodeled_options": list_dropped_options(
            command, program, options, spec.get("Labels") or {}
        ),
    }
    return _drop_empty_settings(settings)


def _build_deploy_section(spec: Mapping[str, Any], task: Mapping[str, Any]) -> dict[str, Any]:
    mode, settings = next(iter(spec["Mode"].items()))
    modes = {"ReplicatedJob": "replicated-job", "GlobalJob": "global-job"}
    placement = task.get("Placement") or {}
    policy = task.get("RestartPolicy") or {}
    spread = [item["Spread"]["SpreadDescriptor"] for item in placement.get("Preferences") or ()]
    return {
        "mode": modes.get(mode, mode.lower()),
        "replicas": (settings or {}).get("Replicas", (settings or {}).get("TotalCompletions")),
        "endpoint_mode": "dnsrr"
        if (spec.get("EndpointSpec") or {}).get("Mode") == "dnsrr"
        else None,
        "labels": select_routing_labels(spec.get("Labels")),
        "placement": _drop_empty_settings(
            {
                "constraints": placement.get("Constraints"),
                "preferences": [{"spread": item} for item in spread],
                "max_replicas_per_node": placement.get("MaxReplicas"),
            }
        ),
        "resources": _drop_empty_settings(
            {
                key.lower(): _convert_resources((task.get("Resources") or {}).get(key) or {})
                for key in ("Limits", "Reservations")
            }
        ),
        "restart_policy": _drop_empty_settings(
            {
                "condition": policy.get("Condition"),
                "delay": _format_docker_duration(policy.get("Delay")),
                "max_attempts": policy.get("MaxAttempts"),
                "window": _format_docker_duration(policy.get("Window")),
            }
        ),
        "update_config": _convert_update_config(spec.get("UpdateConfig") or {}),
        "rollback_config": _convert_update_config(spec.get("RollbackConfig") or {}),
    }


def _convert_resources(values: Mapping[str, Any]) -> dict[str, Any]:
    cpus = values.get("NanoCPUs")
    memory = values.get("MemoryBytes")
    pids = values.get("Pids")
    return _drop_empty_settings(
        {
            "cpus": f"{cpus / 1e9:g}" if cpus else None,
            "memory": f"{memory}b" if memory else None,
            "pids": pids,
        }
    )


def _convert_update_config(values: Mapping[str, Any]) -> dict[str, Any]:
    return _drop_empty_settings(
        {
            "parallelism": values.get("Parallelism"),
            "delay": _format_docker_duration(values.get("Delay")),
            "failure_action": values.get("FailureAction"),
            "monitor": _format_docker_duration(values.get("Monitor")),
            "max_failure_ratio": values.get("MaxFailureRatio"),
            "order": values.get("Order"),
        }
    )


def _convert_healthcheck(values: Mapping[str, Any]) -> dict[str, Any]:
    """Convert a health check from the Docker API's format to stack file settings.

    The command is replaced by a placeholder, because it can contain a password. The placeholder
    shows only what the command needs from the service.
    """
    test = values.get("Test") or []
    if not test:
        return {}
    if test[0] == "NONE":
        return {"disable": True}
    times = {"interval": "Interval", "timeout": "Timeout", "start_period": "StartPeriod"}
    durations = {word: _format_docker_duration(values.get(key)) for word, key in times.items()}
    placeholder = redact_health_command(tuple(test))
    return _drop_empty_settings(
        {"test": ["CMD", placeholder], **durations, "retries": values.get("Retries")}
    )


def _format_docker_duration(nanoseconds: int | None) -> str | None:
    """Format nanoseconds as a Docker duration such as `30s` or `500ms`.

    Returns None for 0 or None, for which Docker applies its default.
    """
    if not nanoseconds:
        return None
    for unit, size in (("s", 10**9), ("ms", 10**6), ("us", 10**3)):
        if nanoseconds % size == 0:
            return f"{nanoseconds // size}{unit}"
    return f"{nanoseconds}ns"


def _drop_empty_settings(settings: Mapping[str, Any]) -> dict[str, Any]:
    """Return the settings without those whose value is empty or zero.

    A zero is kept for `replicas` and `parallelism`, where it differs from the default.
    """
    return {
        key: item
        for key, item in settings.items()
        if item or (key in ("replicas", "parallelism") and item == 0)
    }
