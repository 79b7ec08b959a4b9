"""Sets the work of a draft's services so that its simulation reproduces the recordings.

The response times are fitted to all recordings with a steady load if no service is above 60%
utilization, and otherwise to the quietest. The scenario gets the highest recorded load. Idle CPU
usage is listed in a comment, and not simulated.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import numpy as np

from netsim.importers.durations import build_distribution, format_seconds
from netsim.importers.live.cost_fit import CpuUsageAtLoad
from netsim.importers.live.costs import MeasuredService, write_cpu_time
from netsim.importers.live.recording import SwarmRecording
from netsim.importers.live.routes import LoggedRoute, find_distinct_routes, write_routes
from netsim.importers.live.service_times import (
    MIN_COEFFICIENT_OF_VARIATION,
    WAIT_REASON,
    ResponseTimeModel,
    ServiceTimeFit,
    run_searches,
    search_service_times,
)
from netsim.importers.stack.draft import ScenarioDraft
from netsim.scenario.schema.targets import Target

#: Above this utilization, response times are mostly queueing and say little about service times.
MAX_UTILIZATION_TO_CORRECT_LATENCY = 0.6


class CalibrationRunResult(NamedTuple):
    """What a short simulation of a draft scenario shows.

    Attributes:
        cpu_s_per_call: The CPU time of each service, divided by the calls that it received.
        latency_s: The percentiles of the response time without the clients' network, by URL route.
            The key "" is for all requests.
    """

    cpu_s_per_call: Mapping[str, float]
    latency_s: Mapping[str, Mapping[str, float]]


#: Simulates a draft at a total external rate in req/s. It returns None if that is not possible.
DraftSimulator = Callable[[float], CalibrationRunResult | None]


def _is_light(level: CpuUsageAtLoad) -> bool:
    return level.cpus < MAX_UTILIZATION_TO_CORRECT_LATENCY * level.available_cpus


def _get_latencies_s(recording: SwarmRecording) -> dict[str, Mapping[str, float]]:
    """Return the response times of a recording, by URL route and under "" for all routes."""
    traffic = recording.traffic
    if not (traffic and traffic.latency_s and traffic.low_load_latency_s):
        return {}
    routes = {name: each["latency"] for name, each in traffic.routes.items() if each["latency"]}
    return {"": traffic.latency_s, **routes}


@dataclass(slots=True)
class Calibration:
    """Writes measured CPU times, URL routes and I/O wait to a scenario that is being imported.

    Attributes:
        draft: The scenario, which is modified in place.
        measured: The fitted CPU usage of each service that receives requests.
        recordings: The recordings of the swarm, from the lowest to the highest load.
        proxies: The services that run a reverse proxy.
        routes: The URL routes that get their own CPU time. Empty if all take about equally long.
        entry_point: The service that receives the external requests, if there is only one.
        application: The entry point's backend if the entry point is a proxy with one backend.
            Otherwise, the entry point itself.
    """

    draft: ScenarioDraft
    measured: dict[str, MeasuredService]
    recordings: Sequence[SwarmRecording]
    proxies: Sequence[str]
    routes: dict[str, LoggedRoute] = field(default_factory=dict)
    entry_point: str = ""
    application: str = ""

    def apply(self, simulate: DraftSimulator) -> None:
        """Write the measured CPU times and I/O wait to the draft scenario.

        The values are corrected with short simulations. `simulate` runs the draft at a given total
        request rate in req/s.
        """
        self._find_entry_point_and_routes()
        # Nearly constant CPU times keep sampling noise out of the overhead.
        self._write_cpu_time_and_io_wait(MIN_COEFFICIENT_OF_VARIATION)
        rps = self.recordings[-1].compute_peak_rps()
        simulated = simulate(rps) if rps else None
        if simulated:
            self._subtract_simulated_overhead(simulated)
        self._write_cpu_time_and_io_wait(None)
        wait_s = self._fit_response_times(simulate) if self.entry_point else 0.0
        if wait_s:
            self.draft.header_comment_sentences.append(
                f"At low load, responses take {format_seconds(wait_s)} longer than their CPU time. "
                f"This is simulated as I/O wait in {self.application}"
            )
            path = ("services", self.application, "work", "io_wait")
            self.draft.record_assumption(path, format_seconds(wait_s), WAIT_REASON, is_fitted=True)

    @property
    def _latency_recording(self) -> SwarmRecording:
        """The recording whose response times are fitted.

        The busiest one has the most requests, and the fitted CPU times are closest to its own. In a
        quieter one, higher CPU times would look like I/O wait. The quietest recording is used
        instead if the busiest one has queues, a varying load or no response times.
        """
        busiest = self.recordings[-1]
        is_usable = _get_latencies_s(busiest)
        is_steady = busiest.compute_peak_rps() == busiest.compute_rps()
        is_light = all(_is_light(each.heaviest) for each in self.measured.values())
        return busiest if is_usable and is_steady and is_light else self.recordings[0]

    def _find_entry_point_and_routes(self) -> None:
        """Set `entry_point`, `application` and `routes` from the workloads and the access log.

        The entry point answers some URL routes itself, such as static files. The CPU usage of its
        backends is therefore divided only among the requests for the other routes.
        """
        targets = [each["to"] for each in self.draft.external_load.values()]
        name = Target.parse_url(targets[0]).name if len(targets) == 1 else ""
        traffic = self._latency_recording.traffic
        if name not in self.measured or traffic is None:
            return
        self.entry_point = self.application = name
        callees = ["" if call.has_driver else call.to for call in self.draft.calls.get(name, ())]
        if name in self.proxies and len(callees) == 1 and callees[0] in self.measured:
            self.application = callees[0]
        if traffic.is_client_side or "routes" in self.draft.services[name]:
            return  # With several backends, a recording does not show which serves a route.
        backends = {key: each for key, each in self.measured.items() if key != name}
        self.routes = find_distinct_routes(
            traffic, sum(each.cost.cpu_s * each.calls_per_request for each in backends.values())
        )
        if self.routes:
            self.draft.header_comment_sentences.append(
                "The CPU time of each route is in proportion to its median response time"
            )
        for key, service in backends.items():
            self.measured[key] = service.assign_cpu_to_fewer_calls(self._backend_request_fraction)

    @property
    def _backend_request_fraction(self) -> float:
        """The fraction of requests that the entry point passes on instead of answering itself."""
        return 1 - sum(route.share for route in self.routes.values() if not route.weight)

    def _write_cpu_time_and_io_wait(
        self, cv: float | None, wait_s: float = 0.0, wait_cv: float = 1.0
    ) -> None:
        for name, service in self.measured.items():
            write_cpu_time(self.draft, name, service, cv)
        if self.routes:
            services = (self.entry_point, self.application)
            cost = self.measured[self.application]
            write_routes(self.draft, self.routes, services, (cost, cv), (wait_s, wait_cv))
        if wait_s:
            work = self.draft.services[self.application]["work"]
            work["io_wait"] = build_distribution(wait_s, wait_cv)

    def _subtract_simulated_overhead(self, simulated: CalibrationRunResult) -> None:
        """Subtract network overhead from the measured CPU times, so that it is not counted twice.

        The overhead is the amount by which a call's CPU time in the trial simulation `simulated`
        exceeds the measured one.
        """
        for name, service in self.measured.items():
            level = service.heaviest
            idle_s = service.cost.idle_cpus / (level.rps * service.calls_per_request)
            expected_s = service.compute_cpu_s_per_call(level) + idle_s
            overhead_s = simulated.cpu_s_per_call.get(name, 0.0) - expected_s
            self.measured[name] = service.subtract_overhead(overhead_s)

    def _fit_response_times(self, simulate: DraftSimulator) -> float:
        """Fit CPU time variability and an I/O wait to the response times in the recordings.

        The first fit ignores queueing and the network. Each fit is then simulated at the load of
        each recording, which corrects the next one. The best fit is written to the draft.

        Returns:
            The mean I/O wait in seconds.
        """
        main = self._latency_recording
        if not (main.traffic and main.traffic.latency_s and main.traffic.low_load_latency_s):
            return 0.0
        dynamic = {
            name: each for name, each in self.routes.items() if each.weight and each.latency_s
        }
        dynamic = dynamic or {"": LoggedRoute(1.0, main.traffic.latency_s, 1.0)}
        keys = main.list_reliable_percentiles(self._backend_request_fraction / len(dynamic))

        def average(latencies_s: Sequence[Mapping[str, Mapping[str, float]]]) -> Any:
            """The percentiles for a route of weight 1, as a geometric mean of routes and loads."""
            rows = [
                [
                    [max(each[name][key], 1e-6) / route.weight for key in keys]
                    for each in latencies_s
                ]
                for name, route in dynamic.items()
            ]
            shares = [each.share for each in dynamic.values()]
            return np.exp(np.average(np.log(rows).mean(axis=1), axis=0, weights=shares))

        measured_by_rps = self._collect_steady_latencies_s(dynamic)
        target_s = average([_get_latencies_s(main) | {"": main.traffic.low_load_latency_s}])
        measured_s = average([*measured_by_rps.values()]) if measured_by_rps else target_s
        if not 1e-5 < target_s[0] < target_s[-1]:
            return 0.0
        can_correct = measured_by_rps and all(
            _is_light(each.lightest) for each in self.measured.values()
        )
        model = self._build_response_time_model(len(measured_by_rps))
        fit = model.fit_latencies(dict(zip(keys, np.minimum(target_s, measured_s), strict=True)))
        expected_s = dict(zip(keys, measured_s, strict=True))

        def simulate_fit(fits: Sequence[ServiceTimeFit]) -> list[Mapping[str, float]]:
            self._write_cpu_time_and_io_wait(*fits[0])
            simulated = [each.latency_s if each else {} for each in map(simulate, measured_by_rps)]
            if not all(dynamic.keys() <= each.keys() for each in simulated):
                return [{}]
            return [dict(zip(keys, average(simulated), strict=True))]

        if can_correct:
            (fit,) = run_searches([search_service_times(model, expected_s, fit)], simulate_fit)
        self._write_cpu_time_and_io_wait(*fit)
        return fit.wait_s

    def _collect_steady_latencies_s(
        self, routes: Mapping[str, LoggedRoute]
    ) -> dict[float, dict[str, Mapping[str, float]]]:
        """Return the response times of the steady recordings that have all `routes`, by rate."""
        # One pause can set the p99 of a short recording, so all comparable recordings count.
        last = self.recordings.index(self._latency_recording)
        latencies_by_rps = {}
        for recording in self.recordings[: last + 1]:
            rps = recording.compute_rps()
            if not rps or rps != recording.compute_peak_rps():
                continue
            latencies_s = _get_latencies_s(recording)
            if routes.keys() <= latencies_s.keys():
                latencies_by_rps[rps] = latencies_s
        return latencies_by_rps

    def _build_response_time_model(self, recording_count: int) -> ResponseTimeModel:
        """Return a model with the CPU times at the load of the response times to be fitted."""
        is_proxied = self.application != self.entry_point
        is_quietest = self._latency_recording is self.recordings[0]
        cpu_times_s = [
            each.compute_cpu_s_per_call(each.lightest if is_quietest else each.heaviest)
            * each.calls_per_request
            / (1 if is_proxied and name == self.entry_point else self._backend_request_fraction)
            for name, each in self.measured.items()
        ]
        limits = [each.cpu_limit or 1.0 for each in self.measured.values()]
        return ResponseTimeModel(cpu_times_s, limits, recording_count)
