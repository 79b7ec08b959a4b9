"""Runs every check with new seeds for a given time, and saves each miss as a file.

Exits with 1 if a figure misses its limit, or if the planted failure is not reported.
"""

from __future__ import annotations

import argparse
import json
import math
import random
import sys
from collections.abc import Sequence
from concurrent.futures.process import BrokenProcessPool
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path

import netsim
from netsim.core.process_pool import ProcessPool
from tools.consistency.canary import CANARY
from tools.consistency.checking import SeedReport
from tools.consistency.misses import Miss, is_cheap_to_shrink, keep_sample, shrink_miss
from tools.consistency.registry import CHECKS, DEFAULT_CPU_LIMIT_S, Observation
from tools.consistency.schedule import Schedule, call_with_limit, run_checks
from tools.consistency.summary import format_summary, record_scores, summarize
from tools.docs_scores import SCORES_FILE, write_scores
from tools.tables import ROOT

DEFAULT_MINUTES = 10
#: Tests and debugging use lower seeds.
NEW_SEEDS = range(10**7, 10**9)
REPORTS_FILE = "reports.jsonl"
OPEN_MISSES = "tests/data/misses/open"


def _parse_arguments(argv: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser("python -m tools.consistency", description=__doc__)
    add = parser.add_argument
    add("--minutes", type=float, help=f"start no seed after this time (default: {DEFAULT_MINUTES})")
    add("--count", type=int, help="the most seeds for each check; lifts the default time")
    add("--checks", nargs="+", choices=sorted(CHECKS), metavar="NAME", help="default: all")
    add("--first-seed", type=int, help="default: a random one")
    add("--processes", type=int, default=1, help="default: 1")
    add("--time-limit", type=float, help="CPU seconds for each seed (default: the check's own)")
    add("--out", type=Path, default=Path("out/consistency"), help="default: %(default)s")
    add("--write-docs", action="store_true", help="record the figures, and a sample of the misses")
    instead = parser.add_mutually_exclusive_group().add_argument
    instead("--summarize", type=Path, metavar="DIR", help="read the --out of an earlier batch")
    instead("--replay", nargs="+", type=Path, metavar="FILE", help="check miss files again")
    return parser.parse_args(argv)


def _describe_version() -> str:
    return f"{datetime.now(UTC):%Y-%m-%d}, netsim {netsim.__version__}"


def _plan_schedule(options: argparse.Namespace) -> Schedule:
    minutes = options.minutes or (math.inf if options.count else DEFAULT_MINUTES)
    first_seed = random.choice(NEW_SEEDS) if options.first_seed is None else options.first_seed
    checks = list(dict.fromkeys([CANARY, *(options.checks or CHECKS)]))
    return Schedule(checks, first_seed, options.count or math.inf, 60 * minutes)


def _shrink_in_worker(miss: Miss) -> Miss:
    with ProcessPool(1) as worker, suppress(BrokenProcessPool):
        return worker.submit(call_with_limit, DEFAULT_CPU_LIMIT_S, shrink_miss, miss).result()
    return miss


def _run_and_save(options: argparse.Namespace) -> None:
    """Write each report and each miss at once, so that an unfinished batch has results."""
    options.out.mkdir(parents=True, exist_ok=True)
    shrunk = set()
    with (options.out / REPORTS_FILE).open("w", encoding="utf-8") as log:
        print(json.dumps(_describe_version()), file=log, flush=True)
        for report in run_checks(_plan_schedule(options), options.processes, options.time_limit):
            print(json.dumps(report._replace(inputs=None)._asdict()), file=log, flush=True)
            if not report.misses:
                continue
            miss = Miss.of_report(report)
            # Only the first of a kind, or a check that often misses would take all the time.
            kind = miss.check, *miss.why
            if kind not in shrunk and is_cheap_to_shrink(report):
                shrunk.add(kind)
                miss = _shrink_in_worker(miss)
            _print_miss(miss.write(options.out / "misses"), miss)


def _print_miss(file: Path, miss: Miss) -> None:
    for figure, why in miss.why.items():
        print(f"{file}: NOT {figure} (size {miss.size[figure]}): {why}", flush=True)


def _read_reports(folder: Path) -> list[SeedReport]:
    version, *lines = (folder / REPORTS_FILE).read_text(encoding="utf-8").splitlines()
    print(json.loads(version))
    reports = []
    for keys in map(json.loads, lines):
        keys["observations"] = [Observation(*each) for each in keys["observations"]]
        reports.append(SeedReport(**keys))
    return reports


def _replay(options: argparse.Namespace) -> int:
    try:
        misses = [
            (file, Miss.read(file, name))
            for file in options.replay
            for name in options.checks or [None]
        ]
    except (OSError, ValueError) as error:
        print(error, file=sys.stderr)
        return 2
    reports = []
    for file, miss in misses:
        folder = options.out / "replays" / file.stem
        folder.mkdir(parents=True, exist_ok=True)
        reports.append(miss.replay(folder))
        _print_miss(file, Miss.of_report(reports[-1]))
    print(*format_summary(reports), sep="\n")
    return 1 if any(each.misses for each in reports) else 0


def main(argv: Sequence[str] | None = None) -> int:
    """Run or summarize a batch of checks, or replay misses, and return the exit code."""
    options = _parse_arguments(argv)
    if options.replay:
        return _replay(options)
    if not options.summarize:
        _run_and_save(options)
    folder = options.summarize or options.out
    reports = _read_reports(folder)
    print(*format_summary(reports), sep="\n")
    planted = [folder / "misses" / Miss.of_report(x).name for x in reports if x.check == CANARY]
    if not any(file.exists() for file in planted):
        print("The planted failure was not reported, so other misses may be lost too.")
        return 1
    if options.write_docs:
        record_scores(reports, SCORES_FILE)
        write_scores()
        for file in keep_sample(reports, folder / "misses", ROOT / OPEN_MISSES):
            print(f"Kept {file.relative_to(ROOT)}")
    return 0 if all(each.is_met for each in summarize(reports)) else 1


if __name__ == "__main__":
    sys.exit(main())
