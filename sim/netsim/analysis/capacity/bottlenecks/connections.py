"""Bottleneck candidates: connection pools and limits, ephemeral ports and conntrack tables."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from netsim.analysis.capacity.bottlenecks.base import (
    PLACEHOLDER_UTILIZATION_FOR_RANKING,
    SCALE_UP_FACTOR_TO_CONFIRM_BOTTLENECK,
    BottleneckCandidate,
    TrialMeasurements,
    get_proposed,
)
from netsim.analysis.capacity.bottlenecks.timeouts import has_errors
from netsim.analysis.experiment.new_values import format_overrides, load_changed_values
from netsim.core.criteria import SATURATED_UTILIZATION
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.network.demand.pools import count_max_calls
from netsim.network.limits.connections import (
    check_ephemeral_port_exhaustion,
    check_masquerade_port_exhaustion,
    check_snat_port_exhaustion,
    has_port_search_cycle,
)
from netsim.network.limits.conntrack import check_conntrack_table_capacity
from netsim.network.limits.dns import check_resolver_rate_limit
from netsim.network.limits.max_connections import (
    enforced_connection_limits,
    find_connection_cap,
)
from netsim.network.limits.open_files import open_connections_per_task
from netsim.network.linux.sysctl import PORT_REUSE_FIX_RELEASE, drops_syn_on_port_reuse
from netsim.network.model.entities import Model, Task
from netsim.network.model.resource_labels import resource_label
from netsim.results.metrics.connection_limits import add_response_time_to_think_time
from netsim.results.records.columns import LatencyColumn, OutcomeColumn
from netsim.results.records.failures import Mechanism
from netsim.results.records.latency_components import COLUMN_BY_LATENCY_COMPONENT
from netsim.scenario.problems import PathTuple
from netsim.scenario.replace import iter_values_along_key_path
from netsim.scenario.schema.connection import ConnectionPolicy
from netsim.scenario.schema.work import CallSpec, WorkSpec
from netsim.scenario.time_scales import estimate_handling_ps

MAX_POOL_SIZE = 1_000_000


def find_client_pool_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield a bottleneck candidate for the client connection pool of each workload.

    The utilization of a pool is calculated with Little's law.
    """
    for name, load in trial.scenario.load.items():
        if load.connection.kind != "pool" or load.bulk is not None or load.datagram is not None:
            continue
        in_use_ps = 0.0
        for record in trial.records:
            workload = record.workloads[name]
            sums = workload.latency_sum_and_max_by_start_slice[:, LatencyColumn.SUM]
            latency_s, remainder_ps = sums.sum(axis=0).tolist()
            column = COLUMN_BY_LATENCY_COMPONENT["queue:connection"]
            queued_ps = float(workload.components_ps[:, column].copy().sum())
            in_use_ps += latency_s * PS_PER_S + remainder_ps - queued_ps
            # A failed request used a connection, or waited for one, until its timeout.
            failed = workload.outcome_counts_by_start_slice[:, OutcomeColumn.FAILED]
            in_use_ps += int(failed.sum()) * (load.timeout or 0)
        pool = load.connection
        demand = in_use_ps / len(trial.records) / trial.records[0].duration_ps / pool.size
        demand /= pool.streams
        if demand < SATURATED_UTILIZATION:  # More load fills it only once it has stopped growing.
            demand = demand * (pool.size / pool.max_size)
            pool = pool.replace(pool=pool.max_size)
        description = message("bottleneck.workload_pool", workload=name, size=pool.size)
        candidate = _build_pool_bottleneck_candidate([("load", name)], pool, description, demand)
        yield replace(candidate, is_on_load_generator=True)


