"""Compares the commands that users wait for with an earlier version, on the same machine.

Usage: `python -m benchmarks.speedup REFERENCE [--only NAME] [--repeats 3]`

REFERENCE is a checkout of commit 497d681a, as created by `git worktree add ../reference 497d681a`.
Both versions run in turn on two cores, with this Python and a warm code cache. The output is the
table in docs/benchmarks.md. Wall times need an otherwise idle machine. Linux only.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

REPOSITORY_ROOT = Path(__file__).parents[1]
SCENARIOS = Path(__file__).parent / "scenarios"
#: One run of each of these durations is timed. The difference leaves only the event loop.
LOOP_DURATIONS = ("1s", "9s")
EXIT_CODES_WITH_RESULT = (0, 98, 99)


class Usage(NamedTuple):
    """What one command used, when it printed the maximum load, and its JSON result."""

    cpu_s: float
    wall_s: float
    capacity_shown_s: float
    peak_mib: float
    result: dict[str, Any]

    @property
    def summary(self) -> Any:
        """The summary of the result, whose key was `answer` in the reference version."""
        return self.result.get("summary") or self.result["answer"]


@dataclass(frozen=True)
class Checkout:
    """A version of netsim, and how often to repeat its short commands."""

    root: Path
    repeats: int

    def measure(self, command: str, file: str, *options: str) -> Usage:
        """Run a command once in a new process."""
        environment = {
            key: value
            for key, value in os.environ.items()
            if key not in ("NETSIM_JOBS", "NETSIM_ADVICE")
        }
        environment |= {"PYTHONPATH": str(self.root / "sim"), "PYTHONDONTWRITEBYTECODE": ""}
        with tempfile.TemporaryDirectory() as out:
            arguments = [command, str(SCENARIOS / file), *options, "--out", out]
            start_s, shown_s = time.perf_counter(), None
            with subprocess.Popen(
                [sys.executable, "-m", "netsim", *arguments],
                cwd=out,
                env=environment,
                stdout=subprocess.PIPE,
                stderr=subprocess.DEVNULL,
                text=True,
            ) as process:
                for line in process.stdout or ():
                    if shown_s is None and line.startswith("CAPACITY"):
                        shown_s = time.perf_counter() - start_s
                _, status, usage = os.wait4(process.pid, 0)
            wall_s = time.perf_counter() - start_s
            if (code := os.waitstatus_to_exitcode(status)) not in EXIT_CODES_WITH_RESULT:
                sys.exit(f"netsim {' '.join(arguments)} in {self.root} exited with code {code}")
            name = "plan.json" if command == "plan" else "result.json"
            result = json.loads(Path(out, name).read_text(encoding="utf-8"))
        cpu_s = usage.ru_utime + usage.ru_stime
        return Usage(cpu_s, wall_s, shown_s or wall_s, usage.ru_maxrss / 1024, result)

    def measure_median(self, command: str, file: str, *options: str) -> Usage:
        """Repeat a short command, and return the repetition with the median wall time."""
        usages = [self.measure(command, file, *options) for _ in range(self.repeats)]
        return sorted(usages, key=lambda usage: usage.wall_s)[len(usages) // 2]

    def measure_loop_us_per_request(self) -> float:
        """Return the CPU time that one more completed request of the busy swarm takes."""
        options = ("--advice", "none", "--replications", "1", "--set")
        short, long = (
            self.measure("run", "busy-swarm.yaml", *options, f"duration={duration}")
            for duration in LOOP_DURATIONS
        )
        few, many = (
            sum(workload["completed"] for workload in usage.result["workloads"].values())
            for usage in (short, long)
        )
        return float((long.cpu_s - short.cpu_s) / (many - few) * 1e6)

    def warm_up(self) -> None:
        """Fill the code cache and the bytecode cache."""
        self.measure("run", "small-shop.yaml")
        self.measure("run", "first-stack.yml")
        short = ("--set", "duration=200ms", "--set", "warmup=0s", "--replications", "1")
        self.measure("run", "busy-swarm.yaml", "--advice", "none", *short)


def format_row(label: str, unit: str, old: float, new: float, target: float) -> str:
    """Format a measurement of both versions, and whether their ratio meets the target."""
    verdict = "met" if new <= target * old else "missed"
    values = f"{old:.1f} {unit} | {new:.1f} {unit} | {new / old:.2f}"
    return f"| {label} | {values} | {target:g}, {verdict} |"


def format_answer(
    label: str, old: dict[str, float], new: dict[str, float], scale: float = 1
) -> str:
    """Format two estimates, and whether the new value lies in the old confidence interval."""
    cells = [
        "{:.4g} ({:.4g} to {:.4g})".format(*(scale * each[key] for key in ("value", "low", "high")))
        for each in (old, new)
    ]
    verdict = (
        "intervals overlap"
        if max(old["low"], new["low"]) <= min(old["high"], new["high"])
        else "differs"
    )
    if old["low"] <= new["value"] <= old["high"]:
        verdict = "inside the interval"
    return f"| {label} | {cells[0]} | {cells[1]} | {new['value'] / old['value']:.2f} | {verdict} |"


def compare_answers(file: str, old: Usage, new: Usage) -> Iterator[str]:
    """Yield the rows with the maximum load and the first workload's p99."""
    factors = [usage.summary["capacity"]["factor"] for usage in (old, new)]
    yield format_answer(f"`{file}`: max load factor", factors[0], factors[1])
    p99s = [
        next(iter(each.result["workloads"].values()))["latency_s"]["p99"] for each in (old, new)
    ]
    yield format_answer(f"`{file}`: p99 in ms", p99s[0], p99s[1], 1000)


