"""Simulates a scenario at its measured load, fits its assumed waits, and checks the result."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.run_length import estimate_sampling_ps, estimate_settling_ps
from netsim.analysis.experiment.runner import Execution, Runner, open_runner
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.core.units import parse_duration
from netsim.importers.durations import format_seconds
from netsim.importers.live.cost_fit import estimate_wakeup_cpu_s, get_calibration_constant
from netsim.importers.live.service_times import (
    FITTED_QUANTILES,
    WAIT_REASON,
    Anchor,
    ResponseTimeModel,
    ServiceTimeFit,
    ServiceTimeSearch,
    run_searches,
    search_service_times,
)
from netsim.network.demand import compute_demand
from netsim.network.model.entities import Model
from netsim.results.measured_load import (
    MAX_ERROR_FACTOR,
    contradicts_latency,
    count_available_cpus,
    get_client_network_time_s,
)
from netsim.results.schema.workloads import WorkloadMetrics
from netsim.scenario.assumptions import Assumption
from netsim.scenario.call_graph import get_call_graph
from netsim.scenario.calls import list_route_handlers
from netsim.scenario.fan_out import get_endpoint_fan_out, get_fan_out
from netsim.scenario.findings import Finding, make_finding
from netsim.scenario.measurement_fit import (
    FINDING_CONTRADICTS_MEASUREMENT,
    MeasurementFit,
    list_open_waits,
)
from netsim.scenario.problems import PathTuple, ScenarioError
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.replace import replace_values
from netsim.scenario.schema.distributions import Distribution
from netsim.scenario.schema.load import MeasuredLatency
from netsim.scenario.schema.root import Scenario

#: Low rates get fewer requests than usual, because a fit should take only seconds.
MAX_DURATION_S = 3600
LOCAL_CLIENT_RTT_PS = 50_000_000
#: Guessed CPU times explain at most this part of a response time, and of a service's CPUs.
MAX_GUESSED_FRACTION = 0.5


def remove_client_latency(scenario: Scenario) -> Scenario:
    """Return a scenario whose external clients are next to the swarm.

    Its latencies compare with those in a server's log, which include neither the handshake nor the
    round trips that TCP needs to deliver a large response.
    """
    return replace_values(scenario, {("outside", "rtt"): LOCAL_CLIENT_RTT_PS})


def choose_duration_ps(scenario: Scenario, rps_by_workload: Mapping[str, float]) -> int:
    """Return how long to simulate these request rates, in whole seconds."""
    needed_s = estimate_sampling_ps(scenario, rps_by_workload) / PS_PER_S
    return min(MAX_DURATION_S, max(1, round(needed_s))) * PS_PER_S


def fit_to_measurements(scenario: Scenario, *, is_import: bool = False) -> MeasurementFit:
    """Return the values that reproduce a scenario's measurements, and what contradicts them.

    Args:
        scenario: The system as it was measured.
        is_import: Whether to fit the assumed waits although all CPU times are still guesses.

    Returns:
        The fit. It is empty if the scenario cannot be simulated, which a run then reports.
    """
    with open_runner(Execution(jobs=1), scenario.seed, "fast") as runner:
        try:
            fitter = _Fitter(runner, scenario)
        except ScenarioError:
            return MeasurementFit()
        if list_open_waits(scenario) and (is_import or fitter.given):
            fitter.fit()
        contradictions = tuple(fitter.iter_contradictions())
    return MeasurementFit(fitter.values, tuple(fitter.assumptions.values()), contradictions)


@dataclass(frozen=True, slots=True)
class _Measurement:
    """The response times of a workload or of one of its routes.

    Attributes:
        calls: The expected requests to each service, for one request.
    """

    workload: str
    route: str | None
    latency: MeasuredLatency
    calls: Mapping[str, float]

    @property
    def latency_s(self) -> dict[str, float]:
        times_ps = {key: getattr(self.latency, key) for key in (*FITTED_QUANTILES, "mean")}
        return {key: time_ps / PS_PER_S for key, time_ps in times_ps.items() if time_ps}

    def read(self, workloads: Mapping[str, WorkloadMetrics]) -> dict[str, float]:
        """Return the simulated response times, or nothing if no request succeeded."""
        workload = workloads.get(self.workload)
        metrics = workload.routes.get(self.route) if workload and self.route else workload
        estimates = metrics.latency_s if metrics else {}
        return {key: each.value for key, each in estimates.items() if each.value}


class _Fitter:
    """Holds the values of a fit while it simulates them."""

    def __init__(self, runner: Runner, scenario: Scenario) -> None:
        self.runner = runner
        self.scenario = scenario
        self.system = _set_measured_load(remove_client_latency(scenario))
        self.model: Model = runner.models.get(self.system)
        self.values: dict[PathTuple, Distribution] = {}
        self.assumptions: dict[PathTuple, Assumption] = {}
        self.measurements = list(_iter_measurements(scenario))
        self.rps = _compute_rps_by_service(self.system)
        self.cpu = {name: scenario.services[name].work.cpu for name in self.rps}
        self.guesses = {each.subject: each for each in scenario.assumptions if each.is_cpu_time}
        self.given = [name for name in self.rps if self.cpu[name].mean and name not in self.guesses]

    def simulate(self) -> Mapping[str, WorkloadMetrics]:
        """Return the metrics of one run with the present values."""
        system = replace_values(self.system, self.values)
        warmup_ps = max(system.warmup_ps, estimate_settling_ps(system))
        system = replace_values(system, {("warmup",): warmup_ps})
        rates = {name: load.rate.peak_per_s for name, load in system.load.items() if load.rate}
        duration_ps = max(warmup_ps, choose_duration_ps(system, rates))
        experiment = Experiment(system, event="none", thresholds=())
        return self.runner.decide(experiment.with_duration(duration_ps)).workloads

    def fit(self) -> None:
        """Fit the wait of each application, and the variation of the given CPU times."""
        self._limit_guesses()
        groups = list(self._iter_groups())
        searches = [self._start_search(*group) for group in groups]

        def write(fits: Sequence[ServiceTimeFit]) -> None:
            for (_, applications, shaped), fit in zip(groups, fits, strict=True):
                self._write(fit, applications, shaped)

        def simulate(fits: Sequence[ServiceTimeFit]) -> list[dict[str, float]]:
            write(fits)
            workloads = self.simulate()
            return [measurement.read(workloads) for measurement, _, _ in groups]

        write(run_searches(searches, simulate))
        for name in self.given:
            self._add_range_to_given_cpu(name)

    def _limit_guesses(self) -> None:
        """Lower the guessed CPU times and their ranges to what the measurements allow."""
        guessed = [name for name in self.rps if name in self.guesses]
        guessed = [name for name in guessed if not self.guesses[name].is_fitted]
        most_ps = {name: self._compute_saturating_cpu_ps(name) for name in guessed}
        value_ps = {
            name: min(self.cpu[name].mean, MAX_GUESSED_FRACTION * most_ps[name]) for name in guessed
        }
        for each in self.measurements:
            total_ps = each.latency.mean or each.latency.p50 or 0
            calls = {name: count for name, count in each.calls.items() if name in value_ps}
            others = (name for name in each.calls if name in self.cpu and name not in calls)
            known_ps = sum(self.cpu[name].mean * each.calls[name] for name in others)
            free_ps = max(total_ps - known_ps, total_ps / 10)
            wanted_ps = sum(value_ps[name] * count for name, count in calls.items())
            for name, count in calls.items():
                value_ps[name] *= min(1.0, MAX_GUESSED_FRACTION * free_ps / wanted_ps)
                most_ps[name] = min(most_ps[name], free_ps / count)
        for name in guessed:
            self._replace_guess(self.guesses[name], value_ps[name], most_ps[name])

    def _replace_guess(self, guess: Assumption, value_ps: float, most_ps: float) -> None:
        name = guess.subject
        value = _format_ps(value_ps)
        low = _format_ps(min(parse_duration(guess.low), value_ps))
        high = _format_ps(max(value_ps, min(parse_duration(guess.high), most_ps)))
        self._set_cpu(name, replace(self.cpu[name], mean=parse_duration(value)))
        self.assumptions[guess.path] = guess._replace(value=value, low=low, high=high)

    def _compute_saturating_cpu_ps(self, name: str) -> float:
        return count_available_cpus(self.model, name) / self.rps[name] * PS_PER_S

    def _iter_groups(self) -> Iterator[tuple[_Measurement, list[str], list[str]]]:
        """Yield each measurement with the services whose wait, and whose CPU variation, it sets."""
        waits = list_open_waits(self.scenario)
        taken: set[str] = set()
        by_route = {each.workload for each in self.measurements if each.route}
        for each in self.measurements:
            if not each.route and each.workload in by_route:
                continue
            reached = [name for name in each.calls if name in waits]
            nested = {inner for name in reached for inner in self._list_callees(name)}
            applications = [name for name in reached if name not in nested | taken]
            shaped = [name for name in each.calls if name in self.given and name not in taken]
            shaped = [name for name in shaped if self.cpu[name].kind == "exponential"]
            if applications:
                taken.update(applications, shaped)
                yield each, applications, shaped

    def _list_callees(self, name: str) -> set[str]:
        return get_endpoint_fan_out(self.scenario, name).requests_by_endpoint.keys() - {name}

    def _start_search(
        self, measurement: _Measurement, applications: Sequence[str], shaped: Sequence[str]
    ) -> ServiceTimeSearch:
        calls = {name: count for name, count in measurement.calls.items() if name in self.cpu}
        services = self.scenario.services
        classes = list(self._get_route_weights(applications[0]).values())
        model = ResponseTimeModel(
            [self.cpu[name].mean * count / PS_PER_S for name, count in calls.items()],
            [services[name].resources.limits.cpus or 1.0 for name in calls],
            fixed_cvs=[None if name in shaped else _get_cv(self.cpu[name]) for name in calls],
            classes=classes,
        )
        latency_s = measurement.latency_s
        # A percentile of a mixture can jump from one class to the other.
        key = "mean" if classes and "mean" in latency_s else "p50"
        most_s = min(map(self._compute_max_wait_s, applications))
        expected_s = {name: latency_s[name] for name in FITTED_QUANTILES if name in latency_s}
        first = model.fit_latencies(expected_s)
        return search_service_times(model, expected_s, first, Anchor(key, latency_s[key], most_s))

    def _compute_max_wait_s(self, name: str) -> float:
        """Return the wait that keeps all workers of a service busy, by Little's law."""
        workers = self.scenario.services[name].work.workers * len(self.model.services[name])
        return max(0.0, workers / self.rps[name] - self.cpu[name].mean / PS_PER_S)

    def _get_route_weights(self, name: str) -> dict[str, tuple[float, float]]:
        """Return the share of each route with its own CPU time, and that time over the mean."""
        spec = self.scenario.services[name]
        if not any(route.work.cpu for route in spec.routes.values()):
            return {}
        handlers = list_route_handlers(spec)
        mean_ps = sum(each.share * each.cpu.mean for each in handlers) or 1
        return {each.route: (each.share, each.cpu.mean / mean_ps) for each in handlers}

    def _write(
        self, fit: ServiceTimeFit, applications: Sequence[str], shaped: Sequence[str]
    ) -> None:
        for name in shaped:
            self._set_cpu(name, Distribution("lognormal", self.cpu[name].mean, fit.cv))
        margin = get_calibration_constant("wait_range_factor")
        texts = [format_seconds(fit.wait_s * each) for each in (1, 1 / margin, margin)]
        wait = Distribution("lognormal", parse_duration(texts[0]), fit.wait_cv)
        if not fit.wait_s:
            texts = ["0s"] * 3
            wait = Distribution("constant", 0)
        for name in applications:
            self._set_cpu(name, self.cpu[name])
            self._set(name, "io_wait", wait)
            path = ("services", name, "work", "io_wait")
            self.assumptions[path] = Assumption(path, texts[0], texts[1], texts[2], WAIT_REASON)

    def _set_cpu(self, name: str, cpu: Distribution) -> None:
        self.cpu[name] = cpu
        self._set(name, "cpu", cpu)

    def _set(self, name: str, key: str, value: Distribution) -> None:
        """Set a time of a service, and that of each of its routes in proportion."""
        self.values["services", name, "work", key] = value
        if value.kind in ("uniform", "percentiles") or name not in list_open_waits(self.scenario):
            return
        for route, (_, weight) in self._get_route_weights(name).items():
            path = ("services", name, "routes", route, "work", key)
            self.values[path] = replace(value, mean=round(value.mean * weight))

    def _add_range_to_given_cpu(self, name: str) -> None:
        """Allow for the change of a CPU time between the measured load and saturation."""
        mean_ps = self.cpu[name].mean
        utilization = min(1.0, mean_ps / self._compute_saturating_cpu_ps(name))
        margin = 1 + get_calibration_constant("extrapolation_error") * (1 - utilization)
        program = identify_endpoint(self.scenario, name)
        saved_ps = estimate_wakeup_cpu_s(program, mean_ps / PS_PER_S) * PS_PER_S
        # The range lies around the time that is typical of saturation, but includes the given one.
        high_ps = max(mean_ps, (mean_ps - saved_ps * (1 - utilization)) * margin)
        value, low, high = map(_format_ps, (mean_ps, high_ps / margin**2, high_ps))
        path = ("services", name, "work", "cpu")
        reason = "given, but it can change between the measured load and saturation"
        if self.cpu[name].kind not in ("uniform", "percentiles"):
            given = Assumption(path, value, low, high, reason, is_fitted=True, is_given=True)
            self.assumptions[path] = given

    def iter_contradictions(self) -> Iterator[Finding]:
        """Yield a finding for the first measurement of each workload that the scenario misses."""
        workloads = self.simulate() if self.measurements else {}
        details: dict[str, Message] = {}
        for each in self.measurements if workloads else ():
            simulated_s = each.read(workloads)
            network_s = get_client_network_time_s(self.scenario, each.workload)
            measured = self.scenario.load[each.workload].measured
            assert measured is not None
            is_rare = each.route and not simulated_s
            if not is_rare and contradicts_latency(each.latency_s, simulated_s, network_s):
                detail = message(
                    "run_warning.measured_latency",
                    workload=each.workload,
                    route=each.route,
                    rps=measured.rate,
                    measured_s=each.latency_s["p50"],
                    simulated_s=simulated_s.get("p50"),
                )
                details.setdefault(each.workload, detail)
        for name, capacity_rps, predicted_rps in self._iter_missed_capacities():
            figures = {"measured_rps": capacity_rps, "predicted_rps": predicted_rps}
            details[name] = message("run_warning.measured_capacity", workload=name, **figures)
        for name, detail in details.items():
            location = self.scenario.get_location(("load", name, "measured"))
            yield make_finding(FINDING_CONTRADICTS_MEASUREMENT, location, detail)

    def _iter_missed_capacities(self) -> Iterator[tuple[str, float, float]]:
        for name, load in self.scenario.load.items():
            if load.measured and load.measured.capacity:
                model = self.runner.models.get(replace_values(self.system, self.values))
                predicted_rps = compute_demand(model).max_load_factor * load.measured.rate
                if abs(math.log(predicted_rps / load.measured.capacity, MAX_ERROR_FACTOR)) > 1:
                    yield name, load.measured.capacity, predicted_rps


