"""Record the results of the shipped scenarios again: ``python -m tools.record_reports [NAME ...]``.

Run it at the root of the repository. Every scenario of ``scenarios/`` that can work (or those named) is simulated, and
``reports/NAME`` gets result.json, the tables, latency.svg and first.json, what the first replication alone counts and when
what happened in it: so a change of the model is noticed in a fraction of the time. The report itself is left out for its size.
"""

from __future__ import annotations

import json
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from netsim.analysis.loading import load
from netsim.analysis.run import Execution, run
from netsim.core.process_pool import count_usable_cores
from netsim.network.build import build_model
from netsim.network.limits import check_limits
from netsim.report.html.pages import write_report
from netsim.report.save import save_result
from netsim.results.io import RESOURCES_FILE, RESULT_FILE, TIMESERIES_FILE, write_atomic
from netsim.results.result import Result

KEPT = (RESULT_FILE, TIMESERIES_FILE, RESOURCES_FILE, "latency.svg")
FIRST = "first.json"


def first(file: Path) -> Result:
    """A scenario's first replication alone. Raises `ScenarioError`."""
    return run(file, runs=1, advice="none")


def counts(result: Result) -> dict[str, Any]:
    """What is kept of it: events, counts, latencies in s and the timeline."""
    data = result.data
    return {
        "events": data["manifest"]["events"],
        "drops": {
            name: station["drops"] for name, station in data["stations"].items() if station["drops"]
        },
        "workloads": {
            name: {
                **{key: load[key] for key in ("sent", "completed", "failed", "errors")},
                "latency_s": {at: load["latency_s"][at]["value"] for at in ("mean", "p50", "p99")},
            }
            for name, load in data["workloads"].items()
        },
        "timeline": data["timeline"],
    }


def record(scenarios: Path, reports: Path, names: Sequence[str] = ()) -> list[str]:
    """Simulate and write; returns the names of the scenarios that were recorded. Raises `ScenarioError`."""
    done = []
    for file in sorted(scenarios.glob("*.yaml")):
        if names and file.stem not in names:
            continue
        scenario = load(file)
        if any(
            limit.blocks_simulation for limit in check_limits(build_model(scenario, audit=True))
        ):
            continue  # what it shows is that it cannot work
        result = run(scenario, execution=Execution(jobs=count_usable_cores()))
        folder = reports / file.stem
        folder.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory() as scratch:
            save_result(result, scratch)
            write_report(Path(scratch), None)
            for name in KEPT:
                write_atomic(folder / name, (Path(scratch) / name).read_text(encoding="utf-8"))
        write_atomic(folder / FIRST, json.dumps(counts(first(file)), indent=1) + "\n")
        done.append(file.stem)
        print(f"{file.stem}: {result.data['manifest']['wall_s']:.1f} s")
    return done


if __name__ == "__main__":
    record(Path("scenarios"), Path("reports"), sys.argv[1:])
