"""Fits up to three factors of a host profile to benchmarks between two idle machines.

Throughput sets the cost of `data`, a round trip between hosts the `idle` delays, and a round trip
over an overlay the cost of the `container` devices. See `data/host_calibration.yaml`.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Any, Literal

import yaml
from scipy.optimize import brentq

from netsim.analysis.experiment.effort import Effort
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Execution, open_runner
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.analysis.loading import loads
from netsim.core.data_files import extract_data_table_values, load_data_table
from netsim.core.time_units import PS_PER_S
from netsim.importers.benchmarks import Measurement
from netsim.network.build import build_model
from netsim.network.linux.host_profile import PS_PER_TIME_UNIT, TIME_FIELD_BY_KEY, load_profile
from netsim.network.path.trace import trace

RULES = extract_data_table_values(load_data_table("host_calibration.yaml"))
PING_BYTES, TCP_IP_HEADER_BYTES = 64, 52
#: Chance decides whether a flow's thread shares a core with its interrupts.
BULK_RUNS = 3
#: The link is too fast to be the limit.
SCENARIO = """netsim: 1
duration: 40ms
warmup: 20ms
start: cold
nodes: {n: {count: 2, role: manager, cores: 4, nic: {rate: 400Gbit}}}
networks: {overlay: {driver: overlay, attachable: true}}
containers: {a: {node: n-1}, b: {node: n-2}}
load: {flow: {from: a, to: b, bulk: 1TB}}
"""
#: Whether a measurement has set a factor, or else why not.
Use = Literal["fitted", "compared", "link_limited", "distant", "not_one_flow", "out_of_range"]


@dataclass(frozen=True, slots=True)
class CalibratedRow:
    """A measurement, and what the base profile and the fitted one predict, in its unit."""

    measurement: Measurement
    use: Use
    before: float
    after: float


@dataclass(frozen=True, slots=True)
class HostCalibration:
    """The factors by which a machine's costs exceed those of the built-in profile `base`."""

    base: str
    factors: dict[str, float]
    rows: list[CalibratedRow]


def calibrate(measurements: Sequence[Measurement], base: str = "stock") -> HostCalibration:
    """Fit each factor for which there are usable measurements to their median."""
    uses: dict[Measurement, Use] = {each: _classify(each) for each in measurements}
    factors: dict[str, float] = {}
    fitted: dict[str, list[Measurement]] = {}
    for name in RULES["factors"]:
        evidence = _select_evidence(name, [x for x in uses if uses[x] == "compared"], factors)
        if evidence:
            factor = _solve(name, evidence, base, factors)
            uses.update((each, "fitted" if factor else "out_of_range") for each in evidence)
            if factor:
                factors[name], fitted[name] = factor, evidence
    for name, evidence in fitted.items():  # Each factor has a small effect on the other figures.
        factors[name] = _solve(name, evidence, base, factors) or factors[name]
    rows = [
        CalibratedRow(each, use, _predict(each, base, {}), _predict(each, base, factors))
        for each, use in uses.items()
    ]
    return HostCalibration(base, factors, rows)


def format_profile(base: str, factors: Mapping[str, float]) -> str:
    """Return the text of a profile file with the costs that the factors change."""
    stages: dict[str, dict[str, Any]] = {}
    for name, factor in factors.items():
        for stage in RULES["factors"][name]["stages"]:
            for key in RULES["factors"][name]["keys"]:
                field, per_ps = TIME_FIELD_BY_KEY[key]
                if cost := getattr(load_profile(base).cost(stage), field):
                    time_ns = factor * cost / per_ps / PS_PER_TIME_UNIT["ns"]
                    stages.setdefault(stage, {})[key] = float(f"{time_ns:.4g}")
    stages = {name: x | {"unit": "ns", "source": "netsim calibrate"} for name, x in stages.items()}
    document = {"base": base, "stages": stages}
    return yaml.safe_dump(document, sort_keys=False, default_flow_style=None, width=100)


def _classify(measurement: Measurement) -> Use:
    if measurement.busy_fraction is None:
        return "distant" if measurement.value * PS_PER_S > RULES["max_host_rtt_ps"] else "compared"
    if not measurement.is_one_free_flow:
        return "not_one_flow"
    return "link_limited" if measurement.busy_fraction < RULES["min_busy_fraction"] else "compared"


def _select_evidence(
    name: str, usable: Sequence[Measurement], factors: Mapping[str, float]
) -> list[Measurement]:
    """Return the most direct measurements of a factor. Unlike sockperf, ping wakes no server."""
    overlay_round_trips = [("sockperf", "overlay"), ("ping", "overlay")]
    if name == "data":
        kinds = [("iperf3", "host"), ("iperf3", "overlay")]
    elif name == "idle":
        kinds = [("sockperf", "host"), ("ping", "host"), *overlay_round_trips]
    elif "idle" in factors:
        kinds = overlay_round_trips
    else:
        # An overlay's own share is known only as the difference from the hosts' round trip.
        return []
    for kind in kinds:
        if matching := [each for each in usable if (each.tool, each.network) == kind]:
            return matching
    return []


def _solve(
    name: str, evidence: Sequence[Measurement], base: str, factors: Mapping[str, float]
) -> float | None:
    """Return the factor that reproduces the measurements, or None if no plausible one does."""

    def compute_error(log_factor: float) -> float:
        trial = {**factors, name: math.exp(log_factor)}
        return median(math.log(_predict(each, base, trial) / each.value) for each in evidence)

    bound = math.log(RULES["max_factor"])
    if compute_error(-bound) * compute_error(bound) > 0:
        return None
    return round(math.exp(brentq(compute_error, -bound, bound, xtol=0.005)), 3)


def _predict(measurement: Measurement, base: str, factors: Mapping[str, float]) -> float:
    """Predict a measurement from the same profile file that the user would get."""
    with TemporaryDirectory() as folder:
        profile = Path(folder, "profile.yaml")
        profile.write_text(format_profile(base, factors), encoding="utf-8")
        overrides = {
            "nodes.n.profile": str(profile),
            "nodes.n.nic.mtu": min(9000, max(1500, measurement.mss_bytes + TCP_IP_HEADER_BYTES)),
            **{f"containers.{name}.networks": [measurement.network] for name in "ab"},
        }
        scenario = loads(SCENARIO, overrides=overrides)
        model = build_model(scenario)
    if measurement.tool != "iperf3":
        return float(trace(model, "a", "b", PING_BYTES)["total_ns"]) * 1e-9
    with open_runner(Execution(jobs=1), Effort(), 1, "fast") as runner:
        runner.models.add(model)  # Its profile file is gone by now.
        evidence = runner.decide(Experiment(scenario), StoppingRule.exactly(BULK_RUNS))
    runs = (each.workloads["flow"] for each in evidence.records)
    return median(run.goodput_bytes_in_period for run in runs) * 8 * PS_PER_S / scenario.duration