def _set_measured_load(scenario: Scenario) -> Scenario:
    """Return the scenario with a constant rate, as measured, for each workload that has one."""
    for name, load in scenario.load.items():
        if load.measured and load.measured.rate and load.rate and load.rate.peak_per_s:
            steady = replace(load.rate, points=((0, load.rate.peak_per_s),))
            scenario = replace_values(scenario, {("load", name, "rate"): steady})
            factor = load.measured.rate / steady.peak_per_s
            scenario = Experiment(scenario, load_factor=factor, workload=name).loaded
    return scenario


def _iter_measurements(scenario: Scenario) -> Iterator[_Measurement]:
    for name, load in scenario.load.items():
        if not (load.measured and load.measured.rate and load.rate):
            continue
        spec = scenario.services.get(get_call_graph(scenario).workloads[name].callee_label)
        routes = {key: x for key, x in load.measured.routes.items() if spec and key in spec.routes}
        for route, latency in (*routes.items(), (None, load.measured)):
            calls = get_fan_out(scenario, name, route).requests_by_endpoint
            if latency.p50:
                used = {service: count for service, count in calls.items() if count}
                yield _Measurement(name, route, latency, used)


def _compute_rps_by_service(scenario: Scenario) -> dict[str, float]:
    """Return the request rate of each service that has tasks and gets requests."""
    rates: dict[str, float] = {}
    for workload, load in scenario.load.items():
        for name, count in get_fan_out(scenario, workload).requests_by_endpoint.items():
            if load.rate and count and name in scenario.services:
                rates[name] = rates.get(name, 0.0) + count * load.rate.peak_per_s
    return {name: rps for name, rps in rates.items() if rps}


def _get_cv(distribution: Distribution) -> float:
    return 1.0 if distribution.kind == "exponential" else distribution.cv


def _format_ps(time_ps: float) -> str:
    return format_seconds(time_ps / PS_PER_S)
