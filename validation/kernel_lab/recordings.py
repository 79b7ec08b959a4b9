"""Reads the lab's recordings, and predicts them with netsim."""

from __future__ import annotations

import json
import statistics
from dataclasses import asdict, dataclass, field
from functools import cache
from pathlib import Path
from typing import Any

import netsim
from netsim.network.build import build_model

FOLDER = Path(__file__).parents[2] / "tests" / "data" / "kernel_lab"


@dataclass
class Row:
    """One figure of one scenario.

    Attributes:
        case: The name of a file in `cases`.
        metric: A workload or node and its metric, such as `x.p99`. Times are in seconds.
        tolerance: The relative error that still counts as agreement.
        trials: The values measured on Linux.
        predicted: The prediction that was committed before the first trial, if there was one.
    """

    case: str
    metric: str
    tolerance: float
    trials: list[float] = field(default_factory=list)
    predicted: float | None = None

    @property
    def path(self) -> Path:
        """The scenario file."""
        return FOLDER / "cases" / f"{self.case}.yaml"

    @property
    def measured(self) -> float:
        """The median of the trials."""
        return statistics.median(self.trials)

    def agrees_with(self, value: float) -> bool:
        """Return whether a value is within the tolerance of the median, or between two trials."""
        factor = max(value / self.measured, self.measured / value)
        return factor <= 1 + self.tolerance or min(self.trials) <= value <= max(self.trials)


def read_rows(series: str) -> list[Row]:
    """Read a series of rows, such as "development" or "held-out"."""
    lines = (FOLDER / f"{series}.jsonl").read_text().splitlines()
    return [Row(**json.loads(line)) for line in lines]


def write_rows(series: str, rows: list[Row]) -> None:
    """Replace the file of a series."""
    (FOLDER / f"{series}.jsonl").write_text("".join(json.dumps(asdict(row)) + "\n" for row in rows))


@cache
def _simulate(path: Path) -> dict[str, Any]:
    return netsim.run(path, effort="verdict", execution=netsim.Execution(jobs=1)).to_dict()


def predict(row: Row) -> float:
    """Return netsim's value for a row."""
    result = _simulate(row.path)
    (owner, metric) = row.metric.split(".")
    if metric == "tx_bytes_per_request":
        rate_per_s = sum(x["throughput_per_s"]["value"] for x in result["workloads"].values())
        nic_bps = build_model(netsim.load(row.path)).nodes[owner].nic.rate
        return float(result["nodes"][owner]["nic_tx"]["value"] * nic_bps / 8 / rate_per_s)
    workload = result["workloads"][owner]
    return float((workload.get(metric) or workload["latency_s"][metric])["value"])
