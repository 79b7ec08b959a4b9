"""The network: links of nodes and between switches, their burst credit, and receive queues."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any

from netsim.analysis.advice.bottlenecks.base import Change, Suspect, a_node, suspects
from netsim.analysis.advice.bottlenecks.cpu import FAR_MORE, TARGET
from netsim.network.model.entities import SwarmNode, Task
from netsim.results.metrics.burst_credit import compute_burst_credit
from netsim.scenario.problems import PathTuple

if TYPE_CHECKING:
    from netsim.analysis.advice.trial import Trial

GBIT = 10**9
#: Rates that are sold (bit/s).
RATES = tuple(round(g * GBIT) for g in (0.1, 1, 2.5, 5, 10, 25, 40, 50, 100, 200, 400, 800))
#: A core that is so many times as busy as the others of its node serves a receive queue that nobody else helps with.
ALONE = 4.0


@suspects
def links(trial: Trial) -> Iterator[Suspect]:
    """Cards and the switch ports towards them, by node group: the fullest stands for its group."""
    stations, fullest = trial.numbers.stations, dict[str, tuple[float, str, SwarmNode]]()
    for node in trial.model.nodes.values():
        for name in (*node.tx_resources, *node.switch_resources):
            share = stations.use(name)
            if share > (fullest[node.group][0] if node.group in fullest else 0.0):
                fullest[node.group] = share, name, node
    for group, (share, name, node) in fullest.items():
        yield _link(trial, group, share, name, node)


def _link(trial: Trial, group: str, share: float, name: str, node: SwarmNode) -> Suspect:
    path: PathTuple = ("nodes", group, "nic", "rate")
    wanted = node.nic.rate * max(share * trial.short / TARGET, 1.5)
    more = next((rate for rate in RATES if rate >= wanted), RATES[-1])
    change = _rate(path, more, f"{{}} for each {a_node(group)} (now {node.nic.rate / GBIT:g})")
    relief: dict[PathTuple, Any] = {path: node.nic.rate * FAR_MORE}
    if node.nic.pps is not None:
        relief["nodes", group, "nic", "pps"] = None
    text = name
    return Suspect("link", group, text, share, relief, (change,), plural=False)


def _rate(path: PathTuple, rate: int, text: str) -> Change:
    """Of a rate (bit/s), which stands in the text for ``{}``."""
    return Change.to(path, rate, text.format(f"{rate / GBIT:g} Gbit/s"), f"{rate / GBIT:g}Gbit")


@suspects
def fabric(trial: Trial) -> Iterator[Suspect]:
    """Links between switches and sites, and what a switch forwards."""
    spec = trial.scenario.fabric
    own = {name for node in trial.model.nodes.values() for name in node.switch_resources}
    stations = trial.numbers.stations
    busiest = next((name for name in stations.of_kind("switch") if name not in own), None)
    if busiest is None:
        return
    worst = stations[busiest]
    paths: list[tuple[PathTuple, int]] = []
    if spec.rate is not None:
        paths.append((("fabric", "rate"), spec.rate))
    if spec.leaf_spine is not None:
        paths.append((("fabric", "leaf_spine", "uplink"), spec.leaf_spine.uplink))
    if spec.wan is not None:
        paths.append((("fabric", "wan", "rate"), spec.wan.rate))
    changes = tuple(
        _rate(path, 2 * rate, f"{{}} there (now {rate / GBIT:g})") for path, rate in paths
    )
    text = worst.name
    yield Suspect(
        "link",
        "fabric",
        text,
        worst.utilisation.value or 0.0,
        {path: rate * FAR_MORE for path, rate in paths},
        changes,
        plural=False,
    )


@suspects
def burst_credit(trial: Trial) -> Iterator[Suspect]:
    """What is sent over the baseline is not carried for good, however long the credit lasts."""
    groups: dict[str, tuple[float, str]] = {}
    for row in compute_burst_credit(trial.model, trial.records):
        share, node = row["sustained"]["value"] or 0.0, trial.model.nodes.get(row["node"])
        if node is not None and share > groups.get(node.group, (0.0, ""))[0]:
            groups[node.group] = share, node.name
    for group, (share, name) in groups.items():
        burst = trial.scenario.nodes[group].nic.burst
        if burst is None:
            continue
        path: PathTuple = ("nodes", group, "nic", "burst", "baseline")
        more = math.ceil(burst.baseline * max(share * trial.short / TARGET, 1.5) / 1e8) * 10**8
        text = f"a baseline of {{}} for {a_node(group)}s, a larger instance (now {burst.baseline / GBIT:g})"
        yield Suspect(
            "burst_credit",
            group,
            f"the network baseline of {name}",
            share,
            {("nodes", group, "nic", "burst"): None},
            (_rate(path, more, text),),
            True,
            False,
        )


@suspects
def receive_queues(trial: Trial) -> Iterator[Suspect]:
    """A node's receive work on few cores while the others rest, or a ring that overflowed."""
    tasks: dict[str, list[Task]] = {}
    for task in trial.model.tasks.values():
        tasks.setdefault(task.node.name, []).append(task)
    for group, spec in trial.scenario.nodes.items():
        nodes = [node for node in trial.model.nodes.values() if node.group == group]
        busiest = ((_receiving(trial, node, tasks.get(node.name, ())), node) for node in nodes)
        share, node = max(busiest, key=lambda one: one[0])
        if not share:
            continue
        queues = min(256, spec.cores)
        path: PathTuple = ("nodes", group, "nic", "rx_queues")
        offloads = tuple(dict.fromkeys((*spec.nic.offloads, "rps")))
        relief: dict[PathTuple, Any] = {
            path: queues,
            ("nodes", group, "nic", "offloads"): offloads,
            ("nodes", group, "nic", "ring"): 65_536,
        }
        text = f"{queues} receive queues on {a_node(group)}s (now {spec.rx_queues()})"
        changes = (Change.to(path, queues, text),) if queues > spec.rx_queues() else ()
        yield Suspect(
            "receive_queue", group, f"the receive queues of {node.name}", share, relief, changes
        )


def _receiving(trial: Trial, node: SwarmNode, tasks: Sequence[Task]) -> float:
    """How busy the busiest core that serves a receive queue is, if the node's others rest and no thread on it explains that; 0
    where receive work is no matter. 1 where a queue overflowed."""
    stations = trial.numbers.stations
    if any(
        stations.drops(f"{node.name}/{node.nic.name}.rx{queue}") for queue in range(node.rx_queues)
    ):
        return 1.0
    busy = [stations.use(f"{node.machine}/cpu{core}") for core in range(node.machine_cores)]
    most = max(busy[: node.rx_queues], default=0.0)
    if len(busy) < 2 or most < ALONE * (math.fsum(busy) - most) / (len(busy) - 1):
        return 0.0
    for task in tasks:
        if task.spec.work.workers < len(busy) and stations.use(f"{task.name}/workers") > most / 2:
            return 0.0  # a task with few threads keeps a core busy
    return most
