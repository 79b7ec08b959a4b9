"""Extracts what a scenario needs from the responses of the Docker Engine API.

Only the fields named here are kept, so no secret can reach a file. The fields were compared on
Docker Engine 20.10.24, 26.1.5, 28.5.2 and 29.7.2. Field aliases are the keys in a recording.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Annotated, Any

from pydantic import Field

from netsim.importers.live.redact import addresses, harmless_labels, routing_labels

_NAMESPACE = "com.docker.stack.namespace"
_SERVICE = "com.docker.swarm.service.name"
#: Ethernet, IPv4 and TCP (with timestamps) headers of one segment.
HEADERS = 14 + 20 + 32


@dataclass(slots=True)
class Node:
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


@dataclass(slots=True)
class Look:
    """A container's resource counters since it started. Network bytes exclude the headers."""

    at: Annotated[float, Field(alias="at")]  # By the daemon's clock.
    cpu: Annotated[float, Field(alias="cpu")]
    received: Annotated[int, Field(alias="received")]
    sent: Annotated[int, Field(alias="sent")]
    memory_bytes: Annotated[int, Field(alias="memory")]


@dataclass(slots=True)
class Container:
    """A container that ran during the recording. `service` is empty if it is standalone."""

    id: str
    name: str
    service: str
    host: str
    looks: Annotated[list[Look], Field(alias="looks")] = field(default_factory=list)


@dataclass(slots=True)
class Swarm:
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

    nodes: list[Node] = field(default_factory=list)
    services: dict[str, dict[str, Any]] = field(default_factory=dict)
    networks: dict[str, dict[str, Any]] = field(default_factory=dict)
    running_tasks: Annotated[dict[str, int], Field(alias="running")] = field(default_factory=dict)
    namespaces: list[str] = field(default_factory=list)
    containers: list[Container] = field(default_factory=list)
    missing: list[str] = field(default_factory=list)


def read_nodes(answer: Iterable[Mapping[str, Any]]) -> list[Node]:
    """Parse the response to `GET /nodes`, sorted by role and hostname."""
    nodes = []
    for one in answer:
        spec, about = one["Spec"], one["Description"]
        engine, size = about["Engine"], about["Resources"]
        nodes.append(
            Node(
                one["ID"],
                about["Hostname"],
                spec["Role"],
                max(1, round(size.get("NanoCPUs", 0) / 1e9)),
                size.get("MemoryBytes", 0),
                engine["EngineVersion"],
                spec["Availability"],
                one["Status"]["State"],
                harmless_labels(spec.get("Labels")),
                harmless_labels(engine.get("Labels")),
            )
        )
    return sorted(nodes, key=lambda node: (node.role, node.hostname, node.id))


def read_networks(answer: Iterable[Mapping[str, Any]]) -> dict[str, tuple[str, dict[str, Any]]]:
    """Parse `GET /networks` to the name and stack file settings of each network ID.

    Node-local networks become external networks.
    """
    networks: dict[str, tuple[str, dict[str, Any]]] = {}
    for one in answer:
        words: dict[str, Any] = {}
        if one["Scope"] != "swarm":
            words = {"external": True, "name": one["Name"]}
        elif one["Driver"] != "overlay":
            words["driver"] = one["Driver"]
        options = one.get("Options") or {}
        kept = {
            key: str(options[key])
            for key in ("encrypted", "com.docker.network.driver.mtu")
            if key in options
        }
        if words.get("external") is None:
            words |= {key.lower(): True for key in ("Internal", "Attachable") if one.get(key)}
            words |= {"driver_opts": kept} if kept else {}
            subnets = [
                {"subnet": config["Subnet"]}
                for config in (one.get("IPAM") or {}).get("Config") or ()
            ]
            words |= {"ipam": {"config": subnets[:1]}} if subnets else {}
        networks[one["Id"]] = (one["Name"], words)
    return networks


