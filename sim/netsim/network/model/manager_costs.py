"""The CPU time and memory that managers need, from `data/managers.yaml`."""

from __future__ import annotations

from typing import Literal, NamedTuple

from netsim.core.data_files import load_data_table
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model

ManagerOperation = Literal["create", "assign", "attach", "report", "register", "load", "heartbeat"]


def get_manager_constant(name: str) -> float:
    """Return a value of `data/managers.yaml`, in its unit there."""
    return float(load_data_table("managers.yaml")[name]["value"])


def get_operation_cpu_s(operation: ManagerOperation, *, is_leader: bool = True) -> float:
    """Return the CPU time that the leader, or each other manager, spends on one operation."""
    row = load_data_table("managers.yaml")[f"{operation}_s"]
    return float(row["value" if is_leader else "follower"])


class ManagerDemand(NamedTuple):
    """What the leader needs. Any manager can become the leader. Request rates have no effect.

    Attributes:
        tasks: The number of tasks if every service is scaled to its maximum in the scenario.
        cpus: The CPUs that timers and heartbeats use all the time.
        takeover_cpu_s: The CPU time of a new leader until all nodes have registered.
        memory_bytes: The resident memory of dockerd, without the history of ended tasks.
    """

    tasks: int
    cpus: float
    takeover_cpu_s: float
    memory_bytes: int


def compute_manager_demand(model: Model) -> ManagerDemand:
    """Calculate the needs of a model's leader, on a CPU of the reference speed."""
    scenario = model.scenario
    nodes = len(model.nodes)
    peaks = {
        name: max(len(model.services.get(name, ())), spec.autoscale.max if spec.autoscale else 0)
        for name, spec in scenario.services.items()
    }
    for each in scenario.operations:
        for name, replicas in each.replicas_by_service.items():
            peaks[name] = max(peaks.get(name, 0), replicas)
    tasks = sum(peaks.values())
    counts = {"base_bytes": 1, "task_bytes": tasks, "node_bytes": nodes}
    return ManagerDemand(
        tasks,
        get_manager_constant("idle_cores")
        + nodes * get_operation_cpu_s("heartbeat") * PS_PER_S / scenario.swarm.dispatcher_heartbeat,
        tasks * get_operation_cpu_s("load") + nodes * get_operation_cpu_s("register"),
        round(sum(count * get_manager_constant(name) for name, count in counts.items())),
    )
