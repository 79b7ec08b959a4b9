"""Small swarms described by numbers: as a scenario in YAML, and as what the laws of operational analysis say of them.

The utilisation law: what a thing has to do per second over what it can do per second. The thing for which this is
largest is the limit, and it is reached at one over its utilisation times the present load. Nothing here knows netsim
but the words of its scenarios.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

import yaml

#: The one in C is ten times as fast.
DUMPER = getattr(yaml, "CSafeDumper", yaml.SafeDumper)
#: Connections to each service that a task keeps that says nothing of them (docs/scenario.md).
DEFAULT_POOL = 64
#: Round trip between two idle nodes with its wake-ups, for the time that a connection or a worker is held (ms).
INNER_MS = 0.3
#: Bytes on the wire for a byte of payload: packets of 1398 B with 52 B of TCP/IP, 38 B of Ethernet, and 50 B of VXLAN.
OUTER_WIRE, OVERLAY_WIRE = 1488 / 1398, 1538 / 1398


@dataclass(frozen=True)
class Nodes:
    """A group of equal machines; ``more`` is written as it stands."""

    count: int = 1
    cores: int = 4
    gbit: float = 10
    role: str = "worker"
    more: Mapping[str, Any] = field(default_factory=dict)


@dataclass(frozen=True)
class Service:
    """A service whose tasks spread evenly over one group of nodes. ``replicas`` None: global; ``workers`` None: not
    written, and then no limit; ``cpus``: processor limit of a task; ``calls``: how often it calls whom for one request."""

    on: str
    cpu_ms: float
    replicas: int | None = None
    wait_ms: float = 0
    workers: int | None = None
    cpus: float | None = None
    calls: Mapping[str, int] = field(default_factory=dict)
    call: Mapping[str, Any] = field(default_factory=dict)
    spread: str = "exponential"
    work: Mapping[str, Any] = field(default_factory=dict)
    more: Mapping[str, Any] = field(default_factory=dict)


@dataclass(frozen=True)
class Load:
    """Requests by Poisson's law; ``pool`` None: a new connection for each."""

    to: str
    per_s: float
    source: str = "outside"
    pool: int | None = None
    response_kib: float = 4
    more: Mapping[str, Any] = field(default_factory=dict)


@dataclass(frozen=True)
class Limit:
    """Something that a load fills: cause code, its place in words, and the share of it that the present load takes."""

    code: str
    where: str
    used: float
    sentence: str