def compare_busy_swarm(reference: Checkout, current: Checkout) -> Iterator[str]:
    """Yield the rows of the busy swarm. The reference has no failure matrix and uses one job."""
    file = "busy-swarm.yaml"
    old, new = reference.measure("run", file), current.measure("run", file)
    no_matrix = current.measure("run", file, "--no-failure-matrix")
    yield format_row(
        f"`run {file} --no-failure-matrix`: CPU time", "s", old.cpu_s, no_matrix.cpu_s, 0.2
    )
    yield format_row(f"`run {file}`: wall time", "s", old.wall_s, new.wall_s, 0.5)
    yield format_row(
        f"`run {file}`: capacity on screen", "s", old.wall_s, new.capacity_shown_s, 0.15
    )
    one_job = current.measure("run", file, "--jobs", "1")
    yield format_row(
        f"`run {file} --jobs 1`: peak memory", "MiB", old.peak_mib, one_job.peak_mib, 0.6
    )
    yield from compare_answers(file, old, new)


def compare_event_loop(reference: Checkout, current: Checkout) -> Iterator[str]:
    """Yield the row of the event loop.

    The versions share one core at the same time. On a shared host, the speed of a core changes by
    more between two consecutive runs than the versions differ.
    """
    core = {min(os.sched_getaffinity(0))}
    with ThreadPoolExecutor(2, initializer=os.sched_setaffinity, initargs=(0, core)) as pool:
        old, new = pool.map(Checkout.measure_loop_us_per_request, (reference, current))
    yield format_row("Event loop of `busy-swarm.yaml`: CPU time per request", "us", old, new, 0.65)


def compare_small_swarms(reference: Checkout, current: Checkout) -> Iterator[str]:
    """Yield the rows of the two small scenarios."""
    for file in ("first-stack.yml", "small-shop.yaml"):
        old, new = reference.measure_median("run", file), current.measure_median("run", file)
        yield format_row(f"`run {file}`: wall time", "s", old.wall_s, new.wall_s, 1)
        yield format_row(
            f"`run {file}`: capacity on screen", "s", old.wall_s, new.capacity_shown_s, 0.75
        )
        yield from compare_answers(file, old, new)


def compare_plan(reference: Checkout, current: Checkout) -> Iterator[str]:
    """Yield the rows of the capacity plan."""
    command = ("plan", "small-shop.yaml", "--max-load", "users")
    old, new = reference.measure_median(*command), current.measure_median(*command)
    yield format_row(f"`{' '.join(command)}`: wall time", "s", old.wall_s, new.wall_s, 0.35)
    yield format_answer("`plan small-shop.yaml`: max load in req/s", old.summary, new.summary)


COMPARISONS = {
    "busy": compare_busy_swarm,
    "loop": compare_event_loop,
    "small": compare_small_swarms,
    "plan": compare_plan,
}


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("reference", type=Path)
    parser.add_argument("--only", choices=COMPARISONS, action="append")
    parser.add_argument("--repeats", type=int, default=3)
    args = parser.parse_args()
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:2])
    checkouts = [
        Checkout(root.resolve(), args.repeats) for root in (args.reference, REPOSITORY_ROOT)
    ]
    for checkout in checkouts:
        checkout.warm_up()
    print("| Measurement | 497d681a | Now | Ratio | Target |\n|---|---|---|---|---|")
    for name in args.only or COMPARISONS:
        for row in COMPARISONS[name](*checkouts):
            print(row, flush=True)


if __name__ == "__main__":
    main()
