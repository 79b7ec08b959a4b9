"""Processors: the cores of nodes, and what a task may use of them."""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from netsim.analysis.advice.bottlenecks.base import Change, Suspect, a_node, odd, suspects
from netsim.core.time_units import PS_PER_S
from netsim.network.linux.cpu_speed import compute_smt_throughput
from netsim.scenario.problems import PathTuple, format_key_path

if TYPE_CHECKING:
    from netsim.analysis.advice.trial import Trial
    from netsim.network.model.entities import SwarmNode, Task

#: How much more of something its relief gives: far more than any load of an experiment asks for.
FAR_MORE = 8
#: What is bought is to be this full at the present load, so that queues stay short when load varies.
TARGET = 0.7
#: Nodes with more cores than this are seldom for sale, and one of them is much to lose.
LARGEST = 64
#: Smaller limits of processor time are not advised.
MIN_CPUS = 0.01
#: The scenario's language has no larger machine.
MAX_CORES = 4096


@suspects
def cores(trial: Trial) -> Iterator[Suspect]:
    """All cores of a node together: the fullest node stands for its group."""
    fullest: dict[PathTuple, tuple[float, SwarmNode]] = {}
    for node in trial.model.nodes.values():
        use = trial.numbers.stations.use(node.cpu_resource)
        kind = (node.machine_cores, node.smt_speed or 1.0)
        share = (
            compute_smt_throughput(use, *kind) / compute_smt_throughput(1, *kind)
            if use < 1
            else 1.0
        )
        path: PathTuple = ("hypervisors", node.machine) if node.is_guest else ("nodes", node.group)
        if share > fullest.get(path, (0.0, node))[0]:
            fullest[path] = share, node
    for path, (share, node) in fullest.items():
        yield _cores(trial, path, share, node)


def _cores(trial: Trial, path: PathTuple, share: float, node: SwarmNode) -> Suspect:
    scenario, group = trial.scenario, str(path[1])
    if path[0] == "hypervisors":
        have = scenario.hypervisors[group].cores
        relief: dict[PathTuple, Any] = {(*path, "cores"): min(MAX_CORES, have * FAR_MORE)}
        more = min(MAX_CORES, _larger(have, share * trial.short / TARGET))
        change = Change.to(
            (*path, "cores"), more, f"{more} cores on the machine {group} (now {have})"
        )
        return Suspect("cpu", group, f"the cores of {group}", share, relief, (change,))
    spec = scenario.nodes[group]
    relief = {
        (*path, "cores"): min(1024, spec.cores * FAR_MORE),
        (*path, "nic", "rx_queues"): spec.rx_queues(),  # more cores would bring more of them
    }
    asked, computes = _max_work(trial, node)
    most = asked if computes is None else computes
    service = (
        f"service {most}" if most in scenario.nodes else most
    )  # a node group may have the same name
    whose = f"threads of {service} that always compute" if computes else service
    text = f"the cores of {node.name}" + (f" (mostly {whose})" if most else "")
    changes = [*_limited(trial, node, computes), *_nodes(trial, group, asked, share)]
    return Suspect("cpu", group, text, share, relief, tuple(changes))


def _max_work(trial: Trial, node: SwarmNode) -> tuple[str | None, str | None]:
    """The service whose requests take most of a node's processors, and the one whose threads always compute there if they take more; None if
    none does."""
    work, computing = dict[str, float](), dict[str, float]()
    for name, service in trial.scenario.services.items():
        here = _tasks(trial, name, node)
        work[name] = (
            math.fsum(trial.rate_per_s(task.name) for task in here)
            * service.work.cpu.mean
            / PS_PER_S
        )
        computing[name] = len(here) * min(
            service.work.background_threads, service.resources.limits.cpus or math.inf
        )
    asked, computes = (max(some, key=some.__getitem__, default="") for some in (work, computing))
    wanted = computing.get(computes, 0.0)
    return (
        asked if work.get(asked) else None,
        computes if wanted and wanted > math.fsum(work.values()) else None,
    )