def read_services(
    answer: Sequence[Mapping[str, Any]], networks: Mapping[str, tuple[str, Mapping[str, Any]]]
) -> dict[str, dict[str, Any]]:
    """Parse `GET /services` to the stack file settings of each service."""
    names = {one["Spec"]["Name"].lower() for one in answer}
    for one in answer:
        names |= {
            alias.lower() for net in _networks(one["Spec"]) for alias in net.get("Aliases") or ()
        }
        names.add(_short(one["Spec"]).lower())
    by_name = {
        one["Spec"]["Name"]: _service(one["Spec"], networks, frozenset(names)) for one in answer
    }
    return dict(sorted(by_name.items()))


def read_namespaces(answer: Iterable[Mapping[str, Any]]) -> list[str]:
    """Return the names of the stacks that the services belong to."""
    return sorted(
        {name for one in answer if (name := (one["Spec"].get("Labels") or {}).get(_NAMESPACE))}
    )


def read_running(
    tasks: Iterable[Mapping[str, Any]], services: Iterable[Mapping[str, Any]]
) -> dict[str, int]:
    """Count the running tasks of each service. The API also lists stopped tasks."""
    names = {one["ID"]: one["Spec"]["Name"] for one in services}
    counts = dict.fromkeys(sorted(names.values()), 0)
    for task in tasks:
        if task["Status"]["State"] == "running" and task["ServiceID"] in names:
            counts[names[task["ServiceID"]]] += 1
    return counts


def read_container(answer: Mapping[str, Any], host: str) -> Container:
    """Parse one item of `GET /containers/json`."""
    name = (answer.get("Names") or ["/" + answer["Id"][:12]])[0].lstrip("/")
    return Container(answer["Id"], name, (answer.get("Labels") or {}).get(_SERVICE, ""), host)


def read_look(answer: Mapping[str, Any]) -> Look | None:
    """Parse `GET /containers/ID/stats`. Return None if the container is not running.

    All interfaces are added up, because the API does not say which network each belongs to.
    """
    read = str(answer.get("read", ""))
    usage = answer.get("cpu_stats", {}).get("cpu_usage", {}).get("total_usage")
    if not usage or read.startswith("0001"):
        return None
    at = datetime.fromisoformat(
        re.sub(r"(\.\d{1,6})\d*", r"\1", read.replace("Z", "+00:00"))
    ).timestamp()
    cards = (answer.get("networks") or {}).values()
    received, sent = (
        sum(max(0, card[f"{way}_bytes"] - HEADERS * card[f"{way}_packets"]) for card in cards)
        for way in ("rx", "tx")
    )
    memory = answer.get("memory_stats", {})
    stats = memory.get("stats") or {}
    cached = stats.get("total_inactive_file", stats.get("inactive_file", 0))
    return Look(at, usage / 1e9, received, sent, max(0, memory.get("usage", 0) - cached))


