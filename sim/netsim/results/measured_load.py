"""Compares a simulation with the real measurements that its workloads name under `measured`."""

from __future__ import annotations

import math
from collections.abc import Mapping

from netsim.core.criteria import BUSY_UTILIZATION
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.core.units import parse_duration
from netsim.network.model.entities import Model
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.scenario.schema.root import Scenario

#: A load within this factor of the measured one counts as the same load.
MEASURED_RATE_TOLERANCE_FACTOR = 1.1
#: A latency or capacity that is off by more than this factor contradicts the measurement.
MAX_ERROR_FACTOR = 2.0
#: The resolution of the response times in most access logs.
LOG_RESOLUTION_S = 0.001
#: TCP's initial congestion window: ten segments (RFC 6928).
TCP_INITIAL_WINDOW_BYTES = 10 * 1448


def get_client_network_time_s(scenario: Scenario, workload: str) -> float:
    """Return the part of a workload's latency that a server-side access log does not include.

    That is one round trip to the client. If every request opens a connection, the TCP and TLS
    handshakes and the round trips of slow start are added.
    """
    load = scenario.load[workload]
    round_trips = 1
    if load.connection.max_requests_per_connection == 1:
        windows = max(1, load.response_size.mean) / TCP_INITIAL_WINDOW_BYTES
        round_trips = 1 + load.connection.tls + math.ceil(math.log2(windows + 1))
    return round_trips * scenario.outside.rtt / PS_PER_S


def compute_peak_to_measured_rate_ratios(scenario: Scenario) -> dict[str, float]:
    """Return each workload's peak request rate divided by its rate on the real system.

    The real rate is the highest under the workload's `measured` key. Workloads without one are
    left out.
    """
    return {
        name: load.rate.peak_per_s / (load.measured.capacity or load.measured.rate)
        for name, load in scenario.load.items()
        if load.measured and load.measured.rate and load.rate
    }


def contradicts_latency(
    measured_s: Mapping[str, float], simulated_s: Mapping[str, float], network_s: float
) -> bool:
    """Return whether simulated response times have neither the real median nor the real mean.

    Args:
        measured_s: The real statistics, by names such as "p50".
        simulated_s: Those with clients next to the swarm. Empty if no request succeeded.
        network_s: The time for the clients' network, which the real ones may include.
    """
    for key in {"p50", "mean"} & measured_s.keys() & simulated_s.keys():
        lowest_s = measured_s[key] / MAX_ERROR_FACTOR - network_s - LOG_RESOLUTION_S
        highest_s = measured_s[key] * MAX_ERROR_FACTOR + LOG_RESOLUTION_S
        if lowest_s <= simulated_s[key] <= highest_s:
            return False
    return True


def count_available_cpus(model: Model, service: str) -> float:
    """Return the CPUs that all tasks of a service can use at once."""
    spec = model.scenario.services[service]
    limits = (spec.resources.limits.cpus, spec.work.threads, spec.work.workers)
    max_cpus = min(limit for limit in limits if limit)
    return sum(min(task.node.cores, max_cpus) for task in model.services[service])


def explain_possible_overload(metrics: RunMetrics) -> Message | None:
    """Return a warning if a service could be saturated, given the uncertainty of its CPU time.

    This applies to services whose CPU time per request was estimated, in scenarios that give the
    real system's request rate (`measured.rate`). If the simulated rate is clearly higher than that,
    the highest plausible CPU time is assumed, and otherwise the estimate. Returns None if no such
    service would exceed `BUSY_UTILIZATION`.
    """
    scenario = metrics.model.scenario
    records = metrics.records
    ratio = max(compute_peak_to_measured_rate_ratios(scenario).values(), default=0.0)
    if not ratio:
        return None
    for assumed in scenario.assumptions:
        name = assumed.subject
        tasks = metrics.model.services.get(name)
        if assumed.path[2:4] != ("work", "cpu") or not tasks or name not in records[0].endpoints:
            continue
        runs = [record.endpoints[name] for record in records]
        cpu_time = assumed.high if ratio > MEASURED_RATE_TOLERANCE_FACTOR else assumed.value
        extra_ps = parse_duration(cpu_time) - parse_duration(assumed.value)
        used_ps = sum(
            run.sum_over_tasks("cpu_ps") + extra_ps * run.sum_over_tasks("requests") for run in runs
        )
        cpus = count_available_cpus(metrics.model, name)
        utilization = used_ps / (len(runs) * records[0].duration_ps * cpus)
        if utilization > BUSY_UTILIZATION:
            return message(
                "implicit.may_be_saturated",
                service=name,
                cpu_s=parse_duration(cpu_time) / PS_PER_S,
                utilization=utilization,
                ratio=ratio,
            )
    return None