@dataclass(frozen=True)
class Swarm:
    """All of a scenario."""

    nodes: Mapping[str, Nodes]
    services: Mapping[str, Service]
    load: Mapping[str, Load]
    duration_s: int = 20
    more: Mapping[str, Any] = field(default_factory=dict)

    def per_s(self) -> dict[str, float]:
        """Requests that come to each service in a second, from outside and from each other."""
        rates = dict.fromkeys(self.services, 0.0)

        def visit(name: str, rate: float) -> None:
            rates[name] += rate
            for callee, count in self.services[name].calls.items():
                visit(callee, rate * count)

        for load in self.load.values():
            visit(load.to, load.per_s)
        return rates

    def tasks(self, name: str) -> int:
        """How many tasks a service has."""
        service = self.services[name]
        return self.nodes[service.on].count if service.replicas is None else service.replicas

    def held_ms(self, name: str) -> float:
        """How long a request holds a worker where nothing waits for anything."""
        service = self.services[name]
        behind = sum(
            count * (self.held_ms(callee) + INNER_MS) for callee, count in service.calls.items()
        )
        return (
            service.cpu_ms + service.wait_ms + (behind if service.work.get("blocking", True) else 0)
        )

    def limits(self) -> list[Limit]:
        """Everything that the load could fill, the fullest first."""
        found = [*self._cores(), *self._tasks(), *self._pools()]
        return sorted(found, key=lambda limit: -limit.used)

    def _cores(self) -> list[Limit]:
        rates, found = self.per_s(), []
        for group, nodes in self.nodes.items():
            works = {
                n: s.cpu_ms * rates[n] / 1e3 for n, s in self.services.items() if s.on == group
            }
            have = nodes.count * nodes.cores
            terms = " + ".join(
                f"{rates[n]:g}/s x {self.services[n].cpu_ms:g} ms of {n}" for n in works
            )
            text = f"{terms} = {sum(works.values()):.3g} cores of {have} of {group}"
            found.append(Limit("cpu", group, sum(works.values()) / have, text))
        return found

    def _tasks(self) -> list[Limit]:
        rates, found = self.per_s(), []
        for name, service in self.services.items():
            tasks, rate = self.tasks(name), rates[name]
            if service.cpus is not None:
                used, have = rate * service.cpu_ms / 1e3, tasks * service.cpus
                text = f"{rate:g}/s x {service.cpu_ms:g} ms = {used:.3g} cores of {have:g} that {tasks} tasks of {name} may use"
                found.append(Limit("cpu_limit", name, used / have, text))
            if service.workers is None:
                continue
            held, workers = self.held_ms(name), tasks * service.workers
            text = f"{rate:g}/s x {held:.3g} ms = {rate * held / 1e3:.3g} workers of {workers} of {name}"
            found.append(Limit("workers", name, rate * held / 1e3 / workers, text))
        return found

    def _pools(self) -> list[Limit]:
        """Connections that callers keep: of workloads over all clients, of services for each task."""
        rates, found = self.per_s(), []
        rtt = float(str(self.more.get("outside", {}).get("rtt", "20ms")).removesuffix("ms"))
        for name, load in self.load.items():
            if load.pool is not None:
                held = self.held_ms(load.to) + (rtt if load.source == "outside" else INNER_MS)
                text = f"{load.per_s:g}/s x {held:.3g} ms = {load.per_s * held / 1e3:.3g} connections of {load.pool} of {name}"
                found.append(Limit("client_pool", name, load.per_s * held / 1e3 / load.pool, text))
        for name, service in self.services.items():
            kept = service.call.get("connection", {"pool": DEFAULT_POOL})
            if kept == "new":
                continue
            pool = kept["pool"] * self.tasks(name)
            for callee, count in service.calls.items():
                rate, held = rates[name] * count, self.held_ms(callee) + INNER_MS
                text = f"{rate:g}/s x {held:.3g} ms = {rate * held / 1e3:.3g} connections of {pool} from {name} to {callee}"
                found.append(Limit("client_pool", name, rate * held / 1e3 / pool, text))
        return found

    def to_yaml(self, name: str) -> str:
        """The scenario as a user would write it."""
        nodes = {n: self._nodes(n) for n in self.nodes}
        if all(group.role == "worker" for group in self.nodes.values()):
            nodes = {"manager": {"role": "manager", "count": 3, "cores": 2}, **nodes}
        entries = {load.to for load in self.load.values() if load.source == "outside"}
        services = {n: self._service(n, n in entries) for n in self.services}
        loads = {n: self._load(n) for n in self.load}
        head = {
            "netsim": 1,
            "name": name,
            "duration": f"{self.duration_s}s",
            "warmup": "3s",
            "runs": 3,
        }
        body = {
            "nodes": nodes,
            "networks": {"shop": {"driver": "overlay"}},
            "services": services,
            "load": loads,
        }
        return yaml.dump(
            {**head, **body, **self.more},
            Dumper=DUMPER,
            sort_keys=False,
            default_flow_style=None,
            width=140,
        )

    def _service(self, name: str, published: bool) -> dict[str, Any]:
        service = self.services[name]
        written: dict[str, Any] = {"networks": ["shop"]}
        written |= (
            {"mode": "global"} if service.replicas is None else {"replicas": service.replicas}
        )
        if published:
            written["ports"] = [f"{self.port(name)}:80"]
        alone = f"node.role == {self.nodes[service.on].role}"
        labelled = f"node.labels.tier == {service.on}"
        written["placement"] = {"constraints": [labelled if len(self.nodes) > 1 else alone]}
        if service.cpus is not None:
            written["resources"] = {"limits": {"cpus": service.cpus}}
        work = {"cpu": _duration(service.cpu_ms, service.spread)} if service.cpu_ms else {}
        if service.wait_ms:
            work["io_wait"] = _duration(service.wait_ms, service.spread)
        if service.workers is not None:
            work["workers"] = service.workers
        if work or service.work:
            written["work"] = {**work, **service.work}
        if service.calls:
            counts = {
                callee: {"count": count} if count > 1 else {}
                for callee, count in service.calls.items()
            }
            written["calls"] = [
                {"to": callee, **count, **service.call} for callee, count in counts.items()
            ]
        return {**written, **service.more}

    def port(self, name: str) -> int:
        """The published port of a service."""
        return 8080 + list(self.services).index(name)

    def _nodes(self, name: str) -> dict[str, Any]:
        nodes = self.nodes[name]
        written: dict[str, Any] = {"role": nodes.role, "count": nodes.count, "cores": nodes.cores}
        written["nic"] = {
            "rate": f"{nodes.gbit:g}Gbit" if nodes.gbit >= 1 else f"{nodes.gbit * 1e3:g}Mbit"
        }
        if len(self.nodes) > 1:
            written["labels"] = {"tier": name}
        return {**written, **nodes.more}

    def _load(self, name: str) -> dict[str, Any]:
        load = self.load[name]
        to = f"{load.to}:{self.port(load.to)}" if load.source == "outside" else load.to
        written: dict[str, Any] = {"from": load.source, "to": to}
        if "users" not in load.more:
            written["rate"] = {"poisson": f"{load.per_s:g}/s"}
        if load.response_kib != 4:
            written["response_size"] = f"{load.response_kib:g}KiB"
        if load.pool is not None:
            written["connection"] = {"pool": load.pool}
        return {**written, **load.more}


def _duration(mean_ms: float, spread: str) -> Any:
    """A distribution in the words of a scenario."""
    text = f"{mean_ms:g}ms"
    if spread == "constant":
        return text
    return {spread: {"mean": text, "cv": 1} if spread == "lognormal" else {"mean": text}}
