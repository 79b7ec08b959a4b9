"""Validation of a scenario against a recording of the real swarm.

The scenario is simulated at the recorded load, and its CPU usage, throughput and latency are
compared with the measurements. Mismatches are traced back to the scenario's assumptions.

It does not judge a p99 of fewer than 500 requests, or a difference below the resolution of the log.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from typing import Literal

from pydantic import computed_field

from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.improvement import MIN_REMOVED_FRACTION
from netsim.analysis.import_runs import choose_total_duration_ps
from netsim.analysis.inputs.measured_fit import remove_client_latency
from netsim.analysis.result_base import AnalysisModel
from netsim.core.errors import ResultError
from netsim.core.messages import Message, message
from netsim.core.portability import quote_arguments
from netsim.core.stats.intervals import Estimate, RoundedFloat
from netsim.core.time_units import PS_PER_S
from netsim.importers.live.as_stack import strip_stack_prefixes
from netsim.importers.live.cost_fit import fit_cpu_cost, split_into_load_levels
from netsim.importers.live.recording import SwarmRecording
from netsim.importers.live.service_times import FITTED_QUANTILES
from netsim.importers.live.usage import measure_container_usage, measure_service_usage
from netsim.results.measured_load import LOG_RESOLUTION_S
from netsim.results.result import ResultData
from netsim.scenario.assumed_values import replace_assumed_values
from netsim.scenario.fan_out import get_fan_out
from netsim.scenario.problems import ScenarioError, format_key_path
from netsim.scenario.programs import identify_program
from netsim.scenario.schema.root import Scenario

#: CPU usage below this number of cores is too small for its relative error to matter.
MIN_CPU_CORES_TO_REPORT_MISMATCH = 0.02
#: Each time is off by up to one tick, and a percentile of whole ticks by half a tick more.
MAX_ROUNDING_ERROR_S = 1.5 * LOG_RESOLUTION_S
#: The number of assumptions that are simulated at both ends of their range to explain a mismatch.
MAX_ASSUMPTIONS_TO_TEST_FOR_MISMATCH = 6


class VerifiedMetric(AnalysisModel):
    """One predicted value and its measurement.

    Attributes:
        metric: A service's name or `node HOSTNAME` (CPU usage), `requests`, or `latency p99`.
        unit: "cores", "/s" or "s".
        model: The predicted value.
        model_95: Its 95% confidence interval, if it has one.
        measured: The measured value.
        judged: Whether the measurement is large and precise enough for its error to count.
        explanation: The most likely cause of a mismatch.
    """

    metric: str
    unit: Literal["cores", "/s", "s"]
    model: RoundedFloat
    model_95: tuple[RoundedFloat, RoundedFloat] | None = None
    measured: RoundedFloat
    judged: bool = True
    explanation: Message | None = None

    @computed_field  # type: ignore[prop-decorator]
    @property
    def error(self) -> RoundedFloat:
        """The relative error: 0.1 means that the prediction is 10% above the measurement."""
        return self.model / self.measured - 1 if self.measured else float(self.model > 0)

    @property
    def error_estimate(self) -> Estimate:
        """The relative error, with its confidence interval if the prediction has one."""
        if self.model_95 is None or not self.measured:
            return Estimate(self.error)
        low, high = (bound / self.measured - 1 for bound in self.model_95)
        return Estimate(self.error, low, high)

    def is_mismatch(self, tolerance: float) -> bool:
        """Return whether the prediction is off by more than `tolerance`, a fraction.

        A metric that is only shown for information is never a mismatch.
        """
        return self.judged and abs(self.error) > tolerance


class VerificationData(AnalysisModel):
    """The comparison of a scenario with a recording.

    Attributes:
        scenario: Name of the scenario.
        against: Name of the recording.
        tolerance: The largest relative error that passes, as a fraction.
        load_factor: The factor that scaled the scenario's load to the recorded load. None if the
            recording has no request rate, in which case the load was not changed.
        runs: Number of runs.
        rows: The compared metrics.
    """

    scenario: str
    against: str
    tolerance: float
    load_factor: float | None
    runs: int
    rows: tuple[VerifiedMetric, ...]

    @property
    def mismatches(self) -> list[VerifiedMetric]:
        """The metrics whose error exceeds the tolerance."""
        return [row for row in self.rows if row.is_mismatch(self.tolerance)]

    @computed_field  # type: ignore[prop-decorator]
    @property
    def failed(self) -> int:
        """The number of mismatches."""
        return len(self.mismatches)


def verify(
    scenario: Scenario,
    recording: SwarmRecording,
    recording_name: str,
    tolerance: float,
    simulate: Callable[[Scenario], ResultData],
) -> VerificationData:
    """Compare a scenario with a recording and explain the mismatches.

    Args:
        scenario: The model of the swarm.
        recording: The measurements.
        recording_name: The name to show for the recording.
        tolerance: The largest relative error that passes, as a fraction.
        simulate: Simulates a scenario. It is called once, and again for each assumption that is
            tried as an explanation.

    Returns:
        The compared metrics.

    Raises:
        ScenarioError: The scenario cannot be simulated.
        ResultError: The scenario and the recording have nothing in common.
    """
    recorded_rps = recording.compute_rps()
    scenario_rps = sum(
        load.rate.points[0][1]
        for load in scenario.load.values()
        if load.from_ == "outside" and load.rate is not None
    )
    load_factor = recorded_rps / scenario_rps if recorded_rps and scenario_rps else None
    if load_factor is not None:
        # There are several runs, so each can be shorter than a single simulation.
        single_ps = choose_total_duration_ps(scenario, scenario_rps * load_factor)
        duration_ps = max(scenario.duration, single_ps // 2)
        scenario = Experiment(scenario, load_factor=load_factor).with_duration(duration_ps).build()
    if recording.traffic and not recording.traffic.is_client_side:
        scenario = remove_client_latency(scenario)
    result = simulate(scenario)
    rows = _compare_metrics(scenario, result, recording)
    if not rows:
        raise ResultError(
            f"{scenario.name} and {recording_name} have no service or workload in common; "
            f"generate a matching scenario with: netsim import {quote_arguments(recording_name)}"
        )
    mismatches = [row for row in rows if row.is_mismatch(tolerance)]
    explanations = {
        row.metric: _explain_mismatch_by_cpu_time(scenario, row)
        or _explain_mismatch_by_noise(row, tolerance)
        for row in mismatches
    }
    if unexplained := [row for row in mismatches if explanations[row.metric] is None]:
        explanations |= _explain_mismatches_by_assumptions(
            scenario, unexplained, lambda trial: _compare_metrics(trial, simulate(trial), recording)
        )
    return VerificationData(
        scenario=scenario.name,
        against=recording_name,
        tolerance=tolerance,
        load_factor=load_factor,
        runs=result.manifest.runs,
        rows=tuple(
            row.model_copy(update={"explanation": explanations.get(row.metric)}) for row in rows
        ),
    )


def _compare_metrics(
    scenario: Scenario, result: ResultData, recording: SwarmRecording
) -> list[VerifiedMetric]:
    rps_by_service: dict[str, float] = defaultdict(float)
    for name, workload in result.workload_metrics.items():
        for service, calls in get_fan_out(scenario, name).requests_by_endpoint.items():
            rps_by_service[service] += (workload.throughput_per_s.value or 0.0) * calls
    return [
        *_compare_cpu_usage(scenario, result, rps_by_service, recording),
        *_compare_throughput_and_latency(scenario, result, recording),
    ]


def _estimate_idle_cpu_usage_by_service(recording: SwarmRecording) -> dict[str, float]:
    """Estimate how many CPU cores one task of each service uses while it receives no requests.

    The result is keyed by the Docker service name.
    """
    idle_cores = {}
    for service, spec in recording.swarm.services.items():
        levels = list(
            split_into_load_levels(recording, service, recording.get_max_cpus_per_task(service))
        )
        if any(level.rps for level in levels):
            idle_cores[service] = fit_cpu_cost(
                levels, 1, identify_program(spec.get("image", ""))
            ).idle_cpus
    return idle_cores


def _compare_cpu_usage(
    scenario: Scenario,
    result: ResultData,
    rps_by_service: Mapping[str, float],
    recording: SwarmRecording,
) -> Iterator[VerifiedMetric]:
    """Compare the predicted and the measured CPU usage of each service and of each node.

    Only the CPU time spent on requests is compared, because idle usage is not simulated.
    """
    swarm = recording.swarm
    idle_cores = _estimate_idle_cpu_usage_by_service(recording)
    scenario_names = strip_stack_prefixes(swarm, list(swarm.services))
    for service, usage in measure_service_usage(swarm).items():
        name = scenario_names.get(service, service)
        if rps_by_service.get(name) and name in result.services:
            predicted = result.services[name].cpu.value or 0.0
            tasks = max(usage.containers, swarm.running_tasks.get(service, 0))
            yield _compare_cpu_cores_used(
                name, predicted, usage.cores - tasks * idle_cores.get(service, 0)
            )
    cores_by_host: dict[str, float] = defaultdict(float)
    for container in swarm.containers:
        used = measure_container_usage(container)
        if used is not None and rps_by_service.get(scenario_names.get(container.service, "")):
            cores_by_host[container.host] += used.cores - idle_cores.get(container.service, 0)
    for group, spec in scenario.nodes.items():
        for index in range(spec.count):
            host = spec.hostname(group, index)
            node = result.node_metrics.get(f"{group}-{index + 1}")
            if host in cores_by_host and node is not None and node.cpu.value is not None:
                predicted = node.cpu.value * spec.cores
                interval = _get_scaled_confidence_bounds(node.cpu, spec.cores)
                yield _compare_cpu_cores_used(
                    f"node {host}", predicted, cores_by_host[host], interval
                )


def _compare_cpu_cores_used(
    name: str, predicted: float, measured: float, interval: tuple[float, float] | None = None
) -> VerifiedMetric:
    return VerifiedMetric(
        metric=name,
        unit="cores",
        model=predicted,
        model_95=interval,
        measured=measured,
        judged=max(predicted, measured) > MIN_CPU_CORES_TO_REPORT_MISMATCH,
    )


def _compare_throughput_and_latency(
    scenario: Scenario, result: ResultData, recording: SwarmRecording
) -> Iterator[VerifiedMetric]:
    """Compare the predicted and the measured throughput and latency of external clients.

    Latency is compared only if the scenario has exactly one external workload.
    """
    traffic = recording.traffic
    names = [name for name, load in scenario.load.items() if load.from_ == "outside"]
    if traffic is None or not names:
        return
    workloads = [result.workload_metrics[name] for name in names]
    if recorded_rps := recording.compute_rps():
        yield VerifiedMetric(
            metric="requests",
            unit="/s",
            model=sum(workload.throughput_per_s.value or 0.0 for workload in workloads),
            model_95=_get_scaled_confidence_bounds(workloads[0].throughput_per_s)
            if len(names) == 1
            else None,
            measured=recorded_rps,
        )
    if len(names) > 1 or traffic.latency_s is None:
        return
    # A time in whole milliseconds is the difference of two rounded clock readings.
    is_rounded = round(traffic.latency_s.get("p50", 0) / LOG_RESOLUTION_S, 6) % 0.5 == 0
    for name in FITTED_QUANTILES:
        latency = workloads[0].latency_s[name]
        if latency.value is not None and name in traffic.latency_s:
            measured_s = traffic.latency_s[name]
            is_low_precision = is_rounded and measured_s < 10 * LOG_RESOLUTION_S
            is_resolved = (
                not is_low_precision or abs(latency.value - measured_s) > MAX_ROUNDING_ERROR_S
            )
            yield VerifiedMetric(
                metric=f"latency {name}",
                unit="s",
                judged=is_resolved and name in recording.list_reliable_percentiles(),
                model=latency.value,
                model_95=_get_scaled_confidence_bounds(latency),
                measured=measured_s,
            )


def _get_scaled_confidence_bounds(
    estimate: Estimate, scale: float = 1.0
) -> tuple[float, float] | None:
    if estimate.low is None or estimate.high is None:
        return None
    return max(0.0, scale * estimate.low), max(0.0, scale * estimate.high)


def _explain_mismatch_by_cpu_time(scenario: Scenario, row: VerifiedMetric) -> Message | None:
    """Explain a CPU mismatch by suggesting the CPU time per request that fits the measurement.

    This applies only if the service's CPU time was assumed instead of given.
    """
    own = (each for each in scenario.assumptions if each.path[:2] == ("services", row.metric))
    assumed = next((each for each in own if "work" in each.path), None)
    if row.unit != "cores" or assumed is None or not row.model:
        return None
    cpu_s = scenario.services[row.metric].work.cpu.mean / PS_PER_S
    return message(
        "analysis.fitting_cpu_time",
        path=format_key_path(assumed.path),
        assumed=assumed.value,
        fitting_s=cpu_s * row.measured / row.model,
    )


def _explain_mismatch_by_noise(row: VerifiedMetric, tolerance: float) -> Message | None:
    """Return a message if sampling noise can explain why a prediction misses its measurement.

    That is the case if part of the prediction's confidence interval is within `tolerance` of the
    measured value. Otherwise, return None.
    """
    if row.model_95 is None:
        return None
    low, high = (bound / row.measured - 1 if row.measured else 0.0 for bound in row.model_95)
    return None if low > tolerance or high < -tolerance else message("analysis.sampling_noise")


def _explain_mismatches_by_assumptions(
    scenario: Scenario,
    mismatches: list[VerifiedMetric],
    compare: Callable[[Scenario], list[VerifiedMetric]],
) -> dict[str, Message]:
    """Find which assumed input best explains each mismatch between prediction and measurement.

    Each assumed input is simulated at both ends of its plausible range.
    """
    explanations = {row.metric: message("analysis.unexplained") for row in mismatches}
    error_to_beat = {row.metric: (1 - MIN_REMOVED_FRACTION) * abs(row.error) for row in mismatches}
    uncertain = [assumed for assumed in scenario.assumptions if assumed.low != assumed.high]
    for assumed in uncertain[:MAX_ASSUMPTIONS_TO_TEST_FOR_MISMATCH]:
        for value in sorted({assumed.low, assumed.high} - {assumed.value}):
            trial = replace_assumed_values(scenario, {assumed: value})
            try:
                rows = [] if trial is None else compare(trial)
            except ScenarioError:
                continue
            for row in rows:
                if abs(row.error) < error_to_beat.get(row.metric, 0.0):
                    error_to_beat[row.metric] = abs(row.error)
                    explanations[row.metric] = message(
                        "analysis.better_assumption",
                        path=format_key_path(assumed.path),
                        assumed=assumed.value,
                        value=value,
                        error=row.error,
                    )
    return explanations
