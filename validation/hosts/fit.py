"""Fits the `lab` host profile to three measured network paths and predicts the other four.

Usage: `python -m validation.hosts.fit [--write]`. `--write` refits the profile before printing.

The fit uses loopback, host to host and the bridge: round-trip times from `paths.json`, and the
throughput at the faster write size from `blocks.json`. It determines the wake-up time, the copy
cost per byte, and the costs of a veth pair and the NIC. All other costs come from the `stock`
profile. Throughput is simulated, and round-trip times come from a trace of the idle path.
"""

from __future__ import annotations

import argparse
import json
import re
import statistics
import tempfile
from pathlib import Path
from typing import NamedTuple

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.path.trace import trace

REPOSITORY_ROOT = Path(__file__).parents[2]
LAB_DATA_DIR = REPOSITORY_ROOT / "tests" / "data" / "lab"
PROFILE_PATH = REPOSITORY_ROOT / "sim" / "netsim" / "data" / "profiles" / "lab.yaml"
#: The write size of each throughput metric in the recordings.
WRITE_BYTES_BY_METRIC = {"bulk_bps": 128 << 10, "bulk_130000_bps": 130_000}
PING_BYTES = 14
BISECTION_STEPS = 14
FITTED_PATHS = ("loopback", "host_to_host", "bridge_same_node")
ENDPOINTS_BY_PATH = {
    "loopback": ("h1", "h1b"),
    "host_to_host": ("h1", "h2"),
    "bridge_same_node": ("a", "b"),
    "host_to_container": ("n-1", "b"),
    "overlay_same_node": ("x", "y"),
    "overlay_across": ("x", "z"),
    "nat_out": ("a", "h2"),
}
#: The stages and the field in the profile that each fitted cost is written to.
PROFILE_FIELD_BY_COST = {
    "wake": (("core.wake",), "fixed"),
    "copy": (("tcp.send", "tcp.recv"), "per_byte"),
    "veth": (("veth",), "fixed"),
    "veth_byte": (("veth",), "per_byte"),
    "nic": (("nic.xmit", "nic.rx"), "fixed"),
    "nic_byte": (("nic.xmit", "nic.rx"), "per_byte"),
    "split_write": (("tcp.send",), "held"),
}
SCENARIO_TEMPLATE = """netsim: 1
duration: 50ms
warmup: 10ms
start: cold
runs: 1
nodes:
  n:
    role: manager
    count: 2
    cores: 2
    profile: %s
    nic:
      rate: 400Gbit
      rx_queues: 1
      offloads: [tso, gso, gro, rx-checksum, tx-checksum, udp-tunnel-tso]
hypervisors: {lab: {cores: 2, nodes: [n-*]}}
fabric: {latency: 0s}
networks: {ov: {driver: overlay, attachable: true}, br: {driver: bridge}}
containers:
  a: {node: n-1, networks: [br]}
  b: {node: n-1, networks: [br]}
  h1: {node: n-1, networks: [host]}
  h1b: {node: n-1, networks: [host]}
  h2: {node: n-2, networks: [host]}
  x: {node: n-1, networks: [ov]}
  y: {node: n-1, networks: [ov]}
  z: {node: n-2, networks: [ov]}
"""


class PathPerformance(NamedTuple):
    """The throughput and round-trip time of one network path."""

    throughput_bps: float
    rtt_us: float


def load_samples(metric: str) -> dict[str, list[float]]:
    """Return all measured values of `rtt_us` or of a throughput metric, by path."""
    file = LAB_DATA_DIR / ("paths.json" if metric == "rtt_us" else "blocks.json")
    paths = json.loads(file.read_text(encoding="utf-8"))["paths"]
    return {path: samples[metric] for path, samples in paths.items()}


def load_medians(metric: str) -> dict[str, float]:
    """Return the median measured value of a metric, by path."""
    return {path: statistics.median(samples) for path, samples in load_samples(metric).items()}


def load_fastest_throughput_samples() -> dict[str, list[float]]:
    """Return, by path, the throughput samples of the write size that is faster on that path."""
    first, second = map(load_samples, WRITE_BYTES_BY_METRIC)
    return {path: max(first[path], second[path], key=statistics.median) for path in first}


def load_measured_performance() -> dict[str, PathPerformance]:
    """Return the median throughput and round-trip time, by path."""
    throughputs_bps = load_fastest_throughput_samples()
    rtts_us = load_medians("rtt_us")
    return {
        path: PathPerformance(statistics.median(throughputs_bps[path]), rtts_us[path])
        for path in ENDPOINTS_BY_PATH
    }


def compute_split_write_cost_ns() -> float:
    """Return the extra time of a write whose tail TCP splits in two.

    On the bridge, both write sizes produce three skbs, but only 130,000 bytes has a split tail.
    """
    split_bps = load_medians("bulk_130000_bps")["bridge_same_node"]
    unsplit_bps = load_medians("bulk_bps")["bridge_same_node"]
    return WRITE_BYTES_BY_METRIC["bulk_130000_bps"] * 8e9 * (1 / split_bps - 1 / unsplit_bps)


