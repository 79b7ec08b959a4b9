"""Builds a control plane with its faults and operations, and collects its results."""

from __future__ import annotations

from typing import Any, NamedTuple, cast

from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.results.records.run_record import FAILOVER_MILESTONES, RecordedEvent
from netsim.simulation.controlplane.faults.injection import FaultInjector
from netsim.simulation.controlplane.faults.operations import OperationRunner
from netsim.simulation.controlplane.faults.power import NodePower
from netsim.simulation.controlplane.kv.cluster import KvCluster
from netsim.simulation.controlplane.plain_hosts import PlainHosts
from netsim.simulation.controlplane.recovery.failover_timeline import FailoverRecord
from netsim.simulation.controlplane.reporting.outcomes import (
    collect_final_services,
    evaluate_recovery_outcomes,
)
from netsim.simulation.controlplane.reporting.repairs import collect_repairs
from netsim.simulation.controlplane.reporting.service_counters import collect_service_counters
from netsim.simulation.controlplane.reporting.update_outcomes import audit_update_outcomes
from netsim.simulation.controlplane.swarm import SwarmCluster
from netsim.simulation.environment import PicosecondEnvironment


class ControlPlane(NamedTuple):
    """A simulated swarm, with the components that run its faults and operator commands."""

    swarm: SwarmCluster
    fault_injector: FaultInjector
    operations: OperationRunner


def build_control_plane(
    model: Model, seed: int, replication: int, env: PicosecondEnvironment
) -> ControlPlane:
    """Create a control plane with all its faults and operations scheduled.

    Args:
        model: The model of the scenario.
        seed: The random seed.
        replication: The index of the run, which selects its random streams.
        env: The environment, with its clock at the start of the warm-up.
    """
    swarm = _choose_cluster_class(model)(model, seed, replication, env)
    power = NodePower(swarm)
    control = ControlPlane(swarm, FaultInjector(swarm, power), OperationRunner(swarm, power))
    env.process(swarm.poll_failover_recovery())
    return control


def _choose_cluster_class(model: Model) -> type[SwarmCluster]:
    if model.scenario.cluster_store is not None:
        return KvCluster
    return SwarmCluster if model.scenario.has_swarm else PlainHosts


def collect_control_plane_results(swarm: SwarmCluster) -> dict[str, Any]:
    """Return a run's control plane results so far: timeline, failovers, outcomes and counters.

    The keys are field names of `RunRecord`.
    """
    outcomes = evaluate_recovery_outcomes(swarm)
    audit_update_outcomes(swarm, outcomes)
    events = collect_failovers(swarm)
    crashes = (x for x in events if x["kind"] == "crash" and x.get("node_back_s") is None)
    nodes = zip(swarm.underlay.names, swarm.store.nodes, strict=False)
    return {
        "timeline": list(swarm.timeline),
        "failovers": events,
        "down_nodes": tuple(node for each in crashes for node in each["nodes"]),
        "unavailable_nodes": tuple(name for name, node in nodes if not node.accepts_tasks),
        "removed_by_node_s": collect_backend_removal_times(swarm),
        "outcomes": outcomes,
        "repairs": collect_repairs(swarm),
        "final_services": collect_final_services(swarm, outcomes),
        "services": collect_service_counters(swarm),
    }


def collect_failovers(swarm: SwarmCluster) -> list[RecordedEvent]:
    """Return the label, start time and recovery times of each fault and operation so far.

    Times are in seconds. A recovery step that has not been reached, such as `replaced_s`, is None.
    """
    has_elections = any(x.is_used and x.spec.mode != "multi-primary" for x in swarm.replica_sets)
    applies = {"takeover_s": swarm.vrrp is not None, "promoted_s": has_elections}
    names = [name for name in FAILOVER_MILESTONES if applies.get(name, True)]
    return [
        cast(
            "RecordedEvent",
            {
                "fault": record.label,
                "kind": record.verb,
                "target": record.subject,
                "detail": record.detail,
                "nodes": tuple(
                    swarm.underlay.names[node]
                    for node in sorted(record.failed_nodes | record.drained_nodes)
                ),
                "services": record.affected_services,
                "at_s": record.at_ps / PS_PER_S,
                **{name: record.milestone_times_s.get(name) for name in names},
                **_describe_end(record),
            },
        )
        for record in swarm.failovers.records
    ]


def _describe_end(record: FailoverRecord) -> dict[str, float | None]:
    if record.is_fault_active:
        return {"ended_s": None}
    if record.fault_ended_at_ps is None:
        return {}
    return {"ended_s": (record.fault_ended_at_ps - record.at_ps) / PS_PER_S}


def collect_backend_removal_times(swarm: SwarmCluster) -> list[dict[str, float]]:
    """Return how many seconds each node took to stop sending traffic to lost tasks.

    The list has one dictionary, keyed by node name, for each fault and operation.
    """
    return [
        {
            swarm.underlay.names[node]: (at_ps - record.at_ps) / PS_PER_S
            for node, at_ps in sorted(
                record.backend_removed_at_ps_by_node.items(), key=lambda item: item[::-1]
            )
        }
        for record in swarm.failovers.records
    ]
