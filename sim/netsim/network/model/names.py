"""Parses the names of tasks and resources, and finds what a resource belongs to.

A result file identifies both only by name, so this is the one place that knows their form. Other
code reads the fields of the records that these functions return.
"""

from __future__ import annotations

from typing import NamedTuple

from netsim.network.model.entities import Model, SwarmNode, Task


class TaskName(NamedTuple):
    """The parts of a name such as `web.3`. The hosts of an external service are named alike.

    Attributes:
        endpoint: The service, or the standalone container.
        slot: The slot number as it is written. Empty for a single container.
    """

    endpoint: str
    slot: str


class ResourceName(NamedTuple):
    """The parts of a name such as `web.3/workers`, `worker-1/cpu0` or `switch/worker-1`.

    Attributes:
        place: The task, service, workload, node or machine that has the resource, or `switch`.
        device: Which of its resources it is, such as `workers`.
        port: For a resource of a switch, the node that the port leads to or the link between
            switches. Otherwise None.
        lane: Which of the node's links that port has, if there are several.
    """

    place: str
    device: str
    port: str | None = None
    lane: str = ""

    @property
    def site(self) -> str:
        """The place, except that a switch port counts as being where it leads."""
        return self.port or self.place

    def rename_site(self, site: str) -> str:
        """Return the whole name with another `site`, such as the hostname of the node."""
        if self.port:
            return f"{self.place}/{site}{self.device.removeprefix(self.port)}"
        return f"{site}/{self.device}"


class Owner(NamedTuple):
    """What a resource belongs to. A resource of the fabric has none of these.

    Attributes:
        task: The task, if it is one of those that the model starts with.
        endpoint: The service or container, also if the task was started later.
        workload: The workload, for a resource of its clients.
        node: The node, for its own CPUs, NICs and tables, but not for those of its tasks.
    """

    task: Task | None
    endpoint: str | None
    workload: str | None
    node: SwarmNode | None


def parse_task_name(name: str) -> TaskName:
    """Return the parts of the name of a task or a standalone container."""
    service, _, slot = name.rpartition(".")
    return TaskName(service, slot) if service else TaskName(name, "")


def parse_resource_name(name: str) -> ResourceName:
    """Return the parts of a resource's name."""
    place, _, device = name.partition("/")
    if place != "switch":
        return ResourceName(place, device)
    port, _, lane = device.partition("/")
    return ResourceName(place, device, port, lane)


def find_owner(model: Model, resource: str) -> Owner:
    """Return the task, service, workload or node that the resource with this name belongs to."""
    place = parse_resource_name(resource).place
    scenario = model.scenario
    endpoint = None
    for name in (parse_task_name(place).endpoint, place):
        if name in scenario.services or name in scenario.containers:
            endpoint = name
    return Owner(
        task=model.tasks.get(place),
        endpoint=endpoint,
        workload=place if place in scenario.load else None,
        node=model.nodes.get(place),
    )
