"""Tests whether other processes on the lab machine explain the latency of the test applications.

Usage: `python -m validation.applications.background_load [shop|forum ...]`

The script simulates a recording with the true variability of its CPU time, without the imported I/O
wait, and with background jobs on each CPU. The background load is fitted only to the delays of the
probe thread (`late_s` in `happened.json`), not to measurements of the application.
"""

from __future__ import annotations

import json
import re
import sys
from itertools import product
from pathlib import Path
from statistics import fmean

import numpy as np

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.importers.live.recording import read_recording
from netsim.results.measured_load import get_client_network_time_s
from netsim.scenario.load_factor import scale_scenario_load
from netsim.scenario.overrides import Overrides
from netsim.scenario.schema.root import Scenario
from validation.applications.compare_predictions import import_recording_yaml

RECORDINGS_DIR = Path(__file__).resolve().parents[2] / "tests" / "data" / "lab" / "forecasts"
#: The true coefficient of variation of the CPU time per request in shop.py and forum.py.
CPU_CV_BY_APPLICATION = {
    "shop": {"api": 0.36, "store": 0.36, "web": 0.36},
    "forum": {"people": 0.05, "posts": 0.95, "web": 0.3},
}
CANDIDATE_JOB_LENGTHS_MS = (4, 8, 16)
CANDIDATE_UTILIZATIONS = (0.08, 0.16, 0.28)
PROBE_CPU_S = 0.003
NEGLIGIBLE_DELAY_S = 2e-4
PERCENTILES = ("p50", "p90", "p99")


def build_scenario(application: str, job_ms: float, utilization: float) -> Scenario:
    """Return the imported scenario with services for the background jobs and the probe."""
    text = import_recording_yaml(RECORDINGS_DIR / application)
    for service, cv in CPU_CV_BY_APPLICATION[application].items():
        pattern = rf"(\n  {service}:.*?cv: )[\d.]+"
        text = re.sub(pattern, rf"\g<1>{cv}", text, count=1, flags=re.DOTALL)
    text = re.sub(r", io_wait: \{lognormal: \{[^}]*\}\}", "", text)
    services, workloads = "", ""
    for name, port, cpu, rate_per_s, pool in (
        (
            "others",
            9001,
            f"{{exponential: {{mean: {job_ms}ms}}}}",
            2000 * utilization / job_ms,
            100,
        ),
        ("probe", 9002, f"{PROBE_CPU_S * 1000:g}ms", 10, 20),
    ):
        services += (
            f"\n  {name}: {{mode: global, networks: {{back: }}, endpoint_mode: dnsrr, "
            f"ports: [{{target: 1, published: {port}, mode: host}}], work: {{cpu: {cpu}}}}}"
        )
        workloads += (
            f'\n  {name}: {{from: outside, to: "{name}:{port}", rate: {rate_per_s:g}/s, '
            f"connection: {{pool: {pool}}}}}"
        )
    text = text.replace("\nload:", f"{services}\nload:{workloads}", 1)
    return loads(text, overrides=Overrides({"duration": "40s", "runs": "16"}, {}, 1.0))


def simulate_percentiles_s(scenario: Scenario, workload: str) -> np.ndarray:
    """Return the `PERCENTILES` of a workload's latency, without the client's network time."""
    latency_s = netsim.run(scenario, effort="verdict").workload_metrics[workload].latency_s
    values_s = np.array([latency_s[key].value for key in PERCENTILES])
    return values_s - get_client_network_time_s(scenario, workload)


def compute_probe_error(scenario: Scenario, measured_delays_s: list[float]) -> float:
    """Return the squared error between the logarithms of simulated and measured probe delays."""
    delays_s = simulate_percentiles_s(scenario, "probe") - PROBE_CPU_S
    simulated, measured = np.log(np.maximum([delays_s, measured_delays_s], NEGLIGIBLE_DELAY_S))
    return float(((simulated - measured) ** 2).sum())


def print_application(application: str) -> None:
    """Fit the background load, and print simulated and measured latency at each load factor."""
    measured = json.loads((RECORDINGS_DIR / application / "happened.json").read_text())
    scenarios = {
        candidate: build_scenario(application, *candidate)
        for candidate in product(CANDIDATE_JOB_LENGTHS_MS, CANDIDATE_UTILIZATIONS)
    }
    job_ms, utilization = min(
        scenarios, key=lambda key: compute_probe_error(scenarios[key], measured["light"]["late_s"])
    )
    print(f"{application}: the best fit is {utilization:.0%} background load in {job_ms} ms jobs")
    log_latency_s = read_recording(RECORDINGS_DIR / application).traffic.latency_s
    rows = [(1.0, "access log", [log_latency_s[key] for key in PERCENTILES])]
    for factor in dict.fromkeys(trial["factor"] for trial in measured["loads"]):
        trials = [trial["latency_s"] for trial in measured["loads"] if trial["factor"] == factor]
        means_s = [fmean(trial[key] for trial in trials) for key in PERCENTILES]
        rows.append((factor, "clients", means_s))
    for factor, observer, measured_s in rows:
        scenario = scenarios[job_ms, utilization]
        if factor > 1:
            scenario = scale_scenario_load(scenario, factor, ["users"])
        values = zip(
            PERCENTILES, simulate_percentiles_s(scenario, "users"), measured_s, strict=True
        )
        cells = (
            f"{key} {1e3 * model:.1f} ms vs {1e3 * real:.1f} ms" for key, model, real in values
        )
        print(f"  {factor:g}x load, netsim vs {observer}: {', '.join(cells)}", flush=True)


if __name__ == "__main__":
    for application_name in sys.argv[1:] or CPU_CV_BY_APPLICATION:
        print_application(application_name)
