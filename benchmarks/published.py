"""Published measurements beside what the model says of the same set-ups.

    python benchmarks/published.py              the table of docs/validation.md; a minute or two
    python benchmarks/published.py GRAFT        of the sources with this in their name

`tests/data/published.yaml` has the ratios and their scenarios. Each scenario runs once, with the profiles that the package ships.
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

DATA = Path(__file__).parents[1] / "tests" / "data" / "published.yaml"
#: How far a prediction may be off, as a ratio.
NEAR = 1.15


@dataclass(frozen=True)
class Row:
    """A published number and the model's: a ratio of two scenarios, or a value itself."""

    source: str
    what: str
    published: float
    model: float
    fitted: bool

    @property
    def off(self) -> float:
        """The model's over the published."""
        return self.model / self.published

    @property
    def near(self) -> bool:
        """Whether it is within 15 %."""
        return 1 / NEAR <= self.off <= NEAR

    @property
    def reversed(self) -> bool:
        """Whether the model says that the other one of the two is larger, and both by more than 2 %."""
        return (
            self.published < 1e6
            and min(self.published, self.model) < 0.98
            and max(self.published, self.model) > 1.02
        )


def run(named: tuple[str, dict[str, Any]]) -> dict[str, float]:
    """What a scenario's workloads have together, and the mean time of the first."""
    name, words = named
    result = netsim.run(
        loads(yaml.safe_dump({"netsim": 1, "name": name, **words}, sort_keys=False))
    ).to_dict()
    loads_ = list(result["workloads"].values())
    found = {
        key: sum(load[key]["value"] or 0 for load in loads_)
        for key in ("goodput_bps", "throughput_per_s")
    }
    return found | {"mean": loads_[0]["latency_s"]["mean"]["value"] or 0}


def rows(of: str = "") -> list[Row]:
    """The ratios whose source has ``of`` in its name."""
    data = yaml.safe_load(DATA.read_text(encoding="utf-8"))
    ratios = [
        (source, each) for source, found in data["ratios"].items() if of in source for each in found
    ]
    names = sorted({name for _, each in ratios for name in (each["of"], each["to"]) if name})
    with ProcessPoolExecutor() as pool:
        seen = dict(
            zip(
                names,
                pool.map(run, [(name, data["scenarios"][name]) for name in names]),
                strict=True,
            )
        )
    return [
        Row(
            source,
            each["what"],
            each["published"],
            seen[each["of"]][each["metric"]]
            / (seen[each["to"]][each["metric"]] if each["to"] else 1),
            each.get("fitted", False),
        )
        for source, each in ratios
    ]


def main() -> None:
    found = rows(*sys.argv[1:2])
    print("| source | quantity | published | model | off |\n|---|---|---:|---:|---:|")
    source = None
    for row in found:
        first = "" if row.source == source else row.source + (" (fitted)" if row.fitted else "")
        off = f"{row.off:.2f}" if row.near else f"**{row.off:.2f}**"
        print(f"| {first} | {row.what} | {row.published:.3g} | {row.model:.3g} | {off} |")
        source = row.source
    near, reversed_ = sum(row.near for row in found), sum(row.reversed for row in found)
    print(f"\n{near} of {len(found)} within 15 %, {reversed_} in another order.")


if __name__ == "__main__":
    main()
