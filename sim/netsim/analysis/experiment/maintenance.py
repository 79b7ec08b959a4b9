"""Drains every node in turn during a run, as an operator does for routine maintenance."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import cast

from netsim.core.time_units import PS_PER_S
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.results.records.run_record import RecordedEvent, RunRecord, get_milestone_s
from netsim.results.schema.outcome import RECOVERY_STATES_WORST_FIRST
from netsim.scenario.calls import list_route_handlers
from netsim.scenario.schema.events import OperationSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import ServiceSpec, estimate_startup_ps
from netsim.scenario.schema.targets import Selector
from netsim.simulation.controlplane.recovery.failover_timeline import FailoverRecord
from netsim.simulation.run import SimulationRun

#: The operator looks at the swarm every second, and sends the next command this much later.
REACTION_PS = PS_PER_S // 2
#: A command by its time after the first one (ps), its verb and its node.
Step = tuple[int, str, str]


#: The time in which the managers schedule a task and dockerd starts its container.
TASK_CREATION_S = 1


def estimate_start_s(spec: ServiceSpec) -> float:
    """Return the time from the creation of a task on a new node until it gets requests."""
    check = spec.enabled_healthcheck
    ready_ps = estimate_startup_ps(spec) + (check.interval if check else 0)
    pull_s = 8 * spec.image.size / load_swarm_constants().registry_rate_bps
    return TASK_CREATION_S + pull_s + ready_ps / PS_PER_S


def estimate_replacement_s(spec: ServiceSpec) -> float:
    """Return the time that stopping a task and starting its successor take."""
    return _estimate_stop_s(spec) + estimate_start_s(spec)


def estimate_batch_s(spec: ServiceSpec) -> float:
    """Return the time from one batch of an update to the next."""
    config = spec.update_config
    is_stop_first = config.order == "stop-first"
    time_s = estimate_replacement_s(spec) if is_stop_first else estimate_start_s(spec)
    if not spec.readiness_check:  # Swarm does not wait for the task to listen.
        time_s -= estimate_startup_ps(spec) / PS_PER_S
    return time_s + config.delay / PS_PER_S


def estimate_update_s(spec: ServiceSpec, tasks: int) -> float:
    """Return the time that a rolling update of this many tasks takes."""
    batches = math.ceil(tasks / (spec.update_config.parallelism or tasks or 1))
    return max(0, batches - 1) * estimate_batch_s(spec) + estimate_replacement_s(spec)


def estimate_failover_s(scenario: Scenario, spec: ServiceSpec, *, has_leader: bool) -> float:
    """Return the time from a crash until a service's replacement tasks get requests."""
    constants = load_swarm_constants()
    wait_ps = constants.grace_multiplier * scenario.swarm.dispatcher_heartbeat
    if has_leader:  # A new leader gives each node twice the time.
        wait_ps = 2 * wait_ps + constants.election_ticks * constants.raft_tick_ps
    return (wait_ps + spec.restart_policy.delay) / PS_PER_S + estimate_start_s(spec)


def _estimate_stop_s(spec: ServiceSpec) -> float:
    stop_ps = spec.stop_grace_period
    if spec.image.shutdown_time is not None:
        work_ps = max(each.cpu.mean + each.io_wait.mean for each in list_route_handlers(spec))
        drain_ps = min(spec.image.drain_timeout, round(work_ps))
        stop_ps = min(stop_ps, max(spec.image.shutdown_time, drain_ps))
    return (load_swarm_constants().binding_drain_ps + stop_ps) / PS_PER_S


def build_operation(at_ps: int, verb: str, node: str) -> OperationSpec:
    """Return the operation that drains or activates a node."""
    return OperationSpec.model_construct(None, at=at_ps, **{verb: Selector(node)})