def find_service_pool_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield a bottleneck candidate for the connection pool of each call between services.

    The utilization is that of the pool in the busiest calling task.
    """
    graph = trial.model.graph
    for calls in dict.fromkeys(graph.pools.values()):
        name = calls[0].source
        policy = calls[0].spec.connection
        tasks = trial.model.tasks_of(name)
        if not tasks or policy.kind != "pool":
            continue
        if not any(_may_wait_for_connection(tasks[0].spec.work, call.spec) for call in calls):
            continue
        count = sum(
            share * call.spec.mean_calls_per_request
            for key, share in graph.list_handlers(name, None)
            for call in graph.get_calls(key)
            if call in calls
        )
        call_rps = count * max(trial.get_task_rps(task.name) for task in tasks)
        response_s = sum(x.share * _measure_slowest_task_s(trial, x.name) for x in calls[0].serving)
        yield _build_pool_bottleneck_candidate(
            [call.path for call in calls],
            policy,
            message("bottleneck.service_pool", service=name, callee=calls[0].callee_label),
            call_rps * response_s / policy.size / policy.streams,
        )


def _measure_slowest_task_s(trial: TrialMeasurements, callee: str) -> float:
    if callee in trial.scenario.external:
        return estimate_handling_ps(trial.scenario, callee) / PS_PER_S
    tasks = trial.model.tasks_of(callee)
    return max((_measure_mean_response_time_s(trial, task) for task in tasks), default=0.0)


def _may_wait_for_connection(work: WorkSpec, call: CallSpec) -> bool:
    """Return False if the pool has a connection for each call that a task can make at a time."""
    pool = call.connection
    # With `on_timeout`, a connection may stay busy after its worker has given up.
    if call.parallel or pool.on_timeout or pool.is_channel:
        return True
    return count_max_calls(work, call) > pool.size


def _build_pool_bottleneck_candidate(
    calls: list[PathTuple], pool: ConnectionPolicy, description: Message, demand: float
) -> BottleneckCandidate:
    """Build the candidate for the pool of some calls, which need `demand` times its size."""
    client = str(calls[0][1])
    key = "pool"
    size = pool.size
    if pool.streams > 1:  # More connections would also change which tasks get the requests.
        key = "streams"
        size = pool.streams
        description = message("bottleneck.streams", client=client, streams=size)
    plenty = min(MAX_POOL_SIZE, max(1000, size * SCALE_UP_FACTOR_TO_CONFIRM_BOTTLENECK))
    relief = {(*path, "connection", key): plenty for path in calls}
    return BottleneckCandidate(
        "client_pool", client, description, relief, min(1.0, demand), calls=calls, demand=demand
    )


def _measure_mean_response_time_s(trial: TrialMeasurements, task: Task) -> float:
    """Return the mean time that a request spends at a task, including the wait for a worker."""
    requests = trial.sum_worker_counter(task.name, "waits")
    total_ps = sum(trial.sum_worker_counter(task.name, each) for each in ("busy_ps", "wait_sum_ps"))
    return total_ps / requests / PS_PER_S if requests else 0.0


def find_port_and_conntrack_limits(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield bottleneck candidates for source ports, conntrack tables and DNS rate limits.

    New connections use them up. A closed connection keeps its entries for a minute or two.
    """
    model = add_response_time_to_think_time(trial.model, trial.metrics.workloads)
    for code, kind, rule in (
        ("ports", "snat_ports", check_snat_port_exhaustion),
        ("ports", "snat_ports", check_masquerade_port_exhaustion),
        ("ports", "ephemeral_ports", check_ephemeral_port_exhaustion),
        ("conntrack", "conntrack", check_conntrack_table_capacity),
        ("dns", "dns_queries", check_resolver_rate_limit),
    ):
        for limit in rule(model):
            if not limit.max:
                continue
            *_, caller = iter_values_along_key_path(trial.scenario, limit.key_path)
            size = max(caller.connection.size, get_proposed("pool_size"))
            pool = caller.connection.replace(pool=size, requests=None)
            candidate = BottleneckCandidate(
                code,
                str(limit.key_path[1]),
                resource_label(f"{limit.where}/{kind}"),
                {(*limit.key_path, "connection"): pool},
                limit.usage,
                resource=f"{limit.where}/{kind}",
                calls=[limit.key_path],
                is_utilization_analytical_estimate=True,
            )
            if has_port_search_cycle(limit):
                # The ports that connect() tries first are all taken, and it pays with CPU time.
                yield replace(
                    candidate,
                    description=message("bottleneck.port_search", client=limit.key_path[1]),
                    utilization=1.0,
                    wastes_cpu=True,
                    is_utilization_analytical_estimate=False,
                )
                continue
            yield candidate
            # Bursts exceed a limit before the mean rate does, and a run shows that.
            if any(
                (code == "dns" and x.mechanism is Mechanism.RESOLVER_LIMIT)
                or code == "conntrack" == x.cause.code
                for run in trial.records
                for x in run.failures
            ):
                yield replace(candidate, is_utilization_analytical_estimate=False)


def find_connection_cap_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield each service's connection or open file limit as a possible bottleneck.

    Without refused requests, only a limit that the pools exceed in the long run is yielded.
    """
    limits = enforced_connection_limits(trial.metrics.measured_model)
    exceeded = [each.where for each in limits if each.used > (each.max or 0)]
    names = list(trial.scenario.endpoints) if has_errors(trial, "refused") else exceeded
    if not names:
        return
    demands = open_connections_per_task(trial.model, are_pools_full=True)
    for name in dict.fromkeys(names):
        tasks = trial.model.tasks_of(name)
        cap = find_connection_cap(trial.model, tasks[0]) if tasks else None
        if cap is None:
            continue
        old = cap.connections
        needed = demands.get(name, 0.0)
        if cap.cause_code == "open_files":
            key = ("ulimits", "nofile")
            description = message("bottleneck.open_files", service=name, connections=old)
        else:
            key = ("work", "connections")
            description = message("bottleneck.connections", service=name, connections=old)
        path = (*trial.scenario.get_endpoint_path(name), *key)
        yield BottleneckCandidate(
            cap.cause_code,
            name,
            description,
            {path: MAX_POOL_SIZE},
            1.0 if needed > old else PLACEHOLDER_UTILIZATION_FOR_RANKING,
        )


def find_port_reuse_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield each service for which IPVS has dropped a SYN because its source port was reused."""
    usages = (each for run in trial.records for each in run.connections.values())
    delayed = {each.callee for each in usages if each.delayed_by_reason.get("port_reused")}
    for name in sorted(delayed):
        overrides = format_overrides(plan_newer_kernel(trial.model))
        relief = load_changed_values(trial.scenario, overrides)
        text = message("bottleneck.port_reuse", service=name)
        yield BottleneckCandidate("port_reuse", name, text, relief)


def plan_newer_kernel(model: Model) -> dict[PathTuple, str]:
    """Return the first kernel that accepts a reused port, for each group with an older one."""
    return {
        ("nodes", node.group, "kernel"): PORT_REUSE_FIX_RELEASE
        for node in model.nodes.values()
        if drops_syn_on_port_reuse(node.profile.kernel["version"])
    }
