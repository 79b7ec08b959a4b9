"""Record the regression baselines of the shipped scenarios in `tests/data`.

Usage, from the root of the repository: `python -m tools.record_baselines [NAME ...]`

Run it only after an intended change to the model, and review the diff. A baseline holds the main
figures of a scenario's first run, so the tests can check every scenario in little time. A few cheap
scenarios also have a baseline of their confidence intervals over all runs.
"""

from __future__ import annotations

import json
import sys
from collections import defaultdict
from collections.abc import Mapping, Sequence
from pathlib import Path

import netsim
from netsim.results.result import flatten_metrics
from tools.examples import EXAMPLE_FILES

ROOT = Path(__file__).parents[1]
FIRST_RUN_DIRECTORY = ROOT / "tests" / "data" / "baselines"
STATISTICS_DIRECTORY = ROOT / "tests" / "data" / "statistics"
#: These scenarios demonstrate an exceeded hard limit, so they cannot be simulated.
EXCEEDED_LIMIT_BY_SCENARIO = {"address-exhaustion": "addresses", "mtu-blackhole": "mtu"}
SCENARIOS_WITH_STATISTICS = ("nat-egress", "vlan-macvlan", "failover-only")
#: The seed is fixed, so a figure moves only if the model does. This allows a third of the 15%
#: within which netsim must agree with Linux.
RELATIVE_TOLERANCE = 0.05
#: A slight shift in time can move a few requests or packets into an outage, or out of it.
COUNT_TOLERANCE = 3


def simulate_shipped(name: str, runs: int | None = None) -> netsim.Result:
    """Simulate an example with the fast engine and without recommendations."""
    return netsim.run(EXAMPLE_FILES[name], runs=runs, engine="fast", effort="verdict")


def extract_figures(result: netsim.Result) -> dict[str, float]:
    """Return the events, drops, requests, latencies and timeline of a result as a flat mapping."""
    figures: dict[str, float] = defaultdict(int, events=result.manifest.events)
    for resource in result.resource_metrics.values():
        figures[f"drops.{resource.kind}"] += resource.drops
    document = result.to_dict()
    for name, workload in document["workloads"].items():
        figures[f"requests.{name}.sent"] = workload["sent"]
        figures[f"requests.{name}.completed"] = workload["completed"]
        for error, count in workload["errors"].items():
            figures[f"requests.{name}.{error}"] = count
        for statistic in ("mean", "p50", "p99"):
            figures[f"latency_s.{name}.{statistic}"] = workload["latency_s"][statistic]["value"]
    for event in document["timeline"]:
        key = f"timeline.{event['what']}"
        figures[f"{key}.count"] += 1
        figures.setdefault(f"{key}.first_s", event["t_s"])
        figures[f"{key}.last_s"] = event["t_s"]
    return {key: value for key, value in figures.items() if value}


def extract_statistics(result: netsim.Result) -> dict[str, float]:
    """Return the nonzero estimates of workloads, nodes and failovers as a flat mapping."""
    document = result.to_dict()
    sections = {key: document[key] for key in ("workloads", "nodes", "bottleneck")}
    sections["failovers"] = {row["fault"]: row for row in document["failovers"]}
    return {
        key: value
        for key, value in flatten_metrics(sections).items()
        if isinstance(value, float) and value and "_attribution_" not in key
    }


def find_drift(
    baseline: Mapping[str, float], figures: Mapping[str, float]
) -> dict[str, tuple[float, float]]:
    """Return the old and the new value of each figure that has left its tolerance.

    A missing figure is 0. One that becomes 0, or stops being 0, has always drifted.
    """
    drift = {}
    for key in sorted({*baseline, *figures}):
        old = baseline.get(key, 0)
        new = figures.get(key, 0)
        tolerance = RELATIVE_TOLERANCE * abs(old)
        if old and new and key.startswith(("requests.", "drops.")):
            tolerance = max(tolerance, COUNT_TOLERANCE)
        if abs(new - old) > tolerance:
            drift[key] = (old, new)
    return drift


def record_baselines(names: Sequence[str]) -> None:
    """Write the baselines of the named scenarios, or of all scenarios if `names` is empty."""
    shipped = set(EXAMPLE_FILES)
    for name in names or sorted(shipped - EXCEEDED_LIMIT_BY_SCENARIO.keys()):
        figures = extract_figures(simulate_shipped(name, 1))
        _write_json(FIRST_RUN_DIRECTORY / f"{name}.json", figures)
        if name in SCENARIOS_WITH_STATISTICS:
            statistics = extract_statistics(simulate_shipped(name))
            _write_json(STATISTICS_DIRECTORY / f"{name}.json", statistics)
        print(name)


def _write_json(path: Path, figures: Mapping[str, float]) -> None:
    rounded = {
        key: value if isinstance(value, int) else float(f"{value:.4g}")
        for key, value in figures.items()
    }
    path.write_text(json.dumps(rounded, indent=1) + "\n", encoding="utf-8")


if __name__ == "__main__":
    record_baselines(sys.argv[1:])
