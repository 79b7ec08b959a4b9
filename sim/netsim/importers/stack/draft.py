"""Estimates what a stack file does not specify: nodes, CPU time per request, calls and load.

Each assumption has a range and a reason, so that the user can replace it and the analysis can vary
it to see whether it matters.
"""

from __future__ import annotations

import os
from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from netsim.core.formatting import format_list
from netsim.importers.stack.call_graph import INFERRED, StackCall
from netsim.importers.stack.entry_points import CallTree, Entrance, call_tree
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.nodes import machines_for
from netsim.importers.stack.roles import role_of
from netsim.importers.stack.translate import Translation, network_name
from netsim.scenario.images import image_facts
from netsim.scenario.assumptions import Assumption

#: Assumed load in req/s, for ordinary stacks and for stacks that serve a language model.
DEFAULT_RPS, DEFAULT_LLM_RPS = 50.0, 1.0
#: Assumed client timeout, for ordinary stacks and for stacks that serve a language model.
DEFAULT_TIMEOUT, DEFAULT_LLM_TIMEOUT = "10s", "2m"
#: Name of the service that stands for a reverse proxy in another stack.
OUTER = "outer-proxy"


@dataclass(slots=True)
class Sketch:
    """The scenario that an import will write, before it is formatted as YAML.

    Attributes:
        nodes: The settings of each node group.
        services: The settings of each service that are not in the stack file.
        calls: The calls of each service, with their evidence.
        load: The settings of each workload.
        assumptions: The values that were estimated.
        remarks: Sentences for the comment at the top of the file.
        networks: The settings of each network. Empty if the scenario refers to a stack file.
        swarm: The swarm's settings. Empty if the scenario refers to a stack file.
        measured: A comment for each measured value, by its dotted path.
    """

    nodes: dict[str, dict[str, object]]
    services: dict[str, dict[str, object]] = field(default_factory=dict)
    calls: dict[str, list[StackCall]] = field(default_factory=dict)
    load: dict[str, dict[str, object]] = field(default_factory=dict)
    guesses: list[Assumption] = field(default_factory=list)
    remarks: list[str] = field(default_factory=list)
    networks: dict[str, object] = field(default_factory=dict)
    swarm: dict[str, object] = field(default_factory=dict)
    measured: dict[str, str] = field(default_factory=dict)

    def assume(
        self, path: str, value: str, reason: str, bounds: tuple[str, str] | None = None
    ) -> None:
        """Record that the value at a dotted path is an estimate, optionally with its range."""
        low, high = bounds or (value, value)
        self.guesses.append(Assumption(tuple(path.split(".")), value, low, high, reason))


def sketch(
    stack: Stack,
    translation: Translation,
    graph: Sequence[StackCall],
    size: tuple[int, int] | None = None,
    load: float | None = None,
) -> Sketch:
    """Estimate everything that a scenario needs in addition to the stack file.

    Args:
        stack: The stack.
        translation: The stack's services and networks as scenario keys.
        graph: The calls between the services.
        size: The number of nodes and the CPUs per node, or None to assume them.
        load: The total load in req/s, or None to assume it.
    """
    machines = machines_for(stack, size)
    draft = Sketch(machines.groups)
    why = "; ".join(["nodes are not in the stack file", *machines.why])
    for group, words in machines.groups.items() if size is None else ():
        count, cores = str(words["count"]), str(words["cores"])
        draft.assume(f"nodes.{group}.count", count, why)
        draft.assume(f"nodes.{group}.cores", cores, why, ("2", str(max(16, int(cores)))))
    ways = call_tree(stack, graph)
    _services(draft, stack, translation, ways)
    for name in machines.lost:
        draft.services.setdefault(translation.names[name], {})["replicas"] = 0
        draft.remarks.append(f"{name} has 0 replicas here, because no node meets its constraints")
    models = any(role_of(stack.services[name]) == "model" for name in ways.calls)
    _load(draft, stack, translation, ways, load, DEFAULT_LLM_RPS if models else DEFAULT_RPS)
    if models:
        for words in draft.load.values():
            words["timeout"] = DEFAULT_LLM_TIMEOUT
    _remarks(draft, stack, ways)
    return draft


def _services(draft: Sketch, stack: Stack, translation: Translation, ways: CallTree) -> None:
    """Add the CPU time and calls of each service that receives requests."""
    for name, service in stack.services.items():
        words = draft.services.setdefault(translation.names[name], {})
        if name in ways.calls and not any(
            one.alone and one.service == name for one in ways.entrances
        ):
            role = role_of(service)
            low, value, high = image_facts()["roles"][role]["cpu"]
            words["work"] = {"cpu": {"exponential": {"mean": value}}}
            path = f"services.{translation.names[name]}.work.cpu.exponential.mean"
            why = f"CPU time per request of {image_facts()['roles'][role]['description']}"
            draft.assume(path, value, why, (low, high))
            calls = [replace(call, to=translation.names[call.to]) for call in ways.calls[name]]
            if len(calls) < 2 or role != "proxy":
                draft.calls[translation.names[name]] = calls
            else:
                words["routes"] = _routes(draft, name, [call.to for call in calls])
        if service.mode.endswith("-job"):
            words["image"] = {"job_duration": "30s"}
            path = f"services.{translation.names[name]}.image.job_duration"
            draft.assume(path, "30s", "run time of one task of this job", ("1s", "1h"))


