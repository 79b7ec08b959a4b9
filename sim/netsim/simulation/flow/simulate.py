"""One replication on the flow engine.

Flows share links and CPUs at max-min fair rates. Each flow is also limited by its two threads and
by its TCP window. ACKs never slow their own flow, but reduce the capacity that is left for data.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from netsim.core.arrays import Float64Array, Int64Array
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.network.linux.sysctl import get_tcp_window_limits
from netsim.network.model.entities import OUTSIDE_ENDPOINT, Model
from netsim.network.model.names import parse_resource_name
from netsim.results.records.latency_components import COLUMN_BY_LATENCY_COMPONENT
from netsim.results.records.run_record import (
    RequestOutcome,
    ResourceRecord,
    RunRecord,
    WorkloadRecord,
)
from netsim.scenario.schema.root import Scenario
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.dataplane.tables import TCP
from netsim.simulation.dataplane.tables.request_stats import (
    FIRST_LATENCY_COMPONENT_COLUMN,
    RequestAggregator,
    build_request_rows,
    choose_time_slice_ps,
)
from netsim.simulation.flow.connections import BulkConnectionOpener, BulkFlow
from netsim.simulation.flow.flow_costs import FlowCost, FlowCostCalculator
from netsim.simulation.flow.fluid import FluidSimulation, Transfers

#: The cost of a byte depends on the skb size, which depends on the rate. The run is therefore
#: solved this many times, each time with the mean rates of the previous solution.
FLOW_RATE_SOLVER_ITERATIONS = 3
#: From this utilization on, a resource counts as a bottleneck for the accuracy warnings.
WARNING_UTILIZATION = 0.9
#: Segments in an skb after packet loss. The fast engine shows 3 to 10 when an RX ring overflows.
SEGMENTS_PER_SKB_AFTER_LOSS = 4
#: Stands in for the unknown rate of the first iteration, where infinity cannot be used.
UNLIMITED_RATE_BYTES_PER_S = 1e18
NO_END_TIME = -1


@dataclass(slots=True)
class FluidSolution:
    """The result of the fluid simulation: bytes sent and resource usage, sampled over time.

    Attributes:
        flow_costs: The cost of each flow.
        resource_names: Names of the resources that the flows use.
        sent_bytes: Cumulative payload, with shape (sample times, flows).
        cumulative_busy_s: Busy time so far including ACKs, with shape (sample times, resources).
        flow_end_times_s: Completion time of each flow, or NaN if it did not complete.
        saturated_resources: The resources that reached `WARNING_UTILIZATION` in some time slice.
        cores_saturated_after_loss: The cores that would reach it with the small skbs that follow a
            loss.
    """

    flow_costs: list[FlowCost]
    resource_names: list[str]
    sent_bytes: Float64Array
    cumulative_busy_s: Float64Array
    flow_end_times_s: Float64Array
    saturated_resources: list[str]
    cores_saturated_after_loss: list[str]


def simulate(
    scenario: Scenario,
    model: Model,
    seed: int,
    replication: int,
    on_progress: Callable[[int], None] | None = None,
    stop: Callable[[], bool] | None = None,
) -> RunRecord:
    """Simulate one run of a scenario that has only bulk transfers, treating them as fluids.

    Args:
        scenario: A scenario that `find_unsupported_scenario_setting` accepts.
        model: The network model of the scenario.
        seed: Random seed of the run.
        replication: Index of the replication, from 0.
        on_progress: Called once, at the end, with the simulated time in picoseconds.
        stop: Ignored. A replication of this engine always completes.

    Returns:
        The record of the replication. Each flow counts as one request.
    """
    world = Topology(scenario, model, seed, replication)
    opener = BulkConnectionOpener(world)
    opener.plane.advance(scenario.duration)
    flows = list(opener.flows.values())
    open_flows = [flow for flow in flows if flow.routes is not None]
    width_ps = choose_time_slice_ps(scenario.duration)
    boundaries_s = [
        time_ps / PS_PER_S
        for time_ps in (*range(0, scenario.duration, width_ps), scenario.duration)
    ]
    calculator = FlowCostCalculator(world, opener.plane.link_conditions.nominal_rates_bps)
    solution = _solve_flow_rates(world, calculator, open_flows, boundaries_s)
    sent_bytes = (solution.sent_bytes[-1] - solution.sent_bytes[0]).tolist()
    events = sum(
        size * cost.events_per_byte
        for size, cost in zip(sent_bytes, solution.flow_costs, strict=True)
    )
    if on_progress is not None:
        on_progress(scenario.duration)
    return RunRecord(
        seed=seed,
        replication=replication,
        duration_ps=scenario.duration,
        complete=True,
        simulated_ps=scenario.duration + scenario.warmup_ps,
        events=round(events),
        slice_ps=width_ps,
        workloads=_build_workload_records(
            scenario, flows, solution.flow_end_times_s.tolist(), sent_bytes
        ),
        resources=_build_resource_records(world, solution, sent_bytes),
        warnings=_find_accuracy_warnings(open_flows, solution),
    )


def _solve_flow_rates(
    world: Topology,
    calculator: FlowCostCalculator,
    flows: Sequence[BulkFlow],
    boundaries_s: Sequence[float],
) -> FluidSolution:
    """Compute how many bytes each bulk flow has sent at each of the times in `boundaries_s`.

    A flow's link and CPU time per byte depends on its rate, and its fair rate depends on that time.
    The two are therefore computed in turn, for a fixed number of iterations.
    """
    duration_s = boundaries_s[-1]
    opened_s = np.array([flow.handshake_end_ps for flow in flows]) / PS_PER_S
    rates = np.full(len(flows), np.inf)  # Bytes per second.
    rtts_s = [0.0] * len(flows)
    utilization: dict[str, float] = {}
    ack_load: dict[str, float] = {}
    for _ in range(FLOW_RATE_SOLVER_ITERATIONS):
        costs = [
            calculator.compute_cost(flow, min(rate, UNLIMITED_RATE_BYTES_PER_S), rtt_s, utilization)
            for flow, rate, rtt_s in zip(flows, rates, rtts_s, strict=True)
        ]
        rtts_s = [cost.rtt_s for cost in costs]
        resources = list(
            dict.fromkeys(
                name
                for cost in costs
                for name in (*cost.data_busy_s_by_resource, *cost.ack_busy_s_by_resource)
            )
        )
        capacities = _list_resource_capacities(world.model, resources)
        transfers, start_order = _build_transfers(world, flows, costs, resources, rates)
        data_capacities = capacities - [ack_load.get(name, 0.0) for name in resources]
        fluid = FluidSimulation(np.maximum(0.0, data_capacities), transfers)
        flow_order = np.argsort(start_order)
        sent_bytes = []
        busy_s = []
        for time_s in boundaries_s:
            fluid.advance(time_s)
            sent_bytes.append(fluid.sent_bytes[flow_order])
            busy_s.append(fluid.busy_s_by_resource)
        ends_s = fluid.ends_s[flow_order]
        active_s = np.maximum(np.where(np.isfinite(ends_s), ends_s, duration_s) - opened_s, 1e-9)
        rates = sent_bytes[-1] / active_s
        ack_load = _sum_ack_busy_s_by_resource(costs, sent_bytes[-1] / duration_s)
        longest_s = float(np.max(active_s, initial=1e-9))
        utilization = {
            name: seconds / longest_s + ack_load[name]
            for name, seconds in zip(resources, busy_s[-1], strict=True)
        }

    ack_times = [_sum_ack_busy_s_by_resource(costs, sample) for sample in sent_bytes]
    total_busy_s = np.array(busy_s) + [[ack_s[name] for name in resources] for ack_s in ack_times]
    slice_load = np.diff(total_busy_s, axis=0) / np.diff(boundaries_s)[:, None] / capacities
    peaks = zip(resources, slice_load.max(axis=0, initial=0.0), strict=True)
    return FluidSolution(
        costs,
        resources,
        np.array(sent_bytes),
        total_busy_s,
        ends_s,
        [name for name, peak in peaks if peak > WARNING_UTILIZATION],
        _find_cores_saturated_after_loss(calculator, flows, rates, utilization),
    )


def _sum_ack_busy_s_by_resource(
    costs: Sequence[FlowCost], sizes_bytes: Float64Array
) -> defaultdict[str, float]:
    """Return the seconds that each link or CPU spends on ACKs, by resource name.

    `costs` and `sizes_bytes` give the cost per byte and the bytes sent for each flow.
    """
    ack_s = defaultdict[str, float](float)
    for cost, size_bytes in zip(costs, sizes_bytes.tolist(), strict=True):
        for name, seconds in cost.ack_busy_s_by_resource.items():
            ack_s[name] += size_bytes * seconds
    return ack_s


def _count_cores(model: Model) -> dict[str, int]:
    """Return the number of cores of each node and hypervisor."""
    nodes = model.nodes.values()
    return {node.name: min(node.cores, node.physical_machine_core_count) for node in nodes} | {
        node.machine: node.physical_machine_core_count for node in nodes
    }


def _list_resource_capacities(model: Model, resources: Sequence[str]) -> Float64Array:
    """Return the capacity of each named resource, in seconds of work per second.

    A link or a single core has a capacity of 1. A whole machine has its number of cores, and a
    task's CPU limit has the number of CPUs that it allows.
    """
    capacities = {f"{name}/cpu": float(cores) for name, cores in _count_cores(model).items()}
    for task in model.tasks.values():
        if task.spec.resources.limits.cpus is not None:
            capacities[f"{task.name}/quota"] = task.spec.resources.limits.cpus
    return np.array([capacities.get(name, 1.0) for name in resources])


def _estimate_slow_start_delay_s(
    rtt_s: float, rate_bytes_per_s: float, initial_bytes: float
) -> float:
    """Return how much longer a transfer takes because of TCP slow start, in seconds.

    The congestion window starts at `initial_bytes` and doubles every round trip. If it takes n
    round trips to reach the full rate, the data sent by then would have taken only 1 - 2**-n round
    trips at that rate. The delay is the difference.
    """
    if not math.isfinite(rate_bytes_per_s):
        return 0.0
    round_trips = math.log2(max(1.0, rate_bytes_per_s * rtt_s / initial_bytes))
    return rtt_s * (round_trips - 1 + 2**-round_trips)


def _build_transfers(
    world: Topology,
    flows: Sequence[BulkFlow],
    costs: Sequence[FlowCost],
    resources: Sequence[str],
    rates_bytes_per_s: Float64Array,
) -> tuple[Transfers, Int64Array]:
    """Convert bulk flows to the input arrays of the fluid simulation.

    Returns the transfers sorted by start time, and for each transfer its index in `flows`.
    """
    max_rates = []
    starts_s = []
    for flow, cost, rate in zip(flows, costs, rates_bytes_per_s, strict=True):
        sender = world.model.get_namespace_settings(flow.sender_task or OUTSIDE_ENDPOINT)
        receiver = world.model.get_namespace_settings(flow.receiver_task or OUTSIDE_ENDPOINT)
        send_bytes, _ = get_tcp_window_limits(sender)
        _, receive_bytes = get_tcp_window_limits(receiver)
        max_rate = min(
            1 / cost.thread_cpu_s_per_byte if cost.thread_cpu_s_per_byte else math.inf,
            min(send_bytes, receive_bytes) / cost.rtt_s if cost.rtt_s else math.inf,
        )
        initial_bytes = TCP.initial_window_packets * cost.mss_bytes
        delay_s = _estimate_slow_start_delay_s(cost.rtt_s, min(max_rate, rate), initial_bytes)
        max_rates.append(max_rate)
        starts_s.append(flow.handshake_end_ps / PS_PER_S + cost.one_way_delay_s + delay_s)
    order = np.argsort(starts_s, kind="stable")
    usages = [costs[k].data_busy_s_by_resource for k in order]
    resource_index = {name: k for k, name in enumerate(resources)}
    transfers = Transfers(
        np.array(starts_s)[order],
        np.array([float(flows[k].size_bytes) for k in order]),
        np.cumsum([0] + [len(usage) for usage in usages]),
        np.array([resource_index[name] for usage in usages for name in usage], np.int64),
        np.array([seconds for usage in usages for seconds in usage.values()], np.float64),
        np.array(max_rates)[order],
    )
    return transfers, order


def _build_workload_records(
    scenario: Scenario, flows: Sequence[BulkFlow], ends_s: list[float], sent_bytes: list[float]
) -> dict[str, WorkloadRecord]:
    """Build the result record of each workload, counting each bulk flow as one request.

    `ends_s` and `sent_bytes` have entries only for the flows whose connection opened.
    """
    names = sorted(scenario.load)
    completed = [0] * len(names)
    goodput_bytes = [0] * len(names)
    workload_ids = [names.index(flow.workload) for flow in flows]
    ends_ps, outcomes = np.full((2, len(flows)), NO_END_TIME, np.int64)
    progress = zip(ends_s, sent_bytes, strict=True)
    for k, flow in enumerate(flows):
        if flow.routes is not None:
            end_s, size_bytes = next(progress)
            goodput_bytes[workload_ids[k]] += round(size_bytes)
            if math.isfinite(end_s):
                ends_ps[k] = round(end_s * PS_PER_S)
                outcomes[k] = RequestOutcome.COMPLETED
                completed[workload_ids[k]] += 1
        elif flow.failure_outcome is not None:
            ends_ps[k] = flow.handshake_end_ps
            outcomes[k] = flow.failure_outcome
    starts_ps = np.array([flow.requested_at_ps for flow in flows], np.int64)
    is_completed = outcomes == RequestOutcome.COMPLETED
    rows = build_request_rows(
        workload_ids,
        [flow.index_in_workload for flow in flows],
        starts_ps,
        ends_ps,
        outcomes,
        ends_ps != NO_END_TIME,
        np.where(is_completed, [flow.size_bytes for flow in flows], 0),
    )
    rows[:, FIRST_LATENCY_COMPONENT_COLUMN + COLUMN_BY_LATENCY_COMPONENT["queue:tcp_window"]] = (
        np.where(is_completed, ends_ps - starts_ps, 0)
    )
    tally = RequestAggregator(names, scenario.duration)
    tally.add(rows)
    return tally.build_records(completed, goodput_bytes)


def _build_resource_records(
    world: Topology, solution: FluidSolution, sent_bytes: Sequence[float]
) -> dict[str, ResourceRecord]:
    """Build the result records with the busy time and bytes of each link and CPU core.

    The CPU time of application threads is spread evenly over a node's cores.
    """
    records = {
        name: ResourceRecord(name, resource.kind, resource.node, resource.servers)
        for name, resource in world.resources.by_name.items()
    }
    busy_ps = dict(
        zip(
            solution.resource_names,
            np.diff(solution.cumulative_busy_s, axis=0).T * PS_PER_S,
            strict=True,
        )
    )
    softirq_ps: dict[str, Float64Array] = {}
    for name, slices_ps in busy_ps.items():
        if name in records and records[name].kind == "cpu":
            node = records[name].node
            softirq_ps[node] = softirq_ps.get(node, 0.0) + slices_ps
    cores = _count_cores(world.model)
    for name, record in records.items():
        if record.kind == "cpu" and f"{record.node}/cpu" in busy_ps:
            threads_ps = busy_ps[f"{record.node}/cpu"] - softirq_ps.get(record.node, 0.0)
            busy_ps[name] = threads_ps / cores[record.node] + busy_ps.get(name, 0.0)
        if name in busy_ps:
            record.busy_by_slice_ps = [round(ps) for ps in busy_ps[name]]
            record.busy_ps = sum(record.busy_by_slice_ps)
    for size_bytes, cost in zip(sent_bytes, solution.flow_costs, strict=True):
        for name, wire_bytes in cost.wire_bytes_by_link.items():
            records[name].bytes_sent += round(size_bytes * wire_bytes)
    return records


def _is_cpu_resource(resource: str) -> bool:
    return parse_resource_name(resource).device.startswith("cpu")


def _find_cores_saturated_after_loss(
    calculator: FlowCostCalculator,
    flows: Sequence[BulkFlow],
    rates_bytes_per_s: Float64Array,
    utilization: Mapping[str, float],
) -> list[str]:
    """Return the CPU cores that would saturate if packet loss made TCP send smaller buffers."""
    load = defaultdict[str, float](float)
    for flow, rate in zip(flows, rates_bytes_per_s, strict=True):
        cost = calculator.compute_cost(flow, rate, 0.0, utilization, SEGMENTS_PER_SKB_AFTER_LOSS)
        for name, seconds in cost.data_busy_s_by_resource.items():
            load[name] += rate * seconds
    return [
        name
        for name in load
        if _is_cpu_resource(name)
        and parse_resource_name(name).device != "cpu"
        and load[name] > WARNING_UTILIZATION
    ]


def _find_accuracy_warnings(flows: Sequence[BulkFlow], solution: FluidSolution) -> list[Message]:
    """Return warnings about situations in this run that the fluid model predicts poorly.

    In these, such as a saturated CPU or several bottlenecks, real TCP does not share bandwidth
    max-min fairly. Each kind is reported once.
    """
    flows_at = {
        name: {
            k for k, cost in enumerate(solution.flow_costs) if name in cost.data_busy_s_by_resource
        }
        for name in solution.saturated_resources
    }
    warnings = []
    for k, (flow, cost) in enumerate(zip(flows, solution.flow_costs, strict=True)):
        if flow.sender_node is not None and flow.sender_node == flow.receiver_node:
            warnings.append(message("flow.same_node", node=flow.sender_node))
        bottlenecks = [name for name in cost.data_busy_s_by_resource if name in flows_at]
        warnings += [
            message("flow.several_bottlenecks", resource=name)
            for name in bottlenecks
            if flows_at[name] != flows_at[bottlenecks[0]]
        ]
        warnings += [
            message("flow.queued_acks", resource=name)
            for name in cost.ack_busy_s_by_resource
            if name in flows_at and k not in flows_at[name]
        ]
    cpus = filter(
        _is_cpu_resource, solution.saturated_resources + solution.cores_saturated_after_loss
    )
    warnings += [message("flow.saturated_cpu", resource=name) for name in cpus]
    first_by_code: dict[str, Message] = {}
    for warning in warnings:
        first_by_code.setdefault(warning.code, warning)
    return list(first_by_code.values())
