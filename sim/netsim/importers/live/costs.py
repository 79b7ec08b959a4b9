"""Replaces the assumed CPU times in a draft scenario with those that recordings show."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

import numpy as np

from netsim.core.time_units import PS_PER_S
from netsim.core.units import parse_duration
from netsim.importers.durations import build_distribution, format_seconds
from netsim.importers.live.cost_fit import (
    CpuCost,
    CpuUsageAtLoad,
    fit_cpu_cost,
    get_calibration_constant,
    split_into_load_levels,
)
from netsim.importers.live.recording import SwarmRecording
from netsim.importers.live.usage import measure_service_usage
from netsim.importers.stack.assumed_load import compute_request_rate_by_service
from netsim.importers.stack.draft import ScenarioDraft
from netsim.scenario.programs import Program

#: The simulated network and connection costs replace at most this part of a measured CPU time.
MAX_NETWORK_CPU_FRACTION = 0.7


@dataclass(frozen=True, slots=True)
class MeasuredService:
    """A service that receives requests, with the CPU cost fitted to its measurements.

    Attributes:
        cost: The fitted CPU time per call and idle CPU usage.
        calls_per_request: How often an external request calls the service.
        cpu_limit: The CPU limit of a task, or None.
        lightest: The measurement at the lowest load that had requests.
        heaviest: The measurement at the highest load.
        basis: A phrase for the reason of the estimate, such as "fitted to CPU usage at 50 req/s".
        is_fitted: False if the request rate is only assumed, and the CPU time with it.
    """

    cost: CpuCost
    calls_per_request: float
    cpu_limit: float | None
    lightest: CpuUsageAtLoad
    heaviest: CpuUsageAtLoad
    basis: str
    is_fitted: bool = True

    def compute_cpu_s_per_call(self, level: CpuUsageAtLoad) -> float:
        """Return the mean CPU seconds per call at the request rate of `level`.

        This includes the extra CPU time of calls that find the task idle.
        """
        cold = level.compute_wakeup_cost_fraction(self.calls_per_request)
        return self.cost.cpu_s + self.cost.wakeup_s * cold

    def assign_cpu_to_fewer_calls(self, fraction: float) -> MeasuredService:
        """Return a copy that explains the same CPU usage with only `fraction` of the calls.

        The CPU time per call grows accordingly. This applies if a proxy answers the other requests.
        """
        cost = self.cost
        # A wake-up costs the same for fewer calls, so the rest of it goes to the call itself.
        rest_s = (self.compute_cpu_s_per_call(self.heaviest) - cost.cpu_s) * (1 - fraction)
        times_s = {
            key: (getattr(cost, key) + rest_s) / fraction for key in ("cpu_s", "low_s", "high_s")
        }
        calls = self.calls_per_request * fraction
        return replace(self, cost=replace(cost, **times_s), calls_per_request=calls)

    def subtract_overhead(self, overhead_s: float) -> MeasuredService:
        """Return a copy whose CPU time per call is lower by `overhead_s` seconds.

        Measured CPU usage includes system calls, new connections and health checks, which the
        simulation adds separately. At most `MAX_NETWORK_CPU_FRACTION` of the time is removed.
        """
        cost = self.cost
        fraction = 1 - min(max(0.0, overhead_s / cost.cpu_s), MAX_NETWORK_CPU_FRACTION)
        cpu_s = cost.cpu_s * fraction
        low_s = max(cost.low_s - cost.cpu_s + cpu_s, cost.low_s * (1 - MAX_NETWORK_CPU_FRACTION))
        high_s = cost.high_s - cost.cpu_s + cpu_s
        return replace(self, cost=replace(cost, cpu_s=cpu_s, low_s=low_s, high_s=high_s))


def measure_services(
    draft: ScenarioDraft,
    recordings: Sequence[SwarmRecording],
    services: Mapping[str, tuple[str, Program]],
    *,
    is_load_known: bool,
) -> dict[str, MeasuredService]:
    """Fit the CPU usage of each service that receives requests.

    CPU usage that will not be simulated is noted in the header of the draft.

    Args:
        draft: The draft scenario, which says how often each service is called.
        recordings: The recordings. The last one has the highest load.
        services: The Docker name and the program of each service, by its name in the scenario.
        is_load_known: Whether the draft's load was given or measured. It is taken as the load
            during a recording that has no request counts.
    """
    rates = compute_request_rate_by_service(draft)
    total_rps = draft.external_rps
    swarm = recordings[-1].swarm
    usages = measure_service_usage(swarm)
    measured = {}
    background = []
    for name, (full, program) in services.items():
        if (usage := usages.get(full)) is None:
            continue
        if "work" not in draft.services.get(name, {}) or not rates.get(name):
            background.append(f"{name} {usage.cores:.2g}")
            continue
        calls = rates[name] / (total_rps or rates[name])
        levels = [
            level
            for each in recordings
            for level in split_into_load_levels(each, full, each.get_max_cpus_per_task(full))
            if total_rps
        ]
        tasks = max(usage.containers, swarm.running_tasks.get(full, 0))
        loads = sorted({float(f"{level.rps * tasks:.2g}") for level in levels})
        span = " to ".join(f"{rps:g}" for rps in dict.fromkeys(loads[:1] + loads[-1:]))
        basis = f"fitted to CPU usage at {span} req/s"
        if not any(loads):
            rps = rates[name] / calls
            totals = np.array([[1], [rps / tasks], [usage.cores / tasks]]) * usage.seconds
            max_cpus = recordings[-1].get_max_cpus_per_task(full)
            levels = [CpuUsageAtLoad(totals[0], totals[1], totals[2], max_cpus)]
            basis = f"{usage.cores:.3g} CPUs used over {usage.seconds:.0f} s at {rps:.4g} req/s"
            basis += "" if is_load_known else " (assumed)"
        cost = _add_connect_cpu_to_upper_bound(fit_cpu_cost(levels, calls, program), program, calls)
        is_fitted = any(loads) or is_load_known
        if not is_fitted:  # Nothing can be said about a range.
            cpu_s = usage.cores / rates[name]
            cost = CpuCost(cpu_s, cpu_s, cpu_s, 0.0, 0.0, cost.utilization)
        if cost.idle_cpus:
            background.append(f"{name} {cost.idle_cpus * tasks:.2g}")
        levels = sorted((level for level in levels if level.rps), key=lambda level: level.rps)
        limit = recordings[-1].get_cpu_limit(full)
        measured[name] = MeasuredService(
            cost, calls, limit, levels[0], levels[-1], basis, is_fitted
        )
    if background:
        draft.header_comment_sentences.append(
            f"CPUs used in the background, which are not simulated: {', '.join(background)}"
        )
    return measured


def _add_connect_cpu_to_upper_bound(
    cost: CpuCost, program: Program, calls_per_request: float
) -> CpuCost:
    """Raise the upper bound of a service's CPU time per call by the cost of opening connections.

    This matters for servers such as PostgreSQL. A client's pool can be large enough at the recorded
    load, but too small at a higher one. The pool can then close a connection after any call, so a
    request with several calls can open more than one.
    """
    connect_s = (
        parse_duration(program.facts.get("work.connect_cpu", {}).get("value", "0s")) / PS_PER_S
    )
    most = get_calibration_constant("max_connections_per_request")
    extra_s = connect_s * (1 - cost.utilization) * min(1.0, most / calls_per_request)
    return replace(cost, high_s=cost.high_s * (1 + extra_s / cost.cpu_s))


def write_cpu_time(
    draft: ScenarioDraft, name: str, service: MeasuredService, cv: float | None
) -> None:
    """Set a service's `work` to its measured CPU time, and record the range as an assumption.

    The CPU time is lognormal with the coefficient of variation `cv`, or exponential without one.
    """
    cost = service.cost
    bounds = format_seconds(cost.low_s), format_seconds(cost.high_s)
    cpu = build_distribution(cost.cpu_s, cv)
    draft.services[name]["work"] = {"cpu": cpu}
    draft.set_cpu_time(name, cpu, service.basis, bounds, is_fitted=service.is_fitted)
    if cost.wakeup_s:
        draft.services[name]["work"]["wakeup_cpu"] = format_seconds(cost.wakeup_s)
