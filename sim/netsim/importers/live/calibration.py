"""Sets the work of a draft's services so that its simulation reproduces the recordings."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import numpy as np

from netsim.importers.live.cost_fit import CpuUsageAtLoad
from netsim.importers.live.costs import (
    MeasuredService,
    build_distribution,
    format_seconds,
    write_cpu_time,
)
from netsim.importers.live.recording import SwarmRecording
from netsim.importers.live.routes import LoggedRoute, find_distinct_routes, write_routes
from netsim.importers.live.service_times import (
    MIN_COEFFICIENT_OF_VARIATION,
    fit_cpu_and_io_wait_to_latencies,
)
from netsim.importers.stack.draft import ScenarioDraft

#: How many fits to the response times are simulated, and by how much each corrects the next one.
LATENCY_FIT_SIMULATION_COUNT, MAX_LATENCY_CORRECTION_FACTOR = 3, 2.0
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
        if rps and (simulated := simulate(rps)):
            self._subtract_simulated_overhead(simulated)
        self._write_cpu_time_and_io_wait(None)
        traffic = self._latency_recording.traffic
        if traffic and traffic.is_client_side:
            self._add_header_comment(
                "I/O wait is not simulated, because the response times were measured by clients"
            )
        elif self.entry_point and (wait_s := self._fit_response_times(simulate)):
            self._add_header_comment(
                f"At low load, responses take {format_seconds(wait_s)} longer than their CPU time. "
                f"This is simulated as I/O wait in {self.entry_point}"
            )

    @property
    def _latency_recording(self) -> SwarmRecording:
        """The recording whose response times are fitted.

        The busiest one has the most requests, and the fitted CPU times are closest to its own. In a
        quieter one, higher CPU times would look like I/O wait. The quietest recording is used
        instead if the busiest one has queues, a varying load or no response times from a server.
        """
        busiest = self.recordings[-1]
        traffic = busiest.traffic
        is_usable = traffic and traffic.low_load_latency_s and not traffic.is_client_side
        is_steady = busiest.compute_peak_rps() == busiest.compute_rps()
        is_light = all(_is_light(each.heaviest) for each in self.measured.values())
        return busiest if is_usable and is_steady and is_light else self.recordings[0]

    def _get_latency_level(self, service: MeasuredService) -> CpuUsageAtLoad:
        """Return a service's CPU usage at the load of the response times that are fitted."""
        is_quietest = self._latency_recording is self.recordings[0]
        return service.lightest if is_quietest else service.heaviest

    def _add_header_comment(self, sentence: str) -> None:
        self.draft.header_comment_sentences.append(sentence)

    def _find_entry_point_and_routes(self) -> None:
        """Set `entry_point`, `application` and `routes` from the workloads and the access log.

        The entry point answers some URL routes itself, such as static files. The CPU usage of its
        backends is therefore divided only among the requests for the other routes.
        """
        targets = [each["to"] for each in self.draft.load.values() if each["from"] == "outside"]
        name = str(targets[0]).partition(":")[0] if len(targets) == 1 else ""
        traffic = self._latency_recording.traffic
        if name not in self.measured or traffic is None:
            return
        self.entry_point = self.application = name
        callees = ["" if call.client else call.to for call in self.draft.calls.get(name, ())]
        if name in self.proxies and len(callees) == 1 and callees[0] in self.measured:
            self.application = callees[0]
        if traffic.is_client_side or "routes" in self.draft.services[name]:
            return  # With several backends, the log does not show which one serves a route.
        backends = {key: each for key, each in self.measured.items() if key != name}
        self.routes = find_distinct_routes(
            traffic, sum(each.cost.cpu_s * each.calls_per_request for each in backends.values())
        )
        if self.routes:
            self._add_header_comment(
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
            services, cost = (self.entry_point, self.application), self.measured[self.application]
            write_routes(self.draft, self.routes, services, (cost, cv), (wait_s, wait_cv))
        elif wait_s:
            work: Any = self.draft.services[self.entry_point]["work"]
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
        """Fit CPU time variability and an I/O wait to the response times in a recording.

        The fit ignores queueing and the network. To allow for them, the result is simulated, and
        the fit is repeated with targets scaled by the ratio of measured to simulated response
        times. The best fit is written to the draft.

        Returns:
            The mean I/O wait in seconds.
        """
        recording = self._latency_recording
        traffic, rps = recording.traffic, recording.compute_rps()
        if traffic is None or not traffic.latency_s or not traffic.low_load_latency_s:
            return 0.0
        dynamic = {
            name: each for name, each in self.routes.items() if each.weight and each.latency_s
        }
        dynamic = dynamic or {"": LoggedRoute(1.0, traffic.latency_s, 1.0)}
        keys = recording.list_reliable_percentiles(self._backend_request_fraction / len(dynamic))

        def average(latency_s: Mapping[str, Mapping[str, float]]) -> Any:
            """The percentiles for a route of weight 1, as a geometric mean over the routes."""
            rows = [
                [max(latency_s[name][key], 1e-6) / route.weight for key in keys]
                for name, route in dynamic.items()
            ]
            return np.exp(
                np.average(np.log(rows), axis=0, weights=[each.share for each in dynamic.values()])
            )

        measured_s = average({name: route.latency_s for name, route in dynamic.items()})
        target_s = measured_s if self.routes else average({"": traffic.low_load_latency_s})
        if not 1e-5 < target_s[0] < target_s[-1]:
            return 0.0
        is_light = all(_is_light(each.lightest) for each in self.measured.values())
        can_correct = is_light and recording.compute_peak_rps() == rps
        fit = self._fit_without_queueing(dict(zip(keys, target_s, strict=True)))
        error_by_fit = {}
        for _ in range(LATENCY_FIT_SIMULATION_COUNT * can_correct):
            self._write_cpu_time_and_io_wait(*fit)
            simulated = simulate(rps) if rps else None
            if simulated is None or not dynamic.keys() <= simulated.latency_s.keys():
                break
            ratio = measured_s / average(simulated.latency_s)
            error_by_fit[fit] = float((np.log(ratio) ** 2).sum())
            cv, wait_s, wait_cv = fit
            if not wait_s and ratio.max() < 1:  # Only less variation can still shorten the queues.
                fit = max(MIN_COEFFICIENT_OF_VARIATION, round(cv / 2, 2)), 0.0, wait_cv
                continue
            target_s = target_s * np.clip(
                ratio, 1 / MAX_LATENCY_CORRECTION_FACTOR, MAX_LATENCY_CORRECTION_FACTOR
            )
            fit = self._fit_without_queueing(
                dict(zip(keys, np.maximum.accumulate(target_s), strict=True))
            )
        fit = min(error_by_fit, key=error_by_fit.__getitem__, default=fit)
        self._write_cpu_time_and_io_wait(*fit)
        return fit[1]

    def _fit_without_queueing(self, latency_s: Mapping[str, float]) -> tuple[float, float, float]:
        """Fit CPU time variability and I/O wait to latency percentiles, assuming no queueing.

        Args:
            latency_s: The response time in seconds by percentile, such as "p50".

        Returns:
            The coefficient of variation (CV) of the CPU times, the mean I/O wait in seconds, and
            the CV of that wait.
        """
        is_proxied = self.application != self.entry_point
        cpu_times_s = [
            each.compute_cpu_s_per_call(self._get_latency_level(each))
            * each.calls_per_request
            / (1 if is_proxied and name == self.entry_point else self._backend_request_fraction)
            for name, each in self.measured.items()
        ]
        limits = [each.cpu_limit or 1.0 for each in self.measured.values()]
        return fit_cpu_and_io_wait_to_latencies(cpu_times_s, latency_s, limits)
