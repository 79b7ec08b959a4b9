"""What a model of a recorded swarm says of more load, too much load and the death of a node, beside what happened to the real one.

``python benchmarks/lab/foretold.py tests/data/lab/shop`` prints the table of docs/validation.md. FOLDER is what `forecast.py` wrote; nothing is said to the
model but what `netsim import` makes of it.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from statistics import fmean
from typing import Any

from netsim.analysis.loading import loads
from netsim.analysis.run import run
from netsim.analysis.verify import get_client_network_time_s
from netsim.importers.live.importer import import_swarm
from netsim.importers.live.recording import read_recording
from netsim.scenario.overrides import Overrides
from netsim.scenario.schema.root import Scenario

#: How far a forecast may be off (share).
WITHIN = {"use": 0.10, "p50": 0.15, "p99": 0.30, "breaks": 0.15, "failed": 0.25}

DIES = ("5.5s", "6.5s")


@dataclass(frozen=True, slots=True)
class Row:
    """One forecast. ``kind``: a key of WITHIN; ``happened``: the mean of all times that it was tried, ``times`` in all."""

    kind: str
    what: str
    foretold: float
    happened: float
    times: tuple[float, ...]

    @property
    def error(self) -> float:
        return self.foretold / self.happened - 1


def scenario(folder: Path, load: float = 1.0, **words: str) -> Scenario:
    """The model as it was imported, with a load so many times as large, and other words at its top."""
    known = read_recording(folder)
    text = import_swarm(known.swarm, traffic=known.traffic).text("")[0]
    return loads(text, overrides=Overrides({"duration": "40s", "runs": "8", **words}, {}, load))


def result(found: Scenario, advice: str = "none") -> dict[str, Any]:
    return run(found, advice=advice).to_dict()


def under_load(folder: Path, real: list[dict[str, Any]]) -> Iterator[Row]:
    """Use of processors and times of answers at one load."""
    first = real[0]
    found = scenario(folder, first["factor"])
    said = result(found)
    asked = f"{first['factor']:g} times the load"
    cores = sum(node["cpu"]["value"] for node in said["nodes"].values())  # of one core each
    rate = said["workloads"]["users"]["throughput_per_s"]["value"]
    each = tuple(sum(one["cores"].values()) / one["answered_per_s"] * rate for one in real)
    yield Row("use", f"cores used at {asked}", cores, fmean(each), each)
    for name in ("p50", "p99"):
        times = tuple(one["latency_s"][name] for one in real)
        yield Row(
            name,
            f"{name} at {asked}, s",
            said["workloads"]["users"]["latency_s"][name]["value"]
            - get_client_network_time_s(found, "users"),  # the lab has none
            fmean(times),
            times,
        )


def rows(folder: Path) -> Iterator[Row]:
    """All forecasts of a folder."""
    happened = json.loads((folder / "happened.json").read_text())
    for factor in dict.fromkeys(one["factor"] for one in happened["loads"]):
        yield from under_load(folder, [one for one in happened["loads"] if one["factor"] == factor])
    most = happened["overload"]["most_answered_per_s"]
    found = scenario(folder)
    capacity = result(found, "quick")["summary"]["capacity"]["factor"]["value"]
    asked = found.load["users"].rate.points[0][1]  # type: ignore[union-attr]
    yield Row("breaks", "load at which it breaks, 1/s", capacity * asked, most, (most,))
    deaths = happened["deaths"]
    failed, times = [], tuple(float(one["failed"]) for one in deaths)
    for at in (
        DIES
    ):  # the clients' checks come every two seconds, in the model always at the same moments
        dead = scenario(
            folder, deaths[0]["rate_per_s"] / asked, faults=f"[{{at: {at}, crash: worker-1}}]"
        )
        failed.append(result(dead)["workloads"]["users"]["failed"] / dead.replications)
    yield Row("failed", "requests failed as a node died", fmean(failed), fmean(times), times)


def tell(folder: Path) -> None:
    """Print the table."""
    print("| | foretold | happened | off | wanted |\n|---|---:|---:|---:|---:|")
    for row in rows(folder):
        times = f" ({', '.join(f'{one:.3g}' for one in row.times)})" if len(row.times) > 1 else ""
        happened = f"{row.happened:.3g}{times}"
        print(
            f"| {row.what} | {row.foretold:.3g} | {happened} | {row.error:+.0%} | {WITHIN[row.kind]:.0%} |",
            flush=True,
        )


if __name__ == "__main__":
    tell(Path(sys.argv[1]))