@dataclass
class Operator:
    """Activates each drained node once its tasks have stopped or moved, and drains the next one.

    The scenario itself drains the first node. Nodes without tasks are skipped.

    Attributes:
        nodes: The nodes that are left, starting with the current one.
        patience_s: How long to wait for tasks, which may have nowhere to go.
        since_ps: The time of the last command.
        is_drained: Whether the current node has yet to be activated.
    """

    nodes: Sequence[str]
    patience_s: float
    since_ps: int
    is_drained: bool = True

    def __call__(self, run: SimulationRun) -> bool:
        """Send the next command if it is due, and return whether the maintenance is over."""
        waited_s = (run.env.now_ps - self.since_ps) / PS_PER_S
        if self.nodes and waited_s > 0 and (waited_s > self.patience_s or self._is_ready(run)):
            if not self.is_drained:
                self.nodes = self._list_from_next_node_with_tasks(run)
            if self.nodes:
                self.since_ps = run.env.now_ps + REACTION_PS
                verb = "activate" if self.is_drained else "drain"
                run.operations.start(build_operation(self.since_ps, verb, self.nodes[0]))
                self.is_drained = not self.is_drained
        return not self.nodes

    def _is_ready(self, run: SimulationRun) -> bool:
        failovers = run.swarm.failovers
        last = [each for each in failovers.records if each.verb == "drain"][-1:]
        if any(each.is_awaiting_recovery for each in last):
            return False
        # The tasks of global services do not move. They stop, and return with their node.
        specs = run.scenario.services
        names = [name for each in last for name in each.affected_services if specs[name].is_global]
        if self.is_drained:
            waited_s = (run.env.now_ps - self.since_ps) / PS_PER_S
            return all(waited_s >= _estimate_stop_s(specs[name]) for name in names)
        nothing_lost = FailoverRecord("activate", "", run.env.now_ps)
        return all(failovers.has_all_replicas(nothing_lost, name) for name in names)

    def _list_from_next_node_with_tasks(self, run: SimulationRun) -> Sequence[str]:
        swarm = run.swarm
        for position, node in enumerate(self.nodes[1:], 1):
            if swarm.store.find_services_running_on_nodes(frozenset([swarm.underlay.index[node]])):
                return self.nodes[position:]
        return ()


def list_steps(record: RunRecord) -> tuple[Step, ...]:
    """Return the commands that an `Operator` has sent in a run, including the first drain."""
    drains = [
        (each["at_s"], each["target"]) for each in record.failovers if each["kind"] == "drain"
    ]
    steps = [(round(at_s * PS_PER_S), "drain", node) for at_s, node in drains]
    for entry in record.timeline:
        if entry["what"] == "active":  # The entry follows the command by one Raft commit.
            second = math.floor(float(str(entry["t_s"])) - REACTION_PS / PS_PER_S)
            steps.append((second * PS_PER_S + REACTION_PS, "activate", str(entry["who"])))
    return tuple((at_ps - steps[0][0], verb, node) for at_ps, verb, node in sorted(steps))


def merge_drains(record: RunRecord) -> RunRecord:
    """Return a record whose only event spans all its drains, and has their worst outcome."""
    indexes = [index for index, each in enumerate(record.failovers) if each["kind"] == "drain"]
    record = record.with_events(indexes)
    first = record.failovers[0]
    last = record.failovers[-1]
    times_s = [get_milestone_s(each, "recovered_s") for each in record.failovers]
    total_s = last["at_s"] + (times_s[-1] or 0) - first["at_s"]
    event = {
        **first,
        "recovered_s": None if None in times_s else total_s,
        "nodes": tuple(node for each in record.failovers for node in each["nodes"]),
        "services": tuple(sorted({x for each in record.failovers for x in each["services"]})),
    }
    worst = min(
        record.outcomes, key=lambda x: (RECOVERY_STATES_WORST_FIRST.index(x.state), not x.cause)
    )
    return replace(
        record.with_events([0]), failovers=[cast(RecordedEvent, event)], outcomes=[worst]
    )
