"""Writes the response times of a log to a draft, with the waits that are to reproduce them."""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import replace
from typing import Any, NamedTuple

import numpy as np

from netsim.core.arrays import Float64Array
from netsim.core.time_units import PS_PER_S
from netsim.core.units import parse_duration
from netsim.importers.durations import build_distribution, format_seconds
from netsim.importers.live.backends import Destination
from netsim.importers.live.recording import MIN_REQUESTS_FOR_P99
from netsim.importers.live.routes import MIN_LATENCY_S, format_shares
from netsim.importers.logs.traffic import compute_mean_and_percentiles
from netsim.importers.stack.draft import ScenarioDraft
from netsim.scenario.measurement_fit import MeasurementFit
from netsim.scenario.writing import distribution_to_data

#: One kind of request has a mean between these multiples of its median. An exponential
#: distribution has 1.44.
MEAN_TO_MEDIAN_RANGE = (0.8, 2.5)
#: The clients' timeout is taken to be at least this multiple of the slow response times.
MIN_TIMEOUT_FACTOR = 2


class ResponseTimes(NamedTuple):
    """The mean and percentiles of some response times.

    Attributes:
        latency_s: Those figures.
        classes: If the requests are of a fast and a slow kind, the share and mean time of each.
    """

    latency_s: Mapping[str, float]
    classes: Mapping[str, tuple[float, float]]

    @classmethod
    def of_requests(cls, times_s: Float64Array) -> ResponseTimes | None:
        """Summarize single requests. The slowest 1% do not set the mean."""
        if not times_s.any():
            return None
        times_s = np.where(times_s, times_s, MIN_LATENCY_S)
        latency_s = compute_mean_and_percentiles(times_s) or {}
        times_s = np.minimum(times_s, np.quantile(times_s, 0.99, method="lower"))
        latency_s["mean"] = float(times_s.mean())
        if len(times_s) < MIN_REQUESTS_FOR_P99:
            del latency_s["p99"]
        is_slow = times_s > latency_s["mean"]
        # Very few times can all be equal once the slowest is cut off.
        if not _is_mixed(latency_s) or is_slow.all() or not is_slow.any():
            return cls(latency_s, {})
        fast_s = float(times_s[~is_slow].mean())
        return cls(latency_s, _mix(latency_s["mean"], fast_s, float(times_s[is_slow].mean())))

    @classmethod
    def of_summary(cls, latency_s: Mapping[str, float] | None) -> ResponseTimes | None:
        """Take the figures of a summary, whose median stands for the more frequent kind."""
        if not (latency_s and latency_s.get("p50")):
            return None
        if not _is_mixed(latency_s):
            return cls(latency_s, {})
        mean_s = latency_s["mean"]
        median_s = latency_s["p50"]
        if mean_s < median_s:
            return cls(latency_s, _mix(mean_s, min(MIN_LATENCY_S, mean_s / 10), median_s))
        slow_s = min((each for each in latency_s.values() if each > 2 * mean_s), default=2 * mean_s)
        return cls(latency_s, _mix(mean_s, median_s, slow_s))

    def format(self) -> dict[str, str]:
        """Return the figures as the keys of `measured`."""
        keys = ("p50", "p90", "p99", "mean")
        return {key: format_seconds(self.latency_s[key]) for key in keys if key in self.latency_s}


def _is_mixed(latency_s: Mapping[str, float]) -> bool:
    low, high = MEAN_TO_MEDIAN_RANGE
    return "mean" in latency_s and not low <= latency_s["mean"] / latency_s["p50"] <= high


def _mix(mean_s: float, fast_s: float, slow_s: float) -> dict[str, tuple[float, float]]:
    slow_share = (mean_s - fast_s) / (slow_s - fast_s)
    return {"/(fast)": (1 - slow_share, fast_s), "/(slow)": (slow_share, slow_s)}


def add_response_times(draft: ScenarioDraft, place: Destination, times: ResponseTimes) -> None:
    """Record the response times of a destination, and give its applications a wait to be fitted."""
    workload = draft.load[place.workload]
    entry = draft.services[place.services[0]]
    route = place.route or ("/" if "/" in entry.get("routes", ()) else "")
    if route:
        workload["measured"].setdefault("routes", {})[route] = times.format()
    else:
        workload["measured"] |= times.format()
    timeout_s = math.ceil(MIN_TIMEOUT_FACTOR * max(times.latency_s.values()))
    if timeout_s * PS_PER_S > parse_duration(workload["timeout"]):
        workload["timeout"] = f"{timeout_s}s"
    for name in place.applications:
        settings = draft.services[name]
        if "io_wait" in settings["work"]:
            continue
        settings["work"]["io_wait"] = "0s"
        draft.record_assumption(("services", name, "work", "io_wait"), "0s", "not fitted")
        if times.classes and "routes" not in settings:
            settings["routes"] = _build_class_routes(settings["work"], times)


def _build_class_routes(work: Mapping[str, Any], times: ResponseTimes) -> dict[str, Any]:
    """Return a route for each kind of request, with CPU time in proportion to its response time."""
    cpu_s = parse_duration(work["cpu"]["exponential"]["mean"]) / PS_PER_S
    shares = format_shares({name: share for name, (share, _) in times.classes.items()})
    return {
        name: {
            "share": shares[name],
            "work": {"cpu": build_distribution(cpu_s * time_s / times.latency_s["mean"])},
        }
        for name, (_, time_s) in times.classes.items()
    }


def write_fit(draft: ScenarioDraft, fit: MeasurementFit) -> None:
    """Write the fitted CPU times and waits to a draft."""
    for (_, *keys, last), value in fit.values.items():
        settings: Any = draft.services
        for key in keys:
            settings = settings[key]
        rounded_ps = parse_duration(format_seconds(value.mean / PS_PER_S)) if value.mean else 0
        settings[last] = distribution_to_data(replace(value, mean=rounded_ps))
    draft.assumptions = list(fit.merge_assumptions(tuple(draft.assumptions)))
    for each in fit.assumptions:
        if each.is_wait and parse_duration(each.value):
            draft.header_comment_sentences.append(
                f"{each.subject} is assumed to wait for the {each.value} of a response that the "
                "CPU times do not explain. With your own CPU times, the wait is fitted again"
            )