def _networks(spec: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    return spec["TaskTemplate"].get("Networks") or spec.get("Networks") or []


def _short(spec: Mapping[str, Any]) -> str:
    """Return a service's name without its stack prefix."""
    namespace = (spec.get("Labels") or {}).get(_NAMESPACE, "")
    return str(spec["Name"]).removeprefix(f"{namespace}_")


def _service(
    spec: Mapping[str, Any],
    networks: Mapping[str, tuple[str, Mapping[str, Any]]],
    names: frozenset[str],
) -> dict[str, Any]:
    task = spec["TaskTemplate"]
    container = task.get("ContainerSpec") or {}
    environment = [
        (key, value) for key, _, value in (one.partition("=") for one in container.get("Env") or ())
    ]
    arguments = [*(container.get("Command") or ()), *(container.get("Args") or ())]
    words: dict[str, Any] = {
        "image": str(container.get("Image", "")).partition("@")[0],
        "environment": dict(addresses(environment, names)),
        "command": [address for _, address in addresses([("", one) for one in arguments], names)],
        "networks": {
            networks[one["Target"]][0]: {"aliases": one["Aliases"]} if one.get("Aliases") else None
            for one in _networks(spec)
            if one["Target"] in networks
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
            {"type": "volume", "source": one["Source"], "target": one["Target"]}
            for one in container.get("Mounts") or ()
            if one.get("Type") == "volume" and one.get("Source")
        ],
        "healthcheck": _check(container.get("Healthcheck") or {}),
        "stop_grace_period": _duration(container.get("StopGracePeriod")),
        "deploy": _filled(_deploy(spec, task)),
    }
    return _filled(words)


def _deploy(spec: Mapping[str, Any], task: Mapping[str, Any]) -> dict[str, Any]:
    mode, settings = next(iter(spec["Mode"].items()))
    modes = {"ReplicatedJob": "replicated-job", "GlobalJob": "global-job"}
    placement, policy = task.get("Placement") or {}, task.get("RestartPolicy") or {}
    spread = [one["Spread"]["SpreadDescriptor"] for one in placement.get("Preferences") or ()]
    return {
        "mode": modes.get(mode, mode.lower()),
        "replicas": (settings or {}).get("Replicas", (settings or {}).get("TotalCompletions")),
        "endpoint_mode": "dnsrr"
        if (spec.get("EndpointSpec") or {}).get("Mode") == "dnsrr"
        else None,
        "labels": routing_labels(spec.get("Labels")),
        "placement": _filled(
            {
                "constraints": placement.get("Constraints"),
                "preferences": [{"spread": one} for one in spread],
                "max_replicas_per_node": placement.get("MaxReplicas"),
            }
        ),
        "resources": _filled(
            {
                word.lower(): _amount((task.get("Resources") or {}).get(word) or {})
                for word in ("Limits", "Reservations")
            }
        ),
        "restart_policy": _filled(
            {
                "condition": policy.get("Condition"),
                "delay": _duration(policy.get("Delay")),
                "max_attempts": policy.get("MaxAttempts"),
                "window": _duration(policy.get("Window")),
            }
        ),
        "update_config": _update(spec.get("UpdateConfig") or {}),
        "rollback_config": _update(spec.get("RollbackConfig") or {}),
    }


def _amount(said: Mapping[str, Any]) -> dict[str, Any]:
    cpus, memory, pids = said.get("NanoCPUs"), said.get("MemoryBytes"), said.get("Pids")
    return _filled(
        {
            "cpus": f"{cpus / 1e9:g}" if cpus else None,
            "memory": f"{memory}b" if memory else None,
            "pids": pids,
        }
    )


def _update(said: Mapping[str, Any]) -> dict[str, Any]:
    return _filled(
        {
            "parallelism": said.get("Parallelism"),
            "delay": _duration(said.get("Delay")),
            "failure_action": said.get("FailureAction"),
            "monitor": _duration(said.get("Monitor")),
            "max_failure_ratio": said.get("MaxFailureRatio"),
            "order": said.get("Order"),
        }
    )


def _check(said: Mapping[str, Any]) -> dict[str, Any]:
    """Return the timing of a health check. Its command is dropped: it can hold a password."""
    test = said.get("Test") or []
    if not test:
        return {}
    if test[0] == "NONE":
        return {"disable": True}
    times = {"interval": "Interval", "timeout": "Timeout", "start_period": "StartPeriod"}
    durations = {word: _duration(said.get(key)) for word, key in times.items()}
    return _filled({"test": ["CMD", "check"], **durations, "retries": said.get("Retries")})


def _duration(nanoseconds: int | None) -> str | None:
    """Format nanoseconds as Docker does. Return None for 0, which means the default."""
    if not nanoseconds:
        return None
    for unit, size in (("s", 10**9), ("ms", 10**6), ("us", 10**3)):
        if nanoseconds % size == 0:
            return f"{nanoseconds // size}{unit}"
    return f"{nanoseconds}ns"


def _filled(words: Mapping[str, Any]) -> dict[str, Any]:
    """Drop empty values, but keep 0 for `replicas` and `parallelism`."""
    return {
        key: one
        for key, one in words.items()
        if one or (key in ("replicas", "parallelism") and one == 0)
    }
