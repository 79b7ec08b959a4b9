"""The scenario that an import will write, with the values that it had to assume."""

from __future__ import annotations

import os
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from netsim.core.units import format_events_per_second, parse_events_per_second
from netsim.importers.stack.call_graph import StackCall
from netsim.importers.stack.proxy_calls import DraftUpstream
from netsim.scenario.assumptions import Assumption
from netsim.scenario.findings import Finding
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.targets import Target


class ServiceCapacity(NamedTuple):
    """The total CPUs and the total concurrent requests available to all tasks of a service."""

    cpus: float
    workers: float


@dataclass(slots=True)
class ScenarioDraft:
    """The scenario that an import will write, before it is formatted as YAML.

    Attributes:
        nodes: The settings of each node group.
        services: The settings of each service that are not in the stack file.
        calls: The calls of each service, with their evidence.
        upstreams: The upstreams of each proxy, by the service that stands for each in `calls`
            and in routes.
        load: The settings of each workload.
        assumptions: The values that were estimated.
        header_comment_sentences: Sentences for the comment at the top of the file.
        networks: The settings of each network that are not in the stack file.
        external: The settings of each service outside the swarm.
        outside: The settings of the clients' network, if they differ from the defaults.
        queues: The settings of each message queue.
        replica_sets: The settings of each replica set.
        swarm: The swarm's settings. Empty if the scenario refers to a stack file.
        tasks_by_node: The value of `swarm.tasks`, if the placement is known.
        rate_comments: Where the rate of each measured workload comes from.
        origin: What a scenario without stack files was imported from.
        capacities: The CPUs and workers that each service of the stack has in total.
        duration_s: The duration of a run.
        choices: The guessed value of some keys, followed by its alternatives.
        guessed_calls: The calls between applications that every request is assumed to make.
        store_calls: The calls from applications to data stores, each with the store's role. Their
            number and what follows from their failure are guesses.
        routed_calls: The calls of proxies that have become routes.
        fabric: The network between the nodes, if it is not the default.
        findings: The placement constraints for which nodes were guessed.
    """

    nodes: dict[str, dict[str, Any]]
    services: dict[str, dict[str, Any]] = field(default_factory=dict)
    calls: dict[str, list[StackCall]] = field(default_factory=dict)
    upstreams: dict[str, dict[str, DraftUpstream]] = field(default_factory=dict)
    load: dict[str, dict[str, Any]] = field(default_factory=dict)
    assumptions: list[Assumption] = field(default_factory=list)
    header_comment_sentences: list[str] = field(default_factory=list)
    networks: dict[str, object] = field(default_factory=dict)
    external: dict[str, dict[str, str]] = field(default_factory=dict)
    outside: dict[str, str] = field(default_factory=dict)
    queues: dict[str, dict[str, str]] = field(default_factory=dict)
    replica_sets: dict[str, dict[str, Any]] = field(default_factory=dict)
    swarm: dict[str, object] = field(default_factory=dict)
    tasks_by_node: dict[str, list[str]] = field(default_factory=dict)
    rate_comments: dict[str, str] = field(default_factory=dict)
    origin: str = "a running swarm"
    capacities: dict[str, ServiceCapacity] = field(default_factory=dict)
    duration_s: int = 20
    choices: dict[PathTuple, list[object]] = field(default_factory=dict)
    guessed_calls: list[StackCall] = field(default_factory=list)
    store_calls: list[tuple[StackCall, str]] = field(default_factory=list)
    routed_calls: list[StackCall] = field(default_factory=list)
    fabric: dict[str, object] = field(default_factory=dict)
    findings: list[Finding] = field(default_factory=list)

    @property
    def external_load(self) -> dict[str, dict[str, Any]]:
        """The settings of the workloads from outside."""
        return {name: each for name, each in self.load.items() if each.get("from") == "outside"}

    @property
    def external_rps(self) -> float:
        """The total request rate of the workloads from outside."""
        return sum(parse_events_per_second(each["rate"]) for each in self.external_load.values())

    def record_assumption(
        self,
        path: str | PathTuple,
        value: str,
        reason: str,
        bounds: tuple[str, str] | None = None,
        *,
        is_fitted: bool = False,
    ) -> None:
        """Record that the scenario value at a dotted key path is an estimate.

        `reason` explains the estimate to the user. `bounds` holds the lowest and highest plausible
        values, if they are known. `is_fitted` says that it comes from measurements of the system.
        """
        low, high = bounds or (value, value)
        keys = tuple(path.split(".")) if isinstance(path, str) else path
        self.assumptions.append(Assumption(keys, value, low, high, reason, is_fitted))

    def get_target_name(self, service: str) -> str:
        """Return the name by which clients call a service: its replica set's, or else its own."""
        sets = self.replica_sets.items()
        return next((name for name, each in sets if service == each["members"][0]), service)

    def format_target(self, call: StackCall) -> str:
        """Return the `to` of a call."""
        name = call.shared_name or self.get_target_name(call.to)
        return f"tasks.{name}" if call.is_tasks else name

    def remove_assumptions(self, path: str) -> None:
        """Remove the assumptions about all values below a dotted key path."""
        keys = tuple(path.split("."))
        self.assumptions = [each for each in self.assumptions if each.path[: len(keys)] != keys]

    def set_cpu_time(
        self,
        name: str,
        cpu: dict[str, Any],
        reason: str,
        bounds: tuple[str, str] | None = None,
        *,
        is_fitted: bool = False,
    ) -> None:
        """Give a service a distribution of CPU times, and mark its mean as an estimate."""
        ((kind, parameters),) = cpu.items()
        work = self.services[name].setdefault("work", {})
        if "cpu" in work:
            self.remove_assumptions(f"services.{name}.work.cpu")
        work["cpu"] = cpu
        path = ("services", name, "work", "cpu", kind, "mean")
        self.record_assumption(path, parameters["mean"], reason, bounds, is_fitted=is_fitted)

    def list_callees(self, name: str) -> list[str]:
        """Return the services that the calls and the routes of a service lead to."""
        routes = self.services.get(name, {}).get("routes") or {}
        targets = [call["to"] for route in routes.values() for call in route.get("calls", ())]
        targets += [call.to for call in self.calls.get(name, ()) if not call.has_driver]
        return [Target.parse_url(target).name for target in targets]

    def remove_calls(self, service: str) -> None:
        """Remove the calls of a service, with their assumptions."""
        self.calls.pop(service, None)
        self.remove_assumptions(f"services.{service}.calls")

    def scale_load(self, factor: float) -> None:
        """Multiply the rate of every workload, whether it is assumed or measured."""
        for name, settings in self.load.items():
            rate = format_events_per_second(parse_events_per_second(settings["rate"]) * factor)
            settings["rate"] = rate
            self.assumptions = [
                each._replace(value=rate, low=rate, high=rate)
                if each.path == ("load", name, "rate")
                else each
                for each in self.assumptions
            ]


def format_location(file: str, line: int) -> str:
    """Format a location as `docker-stack.yml:12`."""
    return f"{os.path.basename(file)}:{line}" if line else os.path.basename(file)
