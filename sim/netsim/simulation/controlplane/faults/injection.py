"""Injects the scenario's faults into a running swarm and reverts them when they end."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable

import numpy as np
import simpy

from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import message
from netsim.core.time_units import NEVER_PS, PS_PER_S
from netsim.network.model.fabric import nodes_by_rack
from netsim.network.model.required_ports import list_required_ports
from netsim.network.traffic import TRAFFIC_BY_FIREWALL_RULE, DropRule, TrafficKind
from netsim.scenario.schema.fault_spec import FaultSpec
from netsim.scenario.schema.targets import Selector
from netsim.simulation.controlplane.context import SwarmComponent
from netsim.simulation.controlplane.failover_timeline import FailoverRecord
from netsim.simulation.controlplane.faults.bonds import BondDrivers
from netsim.simulation.controlplane.faults.power import NodePower
from netsim.simulation.controlplane.faults.targets import resolve_nodes, resolve_task
from netsim.simulation.controlplane.managers.store import StoredTask
from netsim.simulation.controlplane.reachability import DIRECTION_RX, DIRECTION_TX
from netsim.simulation.controlplane.swarm import SwarmCluster
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand, Degradation
from netsim.simulation.environment import SimpyProcessGenerator

DEFAULT_FLAP_CYCLES = 5
DEFAULT_FLAP_PERIOD_PS = 2 * 10**12
DEFAULT_STEAL_FRACTION = 0.5
DEFAULT_DISK_SLOWDOWN = 10.0
DEFAULT_VPN_RESTART_PS = PS_PER_S // 2


class FaultInjector(SwarmComponent):
    """Starts each of the scenario's faults at its time, and reverts it when it ends.

    Each public method but `start` is named after a fault's key in the scenario. It starts the
    fault, waits for its duration and reverts it. Faults that target nodes also receive the node
    indices, which are resolved when the fault starts.
    """

    def __init__(self, swarm: SwarmCluster, power: NodePower) -> None:
        super().__init__(swarm.context)
        self.swarm = swarm
        self.power = power
        self._degrading_faults: dict[str, list[FaultSpec]] = {}  # By task.
        self._link_faults: list[tuple[FaultSpec, list[int], int]] = []  # With nodes and end time.
        self._partitions: list[FaultSpec] = []
        self._steals: list[tuple[float, list[int]]] = []  # The stolen fraction, and the nodes.
        self._cores_without_steal: dict[object, float] = {}
        self.bonds = BondDrivers(swarm.context, swarm.on_topology_change)
        for fault in swarm.scenario.faults:
            self.env.process(self._inject_after_timeout(fault))
        if self.underlay.drop_rules:
            swarm.on_topology_change()

    def start(self, fault: FaultSpec) -> None:
        """Schedule an additional fault during a running simulation, for now or a later time."""
        self.context.faults.append(fault)
        is_due = fault.at == self.env.now_ps
        self.env.process(self._inject(fault) if is_due else self._inject_after_timeout(fault))

    def _inject_after_timeout(self, fault: FaultSpec) -> SimpyProcessGenerator:
        yield self.env.timeout_ps(max(0, fault.at - self.env.now_ps))
        yield from self._inject(fault)

    def _inject(self, fault: FaultSpec) -> SimpyProcessGenerator:
        inject = getattr(self, fault.verb)
        if not fault.kind.targets_nodes:
            yield from inject(fault)
        elif nodes := resolve_nodes(self.swarm, fault.target):
            yield from inject(fault, nodes)
        else:
            self.log("no target", fault.label)

    def crash(self, fault: FaultSpec, nodes: list[int]) -> SimpyProcessGenerator:
        """Cut the power of the nodes, and boot them when the fault ends."""
        yield from self._take_nodes_down_during_fault(
            fault,
            nodes,
            self.power.power_off,
            lambda node: self.env.process(self.power.power_on(node)),
        )

    def reboot(self, fault: FaultSpec, nodes: list[int]) -> SimpyProcessGenerator:
        """Shut the nodes down gracefully, and boot them after the fault's duration, if any."""
        self._start_failover_record(fault, nodes)
        for node in nodes:
            self.env.process(self.power.reboot(node, fault.for_ or 0))
        yield self.env.timeout_ps(0)

    def kill_daemon(self, fault: FaultSpec, nodes: list[int]) -> SimpyProcessGenerator:
        """Kill dockerd on the nodes, and start it again when the fault ends."""
        yield from self._take_nodes_down_during_fault(
            fault, nodes, self.power.kill_daemon, self.power.start_daemon
        )

    def link_down(self, fault: FaultSpec, nodes: list[int]) -> SimpyProcessGenerator:
        """Take down the network links of the given nodes for the duration of the fault.

        If the fault names a `cable`, only that link of each node's bonded NIC goes down.
        """
        if fault.cable is None:
            self._start_failover_record(fault, nodes)
            self._set_node_link_state(nodes, up=False, one_way=fault.one_way)
            yield from self._wait_for_fault_end(fault)
            self._set_node_link_state(nodes, up=True, one_way=fault.one_way)
            return
        bonded = [node for node in nodes if node in self.bonds.bonds]
        self._start_failover_record(fault)
        for node in bonded:
            self.bonds.set_link_state(node, fault.cable, up=False)
        yield from self._wait_for_fault_end(fault)
        for node in bonded:
            self.bonds.set_link_state(node, fault.cable, up=True)

    def flap(self, fault: FaultSpec, nodes: list[int]) -> SimpyProcessGenerator:
        """Take the network links of the given nodes down and up repeatedly.

        The links are down for the first half of each `fault.period` and up for the second half.
        """
        period_ps = fault.period or DEFAULT_FLAP_PERIOD_PS
        cycles = DEFAULT_FLAP_CYCLES if fault.for_ is None else max(1, fault.for_ // period_ps)
        self._start_failover_record(fault, nodes)
        for _ in range(fault.times or cycles):
            self._set_node_link_state(nodes, up=False, one_way=fault.one_way)
            yield self.env.timeout_ps(max(1, period_ps // 2))
            self._set_node_link_state(nodes, up=True, one_way=fault.one_way)
            yield self.env.timeout_ps(max(1, period_ps - period_ps // 2))

    def link(self, fault: FaultSpec, nodes: list[int]) -> SimpyProcessGenerator:
        """Add loss or delay to the links of the nodes, or limit their bandwidth."""
        self._start_failover_record(fault, nodes)
        active = fault, nodes, self.env.now_ps + (fault.for_ or NEVER_PS // 2)
        self._link_faults.append(active)
        self._apply_link_faults()
        yield from self._wait_for_fault_end(fault)
        self._link_faults.remove(active)
        self._apply_link_faults()

    def _apply_link_faults(self) -> None:
        """Set all links from the faults in progress, which can end in any order.

        Their delays add up. Of several loss rates or bandwidth limits, the latest applies.
        """
        underlay = self.underlay
        for column in (underlay.loss_rate, underlay.link_delay_ps, underlay.rate_limit_bps):
            column[:] = 0
        underlay.rate_limit_end_ps[:] = NEVER_PS
        for fault, nodes, end_ps in self._link_faults:
            links = np.ix_([DIRECTION_TX] if fault.one_way else [DIRECTION_TX, DIRECTION_RX], nodes)
            underlay.link_delay_ps[links] += fault.delay or 0
            if fault.loss is not None:
                underlay.loss_rate[links] = fault.loss
            if fault.rate is not None:
                underlay.rate_limit_bps[links] = fault.rate
                underlay.rate_limit_end_ps[links] = end_ps
        self.swarm.on_topology_change()

    def block(self, fault: FaultSpec, nodes: list[int]) -> SimpyProcessGenerator:
        """Let the firewalls of the nodes drop one kind of traffic until the fault ends."""
        traffic, everyone = str(fault.traffic), frozenset(range(len(self.underlay.names)))
        rule = DropRule(TRAFFIC_BY_FIREWALL_RULE[traffic], frozenset(nodes), everyone)
        rules = [rule] if fault.one_way else rule.in_both_directions()
        # Only the loss of the control connection makes the managers replace a node's tasks.
        record = self._start_failover_record(fault, nodes if traffic == "control" else ())
        for port in list_required_ports(self.model):
            if port.traffic == traffic:
                names = [self.underlay.names[node] for node in nodes]
                text = message("cause.firewall", nodes=names, traffic=traffic, port=port.port)
                record.blocked_traffic_cause = Cause(
                    code=CauseCode.BLOCKED, where=fault.target.text, message=text
                )
        self._change_drop_rules(add=rules)
        yield from self._wait_for_fault_end(fault)
        self._change_drop_rules(remove=rules)

    def restart_vpn(self, fault: FaultSpec, nodes: list[int]) -> SimpyProcessGenerator:
        """Restart the VPN on the given nodes, which cuts them off from all others until it is back.

        A restarted node then reconnects at once to the peers that it can address directly. Peers
        behind NAT stay unreachable until their own timer makes them start a new handshake.
        """
        all_nodes, restarted = list(self.model.nodes.values()), frozenset(nodes)
        vpn = all_nodes[0].vpn
        assert vpn is not None
        behind_nat = {n.index for n in all_nodes if self.scenario.nodes[n.group].behind_nat}
        to_all, to_stale_peers = (
            DropRule(TrafficKind.BETWEEN_NODES, restarted, frozenset(peers)).in_both_directions()
            for peers in (range(len(all_nodes)), behind_nat - restarted)
        )
        down_ps = fault.for_ or DEFAULT_VPN_RESTART_PS
        stale_ps = max(0, round(vpn.rehandshake_s * PS_PER_S) - down_ps)
        was_reachable = self.swarm.raft.find_reachable_nodes()
        self._change_drop_rules(add=to_stale_peers if stale_ps else ())
        isolated = np.flatnonzero(was_reachable & ~self.swarm.raft.find_reachable_nodes()).tolist()
        # A restart of the default length is too short for any node to be marked Down.
        is_long = fault.for_ is not None and not isolated
        record = self._start_failover_record(fault, nodes if is_long else isolated)
        if stale_ps and behind_nat - restarted:
            text = message("cause.vpn_restart", node=fault.target.text, gap_s=vpn.rehandshake_s)
            record.blocked_traffic_cause = Cause(
                code=CauseCode.BLOCKED, where=fault.target.text, message=text
            )
        self._change_drop_rules(add=to_all)
        yield self.env.timeout_ps(down_ps)
        self._change_drop_rules(remove=to_all)
        if stale_ps:
            yield self.env.timeout_ps(stale_ps)
            self._change_drop_rules(remove=to_stale_peers)

    def _change_drop_rules(self, **changes: Iterable[DropRule]) -> None:
        self.underlay.change_drop_rules(**changes)
        self.swarm.on_topology_change()

    def partition(self, fault: FaultSpec) -> SimpyProcessGenerator:
        """Split the network into the fault's groups of nodes, for the duration of the fault.

        Nodes that a majority of the managers cannot reach count as failed.
        """
        underlay, raft = self.underlay, self.swarm.raft
        self._partitions.append(fault)
        self._apply_latest_partition()
        sides = underlay.partition_side.tolist()
        if raft.leader_with_quorum is not None:
            quorum_side = sides[raft.leader_with_quorum]
        else:
            manager_sides = [sides[node] for node in raft.peers]
            quorum_side = max(sorted(set(manager_sides)), key=manager_sides.count)
            if manager_sides.count(quorum_side) < raft.quorum_size:
                quorum_side = None
        isolated = [node for node, side in enumerate(sides) if quorum_side not in (None, side)]
        self._start_failover_record(fault, isolated)
        self.swarm.on_topology_change()
        yield from self._wait_for_fault_end(fault)
        self._partitions.remove(fault)
        self._apply_latest_partition()
        self.swarm.on_topology_change()

    def _apply_latest_partition(self) -> None:
        groups = (group for fault in self._partitions[-1:] for group in fault.target)
        self.underlay.partition([self.underlay.index[name] for name in each] for each in groups)

    def switch_down(self, fault: FaultSpec) -> SimpyProcessGenerator:
        """Take down a rack's switch, or all switches if no rack is named, until the fault ends."""
        if rack := nodes_by_rack(self.model).get(str(fault.target)):
            yield from self.link_down(fault, [node.index for node in rack])
            return
        self._start_failover_record(fault, range(len(self.underlay.names)))
        self.underlay.fabric.switch_up = False
        self.swarm.on_topology_change()
        yield from self._wait_for_fault_end(fault)
        self.underlay.fabric.switch_up = True
        self.swarm.on_topology_change()

    def kill_task(self, fault: FaultSpec) -> SimpyProcessGenerator:
        """Kill the process of a task or of a standalone container."""
        swarm = self.swarm
        if fault.target.text in swarm.standalone.by_name:
            self._start_failover_record(fault)
            if not swarm.standalone.kill(fault.target.text):
                self.log("no target", fault.label)
        elif task := resolve_task(swarm, fault.target):
            self._start_failover_record(fault, tasks=[task])
            swarm.agents.kill_task(task)
            yield self.env.timeout_ps(0)
        else:
            self.log("no target", fault.label)

    def unhealthy(self, fault: FaultSpec) -> SimpyProcessGenerator:
        """Make the health checks of a task fail while it keeps serving requests."""
        swarm, check_ps = self.swarm, fault.delay or 0
        task = resolve_task(swarm, fault.target)
        healthcheck = task and task.spec.healthcheck
        container = task and swarm.agents.get_container(task)
        if not (task and container and healthcheck) or healthcheck.disable:
            self.log("no target", fault.label)
            return
        failover = self._start_failover_record(fault, tasks=[task])
        swarm.agents.health.start_failing_checks(container, check_ps)
        yield from self._wait_for_fault_end(fault)
        yield from swarm.agents.health.stop_failing_checks(container, check_ps)
        if container.is_serving:
            # Too few checks failed, so there is no replacement to wait for.
            failover.ended_tasks = failover.affected_services = ()
            self.log("healthy again", task.name)

    def degrade_task(self, fault: FaultSpec) -> SimpyProcessGenerator:
        """Make a task, container or external service fail, delay or refuse requests."""
        name = fault.target.text
        hosts = self.scenario.list_external_hosts(name)
        if not hosts and name not in self.swarm.standalone.by_name:
            task = resolve_task(self.swarm, fault.target)
            if task is None or task not in self.channel.task_names:
                self.log("no target", fault.label)
                return
            name = self.channel.task_names[task]
        self._start_failover_record(fault)
        for each in hosts or (name,):
            self._degrading_faults.setdefault(each, []).append(fault)
            self._send_degradation(each)
        yield from self._wait_for_fault_end(fault)
        for each in hosts or (name,):
            self._degrading_faults[each].remove(fault)
            self._send_degradation(each)

    def _send_degradation(self, task: str) -> None:
        """Tell the data plane the combined effect of the faults that now degrade a task."""
        faults = self._degrading_faults[task]
        state = Degradation(
            1 - math.prod(1 - (fault.errors or 0) for fault in faults),
            sum(fault.delay or 0 for fault in faults),
            any(fault.refuse for fault in faults),
        )
        kind = CommandKind.TASK_DEGRADED
        self.channel.send(DataPlaneCommand(kind, task, self.env.now_ps, degradation=state))

    def random(self, fault: FaultSpec) -> SimpyProcessGenerator:
        """Inject repeated failures at random times into the fault's target.

        If the target is a service, random tasks of it are killed. Otherwise the matching nodes
        crash and are repaired.

        The times between failures and the repair times are exponentially distributed.
        """
        name = fault.target.random_of or fault.target.text
        if name in self.store.services:
            yield from self._kill_tasks_at_random(fault, name)
            return
        for node in self.model.nodes.values():
            if name in (node.group, node.role, node.name):
                self.env.process(self._crash_at_random(fault, node.index))
        yield self.env.timeout_ps(0)

    def steal(self, fault: FaultSpec, nodes: list[int]) -> SimpyProcessGenerator:
        """Simulate CPU steal: the hypervisor takes a fraction of the nodes' CPU time.

        A fraction close to 100% freezes the nodes.
        """
        fraction = DEFAULT_STEAL_FRACTION if fault.share is None else fault.share
        freezes = self.constants.is_machine_frozen(fraction)
        self._start_failover_record(fault, nodes if freezes else ())
        active = (1 if freezes else fraction), nodes
        self._steals.append(active)
        self._apply_largest_steal(nodes)
        yield from self._wait_for_fault_end(fault)
        self._steals.remove(active)
        self._apply_largest_steal(nodes)

    def _apply_largest_steal(self, nodes: list[int]) -> None:
        cpus = self.swarm.cpus
        stolen = {x: max((f for f, hit in self._steals if x in hit), default=0) for x in nodes}
        for node, fraction in stolen.items():
            for pool in (cpus.dockerd[node], cpus.busy_threads[node]):
                cores = self._cores_without_steal.setdefault(pool, pool.cores)
                pool.set_cores(cores * max(1e-6, 1 - fraction))
        for node, fraction in stolen.items():
            self.channel.record_cpu_steal(node, fraction)
            if (fraction == 1) != self.underlay.frozen[node]:
                (self.power.freeze if fraction == 1 else self.power.unfreeze)(node)

    def slow_disk(self, fault: FaultSpec, nodes: list[int]) -> SimpyProcessGenerator:
        """Slow down the Raft log writes of the nodes."""
        raft = self.swarm.raft
        self._start_failover_record(fault)
        slowdown = fault.factor or (DEFAULT_DISK_SLOWDOWN if fault.delay is None else 1.0)
        raft.disk_faults |= dict.fromkeys(nodes, (slowdown, fault.delay or 0))
        yield from self._wait_for_fault_end(fault)
        for node in nodes:
            raft.disk_faults.pop(node, None)

    def registry_down(self, fault: FaultSpec) -> SimpyProcessGenerator:
        """Make all image pulls fail until the fault ends, as if the registry were unreachable."""
        self._start_failover_record(fault)
        self.swarm.agents.is_registry_up = False
        yield from self._wait_for_fault_end(fault)
        self.swarm.agents.is_registry_up = True

    def _start_failover_record(
        self, fault: FaultSpec, nodes: Iterable[int] = (), tasks: Iterable[StoredTask] = ()
    ) -> FailoverRecord:
        """Log a fault, and return a new record that times the swarm's recovery from it.

        `nodes` are the nodes that the fault takes down, and `tasks` are the tasks that it kills.
        """
        swarm, failed, killed = self.swarm, frozenset(nodes), tuple(tasks)
        services = self.store.find_services_running_on_nodes(failed) | {
            task.service for task in killed
        }
        hits_leader = swarm.raft.leader in failed
        target = str(fault.target) if isinstance(fault.target, str | Selector) else ""
        record = FailoverRecord(
            fault.verb,
            target,
            self.env.now_ps,
            failed,
            killed,
            tuple(sorted(services)),
            hits_leader,
            detail=f"cable {fault.cable}" if fault.cable else "",
        )
        if isinstance(fault.target, Selector) and fault.target.label and len(failed) == 1:
            record.labeled_node = self.underlay.names[min(failed)]
        self.log("fault", record.label)
        return swarm.failovers.add_record(record)

    def _wait_for_fault_end(self, fault: FaultSpec) -> SimpyProcessGenerator:
        """Wait until the fault that has just started ends, or forever if it has no duration."""
        failover = self.swarm.failovers.records[-1]
        failover.is_fault_active = True
        yield self.env.timeout_ps(fault.for_) if fault.for_ is not None else self.env.event()
        failover.is_fault_active, failover.fault_ended_at_ps = False, self.env.now_ps

    def _take_nodes_down_during_fault(
        self,
        fault: FaultSpec,
        nodes: list[int],
        stop: Callable[[int], object],
        start: Callable[[int], object],
    ) -> SimpyProcessGenerator:
        self._start_failover_record(fault, nodes)
        for node in nodes:
            stop(node)
        yield from self._wait_for_fault_end(fault)
        for node in nodes:
            start(node)

    def _set_node_link_state(self, nodes: list[int], *, up: bool, one_way: bool) -> None:
        """Bring the links of nodes up or down; with `one_way`, only their transmit direction."""
        self.underlay.tx_up[nodes] = up
        if not one_way:
            self.underlay.rx_up[nodes] = up
        self.swarm.on_topology_change()

    def _has_ended(self, fault: FaultSpec) -> bool:
        return fault.for_ is not None and self.env.now_ps >= fault.at + fault.for_

    def _create_exponential_timeout(self, entity: str, purpose: str, mean_ps: float) -> simpy.Event:
        delay_ps = self.rng.exponential(entity, purpose, mean_ps)
        return self.env.timeout_ps(max(1, round(delay_ps)))

    def _crash_at_random(self, fault: FaultSpec, node: int) -> SimpyProcessGenerator:
        name = self.underlay.names[node]
        while True:
            yield self._create_exponential_timeout(name, "mtbf", fault.mtbf or 0)
            if self._has_ended(fault):
                return
            if self.underlay.powered[node]:
                self._start_failover_record(FaultSpec.model_construct(crash=Selector(name)), [node])
                self.power.power_off(node)
                yield self._create_exponential_timeout(name, "mttr", fault.mttr or 0)
                yield from self.power.power_on(node)

    def _kill_tasks_at_random(self, fault: FaultSpec, service: str) -> SimpyProcessGenerator:
        swarm = self.swarm
        mean_ps = (fault.mtbf or 0) / max(1, self.store.services[service].replicas)
        while True:
            yield self._create_exponential_timeout(service, "mtbf", mean_ps)
            if self._has_ended(fault):
                return
            if task := resolve_task(swarm, Selector(f"random({service})", random_of=service)):
                self._start_failover_record(
                    FaultSpec.model_construct(kill_task=Selector(task.name)), tasks=[task]
                )
                swarm.agents.kill_task(task)
