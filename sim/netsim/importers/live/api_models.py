"""Extracts what a scenario needs from the responses of the Docker Engine API.

Only the fields named here are kept, so no secret can reach a file. The fields were compared on
Docker Engine 20.10.24, 26.1.5, 28.5.2 and 29.7.2. Field aliases are the keys in a recording.
"""

from __future__ import annotations

from bisect import insort
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from operator import itemgetter
from typing import Annotated, Any, Literal

from pydantic import Field

from netsim.importers.live.redact import (
    drop_secret_labels,
)
from netsim.importers.live.service_specs import (
    get_stack_name,
    list_attachments,
    parse_services_response,
)
from netsim.importers.stack.overlay_options import DSR_OPTION, MTU_OPTION
from netsim.scenario.ignore_rules import NETSIM_EXTENSION_KEY

_SERVICE_NAME_LABEL = "com.docker.swarm.service.name"
_KEPT_OPTIONS = ("encrypted", MTU_OPTION, DSR_OPTION)
#: Ethernet, IPv4 and TCP (with timestamps) headers of one segment.
ETHERNET_IP_TCP_HEADER_BYTES = 14 + 20 + 32


@dataclass(slots=True)
class RecordedNode:
    """A node of a running swarm.

    Attributes:
        id: The node ID.
        hostname: The hostname.
        role: Its role in the swarm.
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
    role: Literal["manager", "worker"]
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


def build_swarm(
    nodes: Iterable[Mapping[str, Any]],
    services: Sequence[Mapping[str, Any]],
    networks: Iterable[Mapping[str, Any]],
    describe_unlisted: Callable[[str], tuple[str, dict[str, Any]]],
) -> RecordedSwarm:
    """Convert the API's objects. `describe_unlisted` names a network that has only an ID."""
    known = parse_networks_response(networks)
    used = (x["Target"] for service in services for x in list_attachments(service["Spec"]))
    attached = {key: known.get(key) or describe_unlisted(key) for key in used}
    return RecordedSwarm(
        parse_nodes_response(nodes),
        parse_services_response(services, attached),
        dict(sorted(attached.values(), key=itemgetter(0))),
        namespaces=_list_stack_names(services),
    )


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
        options = item.get("Options") or {}
        ranges = (item.get("IPAM") or {}).get("Config") or ()
        settings = {
            "driver": item["Driver"] != "overlay" and f"{item['Driver']} (swarm scope)",
            "internal": item.get("Internal"),
            "attachable": item.get("Attachable"),
            "driver_opts": {x: str(options[x]) for x in _KEPT_OPTIONS if x in options},
            "ipam": ranges and {"config": [{"subnet": each.get("Subnet")} for each in ranges]},
        }
        if ip_ranges := [each["IPRange"] for each in ranges if each.get("IPRange")]:
            settings[NETSIM_EXTENSION_KEY] = {"ip_ranges": ip_ranges}
        if item["Scope"] != "swarm":
            settings = {"external": True, "name": item["Name"]}
        networks[item["Id"]] = item["Name"], {key: x for key, x in settings.items() if x}
    return networks


def _list_stack_names(services: Iterable[Mapping[str, Any]]) -> list[str]:
    return sorted({get_stack_name(each["Spec"]) for each in services} - {""})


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
    at = datetime.fromisoformat(read).timestamp()
    interfaces = (response.get("networks") or {}).values()
    received, sent = (
        sum(
            count_payload_bytes(each[f"{way}_bytes"], each[f"{way}_packets"]) for each in interfaces
        )
        for way in ("rx", "tx")
    )
    memory = response.get("memory_stats", {})
    stats = memory.get("stats") or {}
    cached = stats.get("total_inactive_file", stats.get("inactive_file", 0))
    return ContainerStatsSample(
        at, usage / 1e9, received, sent, max(0, memory.get("usage", 0) - cached)
    )


def count_payload_bytes(total_bytes: float, packets: float) -> int:
    """Return the bytes of an interface's counter without the headers of its packets."""
    return max(0, int(total_bytes - ETHERNET_IP_TCP_HEADER_BYTES * packets))
