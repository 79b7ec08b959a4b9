"""Runs a consistency campaign, and exits with 1 if a figure misses its target.

Standard output gets one JSON line for each seed, and standard error the summary.
"""

from __future__ import annotations

import argparse
import json
import math
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path

from tools.consistency.campaign import FigureSummary, SeedReport, run_campaign, summarize
from tools.consistency.claims import CLAIMS

DEFAULT_CLAIMS = ("verdict", "max-load", "sweep", "plan", "added-threshold", "robustness")


def _parse_arguments(argv: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser("python -m tools.consistency", description=__doc__)
    add = parser.add_argument
    add("--claims", nargs="+", choices=CLAIMS, default=DEFAULT_CLAIMS, help="default: %(default)s")
    add("--first-seed", type=int, default=0, help="default: 0")
    add("--count", type=int, default=20, help="number of seeds (default: 20)")
    add("--processes", type=int, default=1, help="default: 1")
    add("--time-limit", type=float, default=300, help="CPU seconds for each seed (default: 300)")
    add("--summarize", nargs="+", type=Path, metavar="FILE", help="only summarize earlier output")
    return parser.parse_args(argv)


def _format_summary(summaries: Sequence[FigureSummary]) -> Iterator[str]:
    for figure, observations in summaries:
        for seed, each in observations:
            if each.value is False:
                yield f"seed {seed}: NOT {figure.name}: {each.detail}"
    for summary in summaries:
        figure = summary.figure
        count = len(summary.observations)
        target = (
            f"<= {figure.at_most:.0%}" if figure.at_most < math.inf else f">= {figure.at_least:.0%}"
        )
        status = "ok" if summary.is_met else "MISS"
        yield f"{status:4} {summary.value:6.1%} of {count:<5} target {target:7}  {figure.name}"


def main(argv: Sequence[str] | None = None) -> int:
    """Run or summarize a campaign, and return the exit code."""
    options = _parse_arguments(argv)
    lines = (line for file in options.summarize or () for line in file.read_text().splitlines())
    reports = [SeedReport(**json.loads(line)) for line in lines]
    if not options.summarize:
        seeds = range(options.first_seed, options.first_seed + options.count)
        for report in run_campaign(seeds, options.claims, options.processes, options.time_limit):
            print(json.dumps(report._asdict()), flush=True)
            reports.append(report)
    summaries = summarize(reports)
    cpu_s = sum(sum(each.cpu_s.values()) for each in reports)
    total = f"{len(reports)} seeds, {cpu_s:.0f} s of CPU time"
    print(*_format_summary(summaries), total, sep="\n", file=sys.stderr)
    return 0 if summaries and all(each.is_met for each in summaries) else 1


if __name__ == "__main__":
    sys.exit(main())