def _load(
    draft: Sketch,
    stack: Stack,
    translation: Translation,
    ways: CallTree,
    load: float | None,
    usual: float,
) -> None:
    """Add a workload for each entry point."""
    if not ways.entrances:
        return
    if ways.entrances[0].alone:
        _by_themselves(draft, translation, ways, load, usual)
        return
    outer = [one for one in ways.entrances if one.port is None]
    rate = (load or usual) / (1 if outer else len(ways.entrances))
    why = "" if load else "the load is not in the stack file"
    entrances = ways.entrances
    if outer:
        _outer_proxy(draft, stack, translation, outer)
        first = outer[0]
        entrances = [Entrance(OUTER, 80, first.line, f"{first.service}: {first.why}")]
    for entrance in entrances:
        name = "users" if len(entrances) == 1 else f"users-of-{translation.names[entrance.service]}"
        target = translation.names.get(entrance.service, entrance.service)
        _workload(
            draft,
            name,
            "outside",
            f"{target}:{entrance.port}",
            rate,
            why and f"{why}; {entrance.why}",
        )


def _routes(draft: Sketch, proxy: str, targets: Sequence[str]) -> dict[str, object]:
    """Return routes that split a proxy's requests equally between its backends."""
    draft.remarks.append(
        f'{proxy} is assumed to split its requests equally. Set "share" on a route to change that'
    )
    return {f"/{target}": {"calls": [{"to": target}]} for target in targets}


def _by_themselves(
    draft: Sketch, translation: Translation, ways: CallTree, load: float | None, usual: float
) -> None:
    """Add workloads for background workers that call other services."""
    pairs = [(one.service, call.to) for one in ways.entrances for call in ways.calls[one.service]]
    for source, target in pairs:
        name = f"{translation.names[source]}-to-{translation.names[target]}"
        why = f"the rate of calls from {source} to {target} is not in the stack file"
        _workload(
            draft,
            name,
            translation.names[source],
            translation.names[target],
            (load or usual) / len(pairs),
            why,
        )


def _workload(draft: Sketch, name: str, source: str, target: str, rate: float, why: str) -> None:
    value = f"{rate:.4g}/s"
    draft.load[name] = {
        "from": source,
        "to": target,
        "rate": value,
        "connection": {"pool": 1000 if source == "outside" else 200},
        "timeout": DEFAULT_TIMEOUT,
    }
    if why:
        draft.assume(f"load.{name}.rate", value, why)


def _outer_proxy(
    draft: Sketch, stack: Stack, translation: Translation, entrances: Sequence[Entrance]
) -> None:
    """Add a reverse proxy from another stack that forwards requests to this one."""
    networks: list[str] = []
    for one in entrances:
        service = stack.services[one.service]
        shared = [name for name in service.networks if stack.is_external("networks", name)] or list(
            service.networks
        )
        networks += (
            [network_name(shared[0])]
            if not set(map(network_name, service.networks)) & set(networks)
            else []
        )
    low, value, high = image_facts()["roles"]["proxy"]["cpu"]
    words: dict[str, object] = {
        "networks": networks,
        "ports": ["80:80"],
        "work": {"cpu": {"exponential": {"mean": value}}},
    }
    if len(entrances) > 1:
        words["routes"] = _routes(
            draft, OUTER, [translation.names[one.service] for one in entrances]
        )
    draft.services[OUTER] = words
    path = f"services.{OUTER}.work.cpu.exponential.mean"
    draft.assume(path, value, "CPU time per request of a proxy", (low, high))
    if len(entrances) == 1:
        first = entrances[0]
        call = StackCall(
            OUTER,
            translation.names[first.service],
            first.why,
            stack.services[first.service].place[0],
            first.line,
            INFERRED,
            "request",
        )
        draft.calls[OUTER] = [call]


def _remarks(draft: Sketch, stack: Stack, ways: CallTree) -> None:
    for call in ways.circles:
        draft.remarks.append(
            f"The call from {call.source} to {call.to} ({place_of(call.file, call.line)}) is omitted, "
            "because it forms a cycle"
        )
    idle = [
        name for name, service in stack.services.items() if name not in ways.calls and service.count
    ]
    if idle and ways.entrances:
        draft.remarks.append(
            f"No request reaches {format_list(idle, 'or', 8)}, so no CPU time is simulated there"
        )


def place_of(file: str, line: int) -> str:
    """Format a location as `docker-stack.yml:12`."""
    return f"{os.path.basename(file)}:{line}" if line else os.path.basename(file)
