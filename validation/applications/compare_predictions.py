"""Compares the predictions for an imported swarm with measurements of the real one.

Usage: `python -m validation.applications.compare_predictions tests/data/lab/forecasts/shop`

The directory is the output of `measure_application`. The scenario is imported from the recording
at light load, without manual changes.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from statistics import fmean
from typing import Any

import netsim
from netsim.analysis.import_runs import simulate_imported_scenario
from netsim.analysis.inputs.loading import loads
from netsim.importers.live.importer import import_swarm
from netsim.importers.live.recording import read_recording
from netsim.network.build import build_model
from netsim.results.measured_load import get_client_network_time_s
from netsim.scenario.overrides import Overrides
from netsim.scenario.schema.root import Scenario

#: The target for the relative error of each metric.
TOLERANCE_BY_METRIC = {"cpu": 0.10, "p50": 0.15, "p99": 0.30, "capacity": 0.15, "failed": 0.25}
#: Simulated health checks run at fixed times two seconds apart, so two crash times are averaged.
CRASH_TIMES = ("5.5s", "6.5s")


@dataclass(frozen=True, slots=True)
class PredictionCheck:
    """A predicted value and the values measured in each trial."""

    metric: str
    label: str
    predicted: float
    trial_values: list[float]

    @property
    def relative_error(self) -> float:
        """The error relative to the mean of the trials. It is positive if netsim is too high."""
        return self.predicted / fmean(self.trial_values) - 1


@cache
def import_recording_yaml(folder: Path) -> str:
    """Return the scenario that `netsim import` generates from a recording."""
    return import_swarm([read_recording(folder)], simulate=simulate_imported_scenario).to_yaml()[0]


def load_recorded_scenario(folder: Path, load_factor: float = 1.0, **settings: str) -> Scenario:
    """Import a recording, scale its load and override top-level keys."""
    overrides = Overrides({"duration": "40s", "runs": "8", **settings}, {}, load_factor)
    return loads(import_recording_yaml(folder), overrides=overrides)


def check_load_level(folder: Path, trials: list[dict[str, Any]]) -> Iterator[PredictionCheck]:
    """Compare CPU usage and latency with the trials at one load factor."""
    factor = trials[0]["factor"]
    scenario = load_recorded_scenario(folder, factor)
    result = netsim.run(scenario, effort="verdict").to_dict()
    users = result["workloads"]["users"]
    cpus = sum(node["cpu"]["value"] for node in result["nodes"].values())  # Nodes have one CPU.
    rate_per_s = users["throughput_per_s"]["value"]
    measured_cpus = [
        sum(trial["cores"].values()) / trial["answered_per_s"] * rate_per_s for trial in trials
    ]
    yield PredictionCheck("cpu", f"CPUs used at {factor:g}x load", cpus, measured_cpus)
    # The real clients ran on the same machine, so they had no network latency.
    client_network_s = get_client_network_time_s(scenario, "users")
    for percentile in ("p50", "p99"):
        yield PredictionCheck(
            percentile,
            f"{percentile} at {factor:g}x load (s)",
            users["latency_s"][percentile]["value"] - client_network_s,
            [trial["latency_s"][percentile] for trial in trials],
        )


def check_predictions(folder: Path) -> Iterator[PredictionCheck]:
    """Compare the predictions for higher loads, the maximum throughput and a node failure."""
    measured = json.loads((folder / "happened.json").read_text())
    for factor in dict.fromkeys(trial["factor"] for trial in measured["loads"]):
        trials = [trial for trial in measured["loads"] if trial["factor"] == factor]
        yield from check_load_level(folder, trials)

    scenario = load_recorded_scenario(folder)
    base_rate_per_s = scenario.load["users"].rate.points[0][1]
    capacity = netsim.run(scenario, effort="quick").to_dict()["summary"]["capacity"]
    yield PredictionCheck(
        "capacity",
        "Max throughput (req/s)",
        capacity["factor"]["value"] * base_rate_per_s,
        [measured["overload"]["most_answered_per_s"]],
    )

    trials = measured["deaths"]
    load_factor = trials[0]["rate_per_s"] / base_rate_per_s
    nodes = build_model(load_recorded_scenario(folder, load_factor)).nodes
    (worker,) = (name for name, node in nodes.items() if node.role == "worker")
    failed_per_run = []
    for crash_time in CRASH_TIMES:
        faults = f"[{{at: {crash_time}, crash: {worker}}}]"
        scenario = load_recorded_scenario(folder, load_factor, faults=faults)
        result = netsim.run(scenario, effort="verdict")
        failed_per_run.append(result.workload_metrics["users"].failed / scenario.runs)
    yield PredictionCheck(
        "failed",
        "Failed requests in a node failure",
        fmean(failed_per_run),
        [trial["failed"] for trial in trials],
    )


def print_comparison(folder: Path) -> None:
    """Print the comparison as a Markdown table."""
    print("| Quantity | netsim | Measured | Trials | Error | Target |")
    print("|---|---:|---:|---:|---:|---:|")
    for check in check_predictions(folder):
        trials = ", ".join(f"{value:.3g}" for value in check.trial_values)
        print(
            f"| {check.label} | {check.predicted:.3g} | {fmean(check.trial_values):.3g} | {trials} "
            f"| {check.relative_error:+.0%} | {TOLERANCE_BY_METRIC[check.metric]:.0%} |",
            flush=True,
        )


if __name__ == "__main__":
    print_comparison(Path(sys.argv[1]))