def _tasks(trial: Trial, service: str, node: SwarmNode) -> list[Task]:
    return [task for task in trial.model.services.get(service, ()) if task.node.name == node.name]


def _limited(trial: Trial, node: SwarmNode, computes: str | None) -> Iterator[Change]:
    """A limit for a service whose threads always compute, so that requests have the cores that they need."""
    if computes is None:
        return
    asked = math.fsum(
        trial.rate_per_s(task.name) * task.spec.work.cpu.mean / PS_PER_S
        for task in trial.model.tasks.values()
        if task.node.name == node.name
    )
    each = (node.cores - asked / TARGET) / len(_tasks(trial, computes, node))
    if each >= MIN_CPUS:
        each = math.floor(each / MIN_CPUS) * MIN_CPUS
        path = ("services", computes, "resources", "limits", "cpus")
        yield Change.to(
            path,
            round(each, 2),
            f"a limit of {each:.3g} cpus for each task of {computes}",
            f'"{each:.3g}"',
        )


def _nodes(trial: Trial, group: str, most: str | None, share: float) -> Iterator[Change]:
    """Larger nodes; or more tasks of the service that keeps them busy, on nodes that have none yet or are bought for them."""
    scenario = trial.scenario
    spec = scenario.nodes[group]
    times = share * trial.short / TARGET
    larger = _larger(spec.cores, times)
    if spec.machine is None and larger <= max(LARGEST, 1.5 * spec.cores):
        text = f"{larger} cores on each {a_node(group)} (now {spec.cores})"
        yield Change.to(("nodes", group, "cores"), larger, text)
    service = None if most is None else scenario.services[most]
    if service is None or any("node.hostname" in text for text in service.placement.constraints):
        return
    everywhere = service.mode == "global"
    used = spec.count if everywhere else max(1, min(spec.count, service.replicas))
    wanted = used + max(1, math.ceil(used * (times - 1)))
    values: dict[PathTuple, Any] = {}
    texts = []
    if spec.role == "manager" and wanted > spec.count:
        others = (
            sum(one.count for one in scenario.nodes.values() if one.role == "manager") - spec.count
        )
        wanted = odd(others + wanted) - others
    if wanted > spec.count:
        values["nodes", group, "count"] = wanted
        texts.append(f"{wanted} {a_node(group)}s (now {spec.count})")
    if not everywhere:
        more = math.ceil(service.replicas * wanted / used)
        values["services", str(most), "replicas"] = more
        texts.append(f"{more} replicas of {most} (now {service.replicas})")
    yield Change(
        values,
        {format_key_path(path): str(value) for path, value in values.items()},
        " and ".join(texts),
    )


def _larger(cores: int, times: float) -> int:
    """So many times as many cores, and at least a quarter more; machines are sold with even numbers."""
    count = math.ceil(cores * max(times, 1.25))
    return count + count % 2


@suspects
def processor_limits(trial: Trial) -> Iterator[Suspect]:
    """``resources.limits.cpus`` of a service: what its requests ask of it."""
    for name, service in trial.scenario.services.items():
        cpus, tasks = service.resources.limits.cpus, trial.model.services.get(name, [])
        if cpus is None or not tasks:
            continue
        rates = [trial.rate_per_s(task.name) for task in tasks]
        chance = 2 * math.sqrt(
            max(rates) / trial.seconds() / len(trial.records)
        )  # the luckiest of many tasks has no more to do
        rate = max(math.fsum(rates) / len(rates), max(rates) - chance)
        share = (rate * service.work.cpu.mean / PS_PER_S + service.work.background_threads) / cpus
        times = min(share, 1.0) * trial.short / TARGET if trial.short > 1 else share / TARGET
        path = ("services", name, "resources", "limits", "cpus")
        more = math.ceil(10 * cpus * max(times, 1.5)) / 10
        text = f"a limit of {more:g} cpus for {name} (now {cpus:g})"
        change = Change.to(path, more, text, f'"{more:g}"')
        yield Suspect(
            "cpu_limit",
            name,
            f"the processor limit of {name}",
            share,
            {path: None},
            (change,),
            plural=False,
        )
