"""A machine and a count for each group of nodes, with the replicas that spread evenly on them."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.hardware.catalog import MACHINE_KEYS, MachineType
from netsim.analysis.recommend.change import ScenarioChange, change_node_count
from netsim.analysis.recommend.node_counts import resize_group
from netsim.core.messages import Message
from netsim.scenario.overrides import to_yaml_text
from netsim.scenario.problems import PathTuple, format_key_path
from netsim.scenario.schema.nodes import NodeGroup
from netsim.scenario.schema.root import Scenario


class Equipment(NamedTuple):
    """The nodes of one group. Without a `machine`, it keeps today's."""

    nodes: int
    machine: MachineType | None = None

    def get_spec(self, today: NodeGroup) -> NodeGroup:
        """Return a group with its hardware and price."""
        return self.machine.spec if self.machine else today


@dataclass(frozen=True, eq=False)
class Size:
    """The hardware of a swarm, and what is calculated for it.

    Attributes:
        groups: The nodes of each group that may change.
        replicas: The services that get more replicas, and their number.
        cost_per_h: The price of all nodes. One without a price counts by its CPUs.
        utilizations: That of the busiest node or link of each group, after the goal's losses.
        delay: The waits of requests, as a share of what their thresholds leave room for.
    """

    groups: Mapping[str, Equipment]
    replicas: Mapping[str, int]
    cost_per_h: float
    utilizations: Mapping[str, float]
    delay: float

    @property
    def peak(self) -> float:
        """The highest utilization."""
        return max(self.utilizations.values())

    @property
    def key(self) -> tuple[tuple[str, int, str], ...]:
        """A value that is equal for the same hardware."""
        return tuple(
            (name, count, machine.name if machine else "")
            for name, (count, machine) in self.groups.items()
        )

    def list_purchases(self, today: Scenario) -> dict[str, tuple[ScenarioChange, ...]]:
        """Return the changes of each group that gets more or larger nodes through `--set`."""
        purchases = {}
        for name, (count, machine) in self.groups.items():
            changes = [machine.change] if machine and machine.change else []
            if count > today.nodes[name].count and (machine is None or machine.change):
                changes.append(change_node_count(today, name, count))
            if changes:
                purchases[name] = tuple(changes)
        return purchases

    def list_group_changes(self, today: Scenario) -> dict[str, tuple[ScenarioChange, ...]]:
        """Return the same for every group that gets other nodes, also fewer or smaller ones."""
        purchases = self.list_purchases(today)
        changes = {
            name: purchases.get(name) or describe_equipment(today, name, wanted)
            for name, wanted in self.groups.items()
        }
        return {name: each for name, each in changes.items() if each}

    def equip(self, today: Experiment) -> Experiment | Message:
        """Return a swarm with this hardware, or why it cannot do without some of its nodes."""
        purchases = self.list_purchases(today.system)
        swarm = today.with_changes(x for changes in purchases.values() for x in changes)
        for name, (count, machine) in self.groups.items():
            if name in purchases or (machine is None and count == today.system.nodes[name].count):
                continue
            system = machine.apply_to(swarm.system, name) if machine else swarm.system
            resized, _ = resize_group(system, name, count)
            if isinstance(resized, Message):
                return resized
            swarm = swarm.with_system(resized)
        return swarm


def describe_equipment(
    today: Scenario, group: str, wanted: Equipment
) -> tuple[ScenarioChange, ...]:
    """Return the changes that give a group some nodes. They carry all values that must result."""
    machine = wanted.machine
    planned, _ = resize_group(
        machine.apply_to(today, group) if machine else today, group, wanted.nodes
    )
    assert isinstance(planned, Scenario)
    old, new = today.nodes[group], planned.nodes[group]
    changes = []
    if machine and any(getattr(old, key) != getattr(new, key) for key in MACHINE_KEYS):
        changes.append(machine.describe_change(today, group))
    if new.count != old.count:
        count = change_node_count(today, group, new.count)
        # A smaller group renumbers its nodes, and with them the constraints that name one.
        values: dict[PathTuple, Any] = {
            ("services", name, "placement", "constraints"): spec.placement.constraints
            for name, spec in planned.services.items()
            if spec.placement != today.services[name].placement
        }
        nodes = range(new.count)
        moved = (x for x in new.labels if any(old.label(x, n) != new.label(x, n) for n in nodes))
        for key in moved:
            values["nodes", group, "labels", key] = new.labels[key]
        overrides = {format_key_path(path): to_yaml_text(value) for path, value in values.items()}
        changes.append(
            count._replace(
                values_by_key_path={**count.values_by_key_path, **values},
                cli_overrides={**count.cli_overrides, **overrides},
            )
        )
    return tuple(changes)
