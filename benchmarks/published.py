"""Compares netsim's predictions with published network measurements.

Usage: `python -m benchmarks.published [SOURCE]`

`tests/data/published.yaml` has the published figures and a scenario for each setup. SOURCE selects
the sources whose name contains it, such as GRAFT. All sources take a minute or two.
"""

from __future__ import annotations

import sys
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

import netsim
from netsim.analysis.loading import loads

PUBLISHED_DATA_PATH = Path(__file__).parents[1] / "tests" / "data" / "published.yaml"
TOLERANCE_FACTOR = 1.15


@dataclass(frozen=True)
class PublishedComparison:
    """A published figure and its prediction: a ratio between two setups, or a bit rate."""

    source: str
    quantity: str
    published: float
    predicted: float
    is_fitted: bool

    @property
    def error_factor(self) -> float:
        """The prediction divided by the published figure."""
        return self.predicted / self.published

    @property
    def is_within_tolerance(self) -> bool:
        """True if the figures differ by at most `TOLERANCE_FACTOR`."""
        return 1 / TOLERANCE_FACTOR <= self.error_factor <= TOLERANCE_FACTOR

    @property
    def is_order_reversed(self) -> bool:
        """True if the two ratios lie on opposite sides of 1, each by more than 2%."""
        is_ratio = self.published < 1e6
        low, high = sorted((self.published, self.predicted))
        return is_ratio and low < 0.98 and high > 1.02


def simulate_setup(name: str, settings: dict[str, Any]) -> dict[str, float]:
    """Return the total goodput and throughput, and the mean latency of the first workload."""
    scenario = loads(yaml.safe_dump({"netsim": 1, "name": name, **settings}, sort_keys=False))
    workloads = list(netsim.run(scenario, advice="none").to_dict()["workloads"].values())
    totals = {
        metric: sum(workload[metric]["value"] or 0 for workload in workloads)
        for metric in ("goodput_bps", "throughput_per_s")
    }
    return totals | {"mean": workloads[0]["latency_s"]["mean"]["value"] or 0}


def compare_with_published(source_filter: str = "") -> list[PublishedComparison]:
    """Simulate the setups of all sources whose name contains `source_filter`."""
    data = yaml.safe_load(PUBLISHED_DATA_PATH.read_text(encoding="utf-8"))
    ratios = [
        (source, ratio)
        for source, entries in data["ratios"].items()
        if source_filter in source
        for ratio in entries
    ]
    names = sorted({name for _, ratio in ratios for name in (ratio["of"], ratio["to"]) if name})
    with ProcessPoolExecutor() as pool:
        results = pool.map(simulate_setup, names, [data["scenarios"][name] for name in names])
        metrics = dict(zip(names, results, strict=True))
    return [
        PublishedComparison(
            source,
            ratio["what"],
            ratio["published"],
            metrics[ratio["of"]][ratio["metric"]]
            / (metrics[ratio["to"]][ratio["metric"]] if ratio["to"] else 1),
            ratio.get("fitted", False),
        )
        for source, ratio in ratios
    ]


def main() -> None:
    """Print the comparison as a Markdown table, with the misses in bold."""
    rows = compare_with_published(*sys.argv[1:2])
    print("| Source | Quantity | netsim | Published | Ratio |\n|---|---|---:|---:|---:|")
    for row in rows:
        source = row.source + (" (fitted)" if row.is_fitted else "")
        ratio = ("{:.2f}" if row.is_within_tolerance else "**{:.2f}**").format(row.error_factor)
        print(
            f"| {source} | {row.quantity} | {row.predicted:.3g} | {row.published:.3g} | {ratio} |"
        )
    print(f"\nWithin 15%: {sum(row.is_within_tolerance for row in rows)} of {len(rows)}.")
    print(f"Reversed order: {sum(row.is_order_reversed for row in rows)}.")


if __name__ == "__main__":
    main()
