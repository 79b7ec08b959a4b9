"""Compares netsim's predictions with published network measurements.

Usage: `python -m validation.published [SOURCE] [--held-out]`

`tests/data/published.yaml` has the published figures and a scenario for each setup. SOURCE selects
the sources whose name contains it, such as GRAFT. All sources take a minute or two.
`--held-out` takes the reports of `published-held-out.yaml` instead.

Without SOURCE, the script also derives the factors of `data/cost_spread.yaml`, and validates the
resulting ranges by leaving out one publication at a time.
"""

from __future__ import annotations

import argparse
import math
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import yaml

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.results.metrics.cost_range import (
    add_latency_and_throughput_ranges,
    load_network_stack_uncertainty,
)

PUBLISHED_DATA_PATH = Path(__file__).parents[1] / "tests" / "data" / "published.yaml"
HELD_OUT_DATA_PATH = PUBLISHED_DATA_PATH.with_stem("published-held-out")
TOLERANCE_FACTOR = 1.15
#: The factors on the stage costs for which each setup's range is computed.
COST_FACTORS = np.linspace(1, 3, 101)
#: Each end of the range covers this fraction of the figures that lie on its side.
COVERED_FRACTION = 0.9
#: How much stage costs differ between machines (validation/hosts). The
#: published ratios cancel the machine's speed, so they do not contain this spread.
MACHINE_SPREAD = 1.5


class Prediction(NamedTuple):
    """A simulated value, and its multiples with faster and slower stages for each cost factor."""

    value: float
    if_faster: list[float]
    if_slower: list[float]


@dataclass(frozen=True)
class PublishedComparison:
    """A published figure and its prediction: a ratio between two setups, or a bit rate."""

    source: str
    quantity: str
    published: float
    predicted: float
    is_fitted: bool
    numerator: Prediction

    @property
    def publication(self) -> str:
        """The source without the experiment. All experiments of one study share a machine."""
        return self.source.partition(",")[0].partition(" (")[0]

    def get_range(self, faster: float, slower: float) -> tuple[float, float]:
        """Return the range of the prediction. The denominator of a ratio stays at its value."""
        ends = (
            self.predicted * float(np.interp(faster, COST_FACTORS, self.numerator.if_faster)),
            self.predicted * float(np.interp(slower, COST_FACTORS, self.numerator.if_slower)),
        )
        return min(ends), max(ends)

    def is_in_range(self, faster: float, slower: float) -> bool:
        """Return whether the range for these factors contains the published figure."""
        low, high = self.get_range(faster, slower)
        return low <= self.published <= high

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


def simulate_setup(name: str, settings: dict[str, Any]) -> dict[str, Prediction]:
    """Return the goodput, throughput and mean latency of a setup's only workload.

    The range of the mean latency is in proportion to that of the median.
    """
    scenario = loads(
        yaml.safe_dump({"netsim": 1, "name": name, "start": "cold", **settings}, sort_keys=False)
    )
    result = netsim.run(scenario, effort="verdict")
    model = build_model(scenario)
    (workload,) = result.workload_metrics.values()
    faster = []
    slower = []
    for factor in COST_FACTORS:
        spread = load_network_stack_uncertainty()._replace(faster=factor, slower=factor)
        (ranged,) = add_latency_and_throughput_ranges(
            model, result.workload_metrics, result.resource_metrics, spread
        ).values()
        goodput = ranged.goodput_range_bps
        latency = ranged.latency_range_s.get("p50")
        assert goodput is not None
        goodput_bps = workload.goodput_bps.value or 1
        p50_s = workload.latency_s["p50"].value or 1
        faster.append((goodput.high / goodput_bps, latency.low / p50_s if latency else 1))
        slower.append((goodput.low / goodput_bps, latency.high / p50_s if latency else 1))
    return {
        metric: Prediction(each.value or 0, [r[end] for r in faster], [r[end] for r in slower])
        for metric, each, end in (
            ("goodput_bps", workload.goodput_bps, 0),
            ("throughput_per_s", workload.throughput_per_s, 0),
            ("mean", workload.latency_s["mean"], 1),
        )
    }


