"""Causes of errors without saturation: timeouts, retries, lost DNS queries and large packets."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping
from typing import Any

from netsim.analysis.capacity.bottlenecks.base import (
    SCALE_UP_FACTOR_TO_CONFIRM_BOTTLENECK,
    BottleneckCandidate,
    TrialMeasurements,
    get_proposed,
)
from netsim.core.criteria import MAX_ERROR_RATE
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.network.flows import list_flows
from netsim.network.linux.sysctl import load_conntrack_timeouts_ps
from netsim.network.model.mtu_checks import iter_largest_packet_per_network
from netsim.results.records.latency_components import COLUMN_BY_LATENCY_COMPONENT
from netsim.scenario.call_graph import iter_callers, iter_endpoint_calls
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.client import ClientSpec, RetrySpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import CallSpec
from netsim.scenario.server_timeouts import find_ending_server
from netsim.scenario.time_scales import (
    EXTREME_STANDARD_DEVIATIONS,
    estimate_handling_ps,
    estimate_response_ps,
)

MAX_SUSPECTED_TIMEOUTS = 2


def _compute_error_rate(trial: TrialMeasurements, workload: str, *errors: str) -> float:
    """Return the fraction of a workload's finished requests that ended with one of the errors."""
    metrics = trial.metrics.workloads[workload]
    finished = metrics.completed + metrics.failed
    return sum(metrics.errors.get(error, 0) for error in errors) / finished if finished else 0.0


def has_errors(trial: TrialMeasurements, *errors: str) -> bool:
    """Return whether more than 1% of the requests of some workload ended with these errors."""
    rates = (_compute_error_rate(trial, name, *errors) for name in trial.scenario.load)
    return any(rate > MAX_ERROR_RATE for rate in rates)


def find_timeout_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield the tightest timeouts of workloads and calls, if they could explain errors."""
    calls_fail = has_errors(trial, "timeout", "refused", "reset")
    clients: dict[PathTuple, ClientSpec] = {}
    for path, client in iter_callers(trial.scenario):
        if isinstance(client, CallSpec):
            is_suspect = calls_fail and not client.optional
        else:
            is_suspect = _compute_error_rate(trial, str(path[1]), "timeout") > MAX_ERROR_RATE
        if is_suspect:
            clients[path] = client
    for path in rank_timeouts(trial.scenario, clients)[:MAX_SUSPECTED_TIMEOUTS]:
        yield _build_timeout_bottleneck_candidate(trial.scenario, path, clients[path])


def rank_timeouts(scenario: Scenario, clients: Mapping[PathTuple, ClientSpec]) -> list[PathTuple]:
    """Return the key paths of the clients with a timeout, the least time to spare first."""
    spare_ps = {
        k: x.timeout - estimate_response_ps(scenario, k) for k, x in clients.items() if x.timeout
    }
    return sorted(spare_ps, key=spare_ps.__getitem__)


def find_late_response_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield IPVS's idle timeout as a candidate if a client may wait longer for a response."""
    idle_ps = load_conntrack_timeouts_ps()["idle"]
    idle_s = get_proposed("tcp_keepalive_time_s")
    servers = {
        trial.model.tasks[flow.stops[-1][0]].endpoint
        for flow in list_flows(trial.model)
        if flow.reachability.balancer and (flow.client.timeout or math.inf) > idle_ps
        if trial.scenario.swarm.uses_ipvs
        if not trial.model.tasks[flow.stops[-1][0]].refreshes_ipvs_entries
    }
    if services := [
        name
        for name in sorted(servers)
        if estimate_handling_ps(trial.scenario, name, EXTREME_STANDARD_DEVIATIONS) > idle_ps
    ]:
        yield BottleneckCandidate(
            "ipvs_timeout",
            services[0],
            message("bottleneck.ipvs_timeout", services=services),
            {("services", name, "sysctls", "tcp_keepalive_time"): idle_s for name in services},
            services=services,
        )


def list_repeating_retries(scenario: Scenario) -> list[PathTuple]:
    """Return the key paths of the retries that can repeat work which a server has begun."""
    return [
        (*path, "retries")
        for path, client in iter_callers(scenario)
        if client.retries.max and client.retries.retry_on != "no-connection"
    ]


def find_retry_storm_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield the retries as a bottleneck candidate if requests time out.

    The server still works on an attempt that has timed out, so each retry adds to its load.
    """
    paths = list_repeating_retries(trial.scenario)
    if paths and has_errors(trial, "timeout"):
        clients = list(dict.fromkeys(str(path[1]) for path in paths))
        yield BottleneckCandidate(
            "retry_storm",
            clients[0],
            message("bottleneck.retry_storm", clients=clients),
            dict.fromkeys(paths, RetrySpec(max=0)),
        )


def _build_timeout_bottleneck_candidate(
    scenario: Scenario, path: PathTuple, spec: ClientSpec
) -> BottleneckCandidate:
    client = str(path[1])
    callee = None if path[0] == "load" else spec.to.label
    timeout_ps = spec.timeout or 0
    old_s = timeout_ps / PS_PER_S
    description = message("bottleneck.timeout", client=client, callee=callee, timeout_s=old_s)
    if server := find_ending_server(scenario, path):
        description = message("bottleneck.server_timeout", service=server, timeout_s=old_s)
    relief: dict[PathTuple, Any] = {
        (*path, "timeout"): timeout_ps * SCALE_UP_FACTOR_TO_CONFIRM_BOTTLENECK**2
    }
    return BottleneckCandidate("timeout", client, description, relief, calls=[path])


def find_dns_query_loss_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield calls without a DNS cache as bottleneck candidates if DNS queries can be lost.

    A lost query delays its call by seconds.
    """
    has_race = any(node.profile.kernel["insert_race"] for node in trial.model.nodes.values())
    column = COLUMN_BY_LATENCY_COMPONENT["dns.retry"]
    has_retries = any(
        workload.components_ps[:, column].any()
        for record in trial.records
        for workload in record.workloads.values()
    )
    if not (has_race or has_retries or has_errors(trial, "dns")):
        return
    paths: list[PathTuple] = [
        (*path, "dns", "cache")
        for path, _, call in iter_endpoint_calls(trial.scenario)
        if not call.dns.cache
    ]
    if paths:
        services = list(dict.fromkeys(str(path[1]) for path in paths))
        description = message("bottleneck.dns", services=services)
        yield BottleneckCandidate(
            "dns",
            services[0],
            description,
            dict.fromkeys(paths, True),
            calls=[path[:-2] for path in paths],
        )


def find_mtu_mismatch_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield a bottleneck candidate for each network whose packets exceed a physical MTU."""
    scenario = trial.scenario
    for packet in iter_largest_packet_per_network(trial.model):
        if not packet.is_oversize:
            continue
        network = packet.network.name
        max_mtu = max(spec.nic.mtu for spec in scenario.nodes.values())
        relief: dict[PathTuple, Any] = {
            ("nodes", group, "nic", "mtu"): max_mtu for group in scenario.nodes
        }
        relief["fabric", "mtu"] = None
        workload = max(
            scenario.load, key=lambda name: _compute_error_rate(trial, name, "mtu", "timeout")
        )
        description = message(
            "bottleneck.mtu",
            network=network,
            packet_bytes=packet.size_bytes,
            node=packet.node.name,
            max_bytes=packet.node.effective_mtu_bytes,
        )
        yield BottleneckCandidate("mtu", workload, description, relief)
