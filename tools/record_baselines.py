"""Record the regression baselines of the shipped scenarios in `tests/data`.

Usage, from the root of the repository: `python -m tools.record_baselines [NAME ...]`

Run it only after an intended change to the model, and review the diff. A baseline holds the counts
of a scenario's first run, so the tests can check every scenario in little time. A few cheap
scenarios also have a baseline of their confidence intervals over all runs.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import netsim
from netsim.results.result import flatten_metrics
from tools.examples import EXAMPLE_FILES

ROOT = Path(__file__).parents[1]
FIRST_RUN_DIRECTORY = ROOT / "tests" / "data" / "baselines"
STATISTICS_DIRECTORY = ROOT / "tests" / "data" / "statistics"
#: These scenarios demonstrate an exceeded hard limit, so they cannot be simulated.
EXCEEDED_LIMIT_BY_SCENARIO = {"address-exhaustion": "addresses", "mtu-blackhole": "mtu"}
SCENARIOS_WITH_STATISTICS = ("nat-egress", "vlan-macvlan", "failover-only")


def simulate_shipped(name: str, runs: int | None = None) -> netsim.Result:
    """Simulate an example with the fast engine and without advice."""
    return netsim.run(EXAMPLE_FILES[name], runs=runs, engine="fast", advice="none")


def extract_counts(result: netsim.Result) -> dict[str, Any]:
    """Return the event count, drops, request counts, latencies and timeline of a result."""
    document = result.to_dict()
    return {
        "events": result.manifest.events,
        "drops": {name: row.drops for name, row in result.resource_metrics.items() if row.drops},
        "workloads": {
            name: {key: workload[key] for key in ("sent", "completed", "failed", "errors")}
            | {
                "latency_s": {
                    at: workload["latency_s"][at]["value"] for at in ("mean", "p50", "p99")
                }
            }
            for name, workload in document["workloads"].items()
        },
        "timeline": [
            event | {"detail": event["detail"]["text"] if event["detail"] else ""}
            for event in document["timeline"]
        ],
    }


def extract_statistics(result: netsim.Result) -> dict[str, float]:
    """Return the known estimates of workloads, nodes and failovers as a flat mapping."""
    document = result.to_dict()
    sections = {key: document[key] for key in ("workloads", "nodes", "bottleneck")}
    sections["failovers"] = {row["fault"]: row for row in document["failovers"]}
    return {
        key: value
        for key, value in flatten_metrics(sections).items()
        if isinstance(value, float) and "_attribution_" not in key
    }


def record_baselines(names: Sequence[str]) -> None:
    """Write the baselines of the named scenarios, or of all scenarios if `names` is empty."""
    shipped = set(EXAMPLE_FILES)
    for name in names or sorted(shipped - EXCEEDED_LIMIT_BY_SCENARIO.keys()):
        _write_json(FIRST_RUN_DIRECTORY / f"{name}.json", extract_counts(simulate_shipped(name, 1)))
        if name in SCENARIOS_WITH_STATISTICS:
            statistics = extract_statistics(simulate_shipped(name))
            _write_json(STATISTICS_DIRECTORY / f"{name}.json", statistics)
        print(name)


def _write_json(path: Path, content: object) -> None:
    path.write_text(json.dumps(content, indent=1) + "\n", encoding="utf-8")


if __name__ == "__main__":
    record_baselines(sys.argv[1:])