def compare_with_published(
    source_filter: str = "", path: Path = PUBLISHED_DATA_PATH
) -> list[PublishedComparison]:
    """Simulate the setups of all sources whose name contains `source_filter`."""
    data = yaml.safe_load(path.read_text(encoding="utf-8"))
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
            metrics[ratio["of"]][ratio["metric"]].value
            / (metrics[ratio["to"]][ratio["metric"]].value if ratio["to"] else 1),
            ratio.get("fitted", False),
            metrics[ratio["of"]][ratio["metric"]],
        )
        for source, ratio in ratios
    ]


def derive_cost_factors(rows: Sequence[PublishedComparison]) -> tuple[float, float]:
    """Return the factors `faster` and `slower` that published figures imply.

    A figure implies the smallest factor with which its range contains it. Figures that no factor
    reaches have other causes and are left out. The spread between machines is added to the slow
    side as an independent error, because errors on new setups were mostly optimistic.
    """
    faster = [next((f for f in COST_FACTORS if row.is_in_range(f, 1)), None) for row in rows]
    slower = [next((f for f in COST_FACTORS if row.is_in_range(1, f)), None) for row in rows]
    fast, slow = (
        float(np.quantile([f for f in side if f is not None], COVERED_FRACTION))
        for side in (faster, slower)
    )
    return fast, math.exp(math.hypot(math.log(slow), math.log(MACHINE_SPREAD)))


def cross_validate_ranges(
    rows: Sequence[PublishedComparison], unit: str = "publication"
) -> list[tuple[bool, float]]:
    """Return for each figure whether its range contains it, and the range's high over its low.

    The factors for a figure are derived without its `unit`: its "publication", or only its
    "source", which is one experiment of a publication.
    """
    outcomes = []
    for row in rows:
        factors = derive_cost_factors([r for r in rows if getattr(r, unit) != getattr(row, unit)])
        low, high = row.get_range(*factors)
        outcomes.append((row.is_in_range(*factors), high / low))
    return outcomes


def print_range_validation(rows: Sequence[PublishedComparison]) -> None:
    """Print the derived factors and the result of the cross-validation."""
    print("\nFactors: faster {:.2f}, slower {:.2f}.".format(*derive_cost_factors(rows)))
    outcomes = np.array(cross_validate_ranges(rows))
    groups = {"All": [True] * len(rows), "Not fitted": [not row.is_fitted for row in rows]} | {
        name: [row.publication == name for row in rows]
        for name in dict.fromkeys(row.publication for row in rows)
    }
    print("\n| Left out | In range | Median width |\n|---|---:|---:|")
    for name, mask in groups.items():
        hits, widths = outcomes[mask].T
        print(f"| {name} | {hits.sum():.0f} of {len(hits)} | {np.median(widths):.2f} |")
    hits, widths = np.transpose(cross_validate_ranges(rows, "source"))
    print(
        f"\nLeaving out one experiment: {hits.sum():.0f} in range, width {np.median(widths):.2f}."
    )


def main() -> None:
    """Print the comparison as a Markdown table, with the misses in bold."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("source", nargs="?", default="")
    parser.add_argument("--held-out", action="store_true")
    arguments = parser.parse_args()
    path = HELD_OUT_DATA_PATH if arguments.held_out else PUBLISHED_DATA_PATH
    rows = compare_with_published(arguments.source, path)
    print("| Source | Quantity | netsim | Published | Ratio |\n|---|---|---:|---:|---:|")
    for row in rows:
        source = row.source + (" (fitted)" if row.is_fitted else "")
        ratio = ("{:.2f}" if row.is_within_tolerance else "**{:.2f}**").format(row.error_factor)
        print(
            f"| {source} | {row.quantity} | {row.predicted:.3g} | {row.published:.3g} | {ratio} |"
        )
    print(f"\nWithin 15%: {sum(row.is_within_tolerance for row in rows)} of {len(rows)}.")
    print(f"Reversed order: {sum(row.is_order_reversed for row in rows)}.")
    if not arguments.source and not arguments.held_out:
        print_range_validation(rows)


if __name__ == "__main__":
    main()