def predict_throughput_bps(path: str, profile: str, write_bytes: int | None = None) -> float:
    """Simulate one saturated connection. Without `write_bytes`, all skbs are full."""
    source, target = ENDPOINTS_BY_PATH[path]
    write_size = "" if write_bytes is None else f", write_size: {write_bytes}B"
    load = f"load: {{bulk: {{from: {source}, to: {target}, bulk: 2GB{write_size}}}}}\n"
    result = netsim.run(loads(SCENARIO_TEMPLATE % profile + load), effort="verdict")
    return float(result.to_dict()["workloads"]["bulk"]["goodput_bps"]["value"])


def predict_rtt_us(path: str, profile: str) -> float:
    """Return the round-trip time of a 14-byte message on the idle path."""
    model = build_model(loads(SCENARIO_TEMPLATE % profile))
    return float(trace(model, *ENDPOINTS_BY_PATH[path], PING_BYTES)["total_ns"]) / 1000


def predict_performance(profile: str) -> dict[str, PathPerformance]:
    """Return the predicted throughput and round-trip time, by path."""
    return {
        path: PathPerformance(predict_throughput_bps(path, profile), predict_rtt_us(path, profile))
        for path in ENDPOINTS_BY_PATH
    }


def predict_throughputs_bps(profile: str, metric: str) -> dict[str, float]:
    """Return the predicted throughput at the write size of a metric, by path."""
    write_bytes = WRITE_BYTES_BY_METRIC[metric]
    return {path: predict_throughput_bps(path, profile, write_bytes) for path in ENDPOINTS_BY_PATH}


def format_profile(costs_ns: dict[str, float]) -> str:
    """Return the text of the `lab` profile with the given fitted costs."""
    text = PROFILE_PATH.read_text(encoding="utf-8")
    for cost, value_ns in costs_ns.items():
        stages, field = PROFILE_FIELD_BY_COST[cost]
        number = f"{value_ns:.4f}" if field == "per_byte" else f"{value_ns:.0f}"
        for stage in stages:
            text = re.sub(rf"(\n  {stage}: .*?{field}: )[\d.]+", rf"\g<1>{number}", text)
    return text


def fit_profile(scratch_file: Path) -> str:
    """Fit the costs one at a time, and return the text of the profile."""
    measured = load_measured_performance()
    costs_ns = dict.fromkeys(PROFILE_FIELD_BY_COST, 0.0)
    costs_ns["split_write"] = compute_split_write_cost_ns()

    def write_trial_profile(cost: str, value_ns: float) -> str:
        scratch_file.write_text(format_profile(costs_ns | {cost: value_ns}), encoding="utf-8")
        return str(scratch_file)

    def fit_to_throughput(path: str, cost: str, max_ns: float) -> None:
        low, high = 0.0, max_ns
        for _ in range(BISECTION_STEPS):
            middle = (low + high) / 2
            predicted_bps = predict_throughput_bps(path, write_trial_profile(cost, middle))
            is_too_fast = predicted_bps > measured[path].throughput_bps
            low, high = (middle, high) if is_too_fast else (low, middle)
        costs_ns[cost] = (low + high) / 2

    def fit_to_rtt(path: str, cost: str, passes_per_round_trip: int) -> None:
        missing_us = measured[path].rtt_us - predict_rtt_us(path, write_trial_profile(cost, 0.0))
        costs_ns[cost] = max(0.0, missing_us * 1000 / passes_per_round_trip)

    # Per-byte costs barely affect the round-trip time, and fixed costs barely affect throughput,
    # so two iterations are enough.
    for _ in range(2):
        fit_to_throughput("loopback", "copy", 1.0)
        fit_to_rtt("loopback", "wake", 2)
        fit_to_rtt("bridge_same_node", "veth", 4)
        fit_to_throughput("bridge_same_node", "veth_byte", 0.3)
        fit_to_rtt("host_to_host", "nic", 4)
        fit_to_throughput("host_to_host", "nic_byte", 0.3)
    return format_profile(costs_ns)


def print_table(
    title: str, predicted: dict[str, float], measured: dict[str, float], scale: float
) -> None:
    """Print one metric of all paths as a Markdown table, with the values divided by `scale`."""
    print(f"| {title} | netsim | Measured | Error |\n|---|---:|---:|---:|")
    for path, value in predicted.items():
        error = value / measured[path] - 1
        print(f"| {path} | {value / scale:.1f} | {measured[path] / scale:.1f} | {error:+.0%} |")
    print()


def main() -> None:
    """Optionally refit the profile, then print its predictions next to the measurements."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--write", action="store_true", help="refit and overwrite the profile")
    if parser.parse_args().write:
        with tempfile.TemporaryDirectory() as directory:
            PROFILE_PATH.write_text(fit_profile(Path(directory) / "lab.yaml"), encoding="utf-8")
    both = predict_performance("lab"), load_measured_performance()
    for title, field, scale in (("Gbit/s", "throughput_bps", 1e9), ("RTT (us)", "rtt_us", 1)):
        predicted, measured = ({path: getattr(row[path], field) for path in row} for row in both)
        print_table(title, predicted, measured, scale)
    for metric, write_bytes in WRITE_BYTES_BY_METRIC.items():
        title = f"Gbit/s with {write_bytes:,}-byte writes"
        print_table(title, predict_throughputs_bps("lab", metric), load_medians(metric), 1e9)


if __name__ == "__main__":
    main()
