"""Compares the commands that users wait for with an earlier version, on the same machine.

Usage: `python -m benchmarks.speedup REFERENCE [--only NAME] [--repeats 7]`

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
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from statistics import median
from typing import Any, NamedTuple

import yaml

REPOSITORY_ROOT = Path(__file__).parents[1]
SCENARIOS = Path(__file__).parent / "scenarios"
#: One run of each of these durations is timed. The difference leaves only the event loop.
LOOP_DURATIONS = ("1s", "9s")
MAX_BUSY_SWARM_REPEATS = 3
EXIT_CODES_WITH_RESULT = (0, 98, 99)
#: Two defaults have changed since the reference: a call used all its 64 connections in turn, and a
#: database request was assumed to take 1 ms of CPU time.
REFERENCE_POOL, REFERENCE_DATABASE_CPU = "{pool: 64, min_size: 64}", "db=1ms"
REFERENCE_SPELLINGS = {
    "--runs": "--replications",
    "thresholds:": "expect:",
    "rate: {": "arrivals: {",
    "request_size:": "request:",
    "response_size:": "response:",
}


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
    """A version of netsim."""

    root: Path

    def translate(self, text: str) -> str:
        """Return a scenario or an option in the spelling that this version reads."""
        for new, old in REFERENCE_SPELLINGS.items() if self.root != REPOSITORY_ROOT else ():
            text = text.replace(new, old)
        return text

    def measure(self, command: str, file: str, *options: str) -> Usage:
        """Run a command once in a new process."""
        environment = {
            key: value
            for key, value in os.environ.items()
            if key not in ("NETSIM_JOBS", "NETSIM_ADVICE")
        }
        environment |= {"PYTHONPATH": str(self.root / "sim"), "PYTHONDONTWRITEBYTECODE": ""}
        with tempfile.TemporaryDirectory() as out:
            path = Path(out, file)
            text = (SCENARIOS / file).read_text(encoding="utf-8")
            path.write_text(self.translate(text), encoding="utf-8")
            arguments = [command, str(path), *map(self.translate, options), "--out", out]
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

    def measure_loop_us_per_request(self) -> float:
        """Return the CPU time that one more completed request of the busy swarm takes."""
        options = ("--advice", "none", "--runs", "1", "--set")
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
        short = ("--set", "duration=200ms", "--set", "warmup=0s", "--runs", "1")
        self.measure("run", "busy-swarm.yaml", "--advice", "none", *short)


def list_options_for_reference_defaults(file: str) -> list[str]:
    """Return the options that make the current version simulate the same swarm as the reference."""
    document = yaml.safe_load((SCENARIOS / file).read_text(encoding="utf-8"))
    if "netsim" not in document:  # A stack file.
        return ["--cpu", REFERENCE_DATABASE_CPU]
    return [
        f"--set=services.{name}.calls[{index}].connection={REFERENCE_POOL}"
        for name, service in document["services"].items()
        for index in range(len(service.get("calls", ())))
    ]


def format_row(label: str, unit: str, pairs: Sequence[tuple[float, float]], target: float) -> str:
    """Format pairs of an old and a new measurement, and whether their median ratio is on target.

    The speed of a shared host drifts, so only measurements that were taken in turn are divided.
    """
    ratios = [new / old for old, new in pairs]
    values = " | ".join(f"{median(each):.1f} {unit}" for each in zip(*pairs, strict=True))
    spread = f" ({min(ratios):.2f} to {max(ratios):.2f})" if ratios[1:] else ""
    verdict = "met" if median(ratios) <= target else "missed"
    return f"| {label} | {values} | {median(ratios):.2f}{spread} | {target:g}, {verdict} |"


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


def compare_answers(file: str, old: Usage, new: Usage, current: Checkout) -> Iterator[str]:
    """Yield the rows with the maximum load and the first workload's p99.

    Each is compared twice: as the command gave it, and with the defaults of the reference.
    """
    options = list_options_for_reference_defaults(file)
    same = current.measure("run", file, "--no-failure-matrix", *options)
    for usage, note in ((same, "old defaults"), (new, "new defaults")):
        factors = [each.summary["capacity"]["factor"] for each in (old, usage)]
        yield format_answer(f"`{file}`, {note}: max load factor", factors[0], factors[1])
        workloads = [next(iter(each.result["workloads"].values())) for each in (old, usage)]
        p99s = [each["latency_s"]["p99"] for each in workloads]
        yield format_answer(f"`{file}`, {note}: p99 in ms", p99s[0], p99s[1], 1000)


def compare_busy_swarm(reference: Checkout, current: Checkout, repeats: int) -> Iterator[str]:
    """Yield the rows of the busy swarm. The reference has no failure matrix and uses one job."""
    file = "busy-swarm.yaml"
    turns = [
        (
            current.measure("run", file, "--no-failure-matrix"),
            reference.measure("run", file),
            current.measure("run", file),
        )
        for _ in range(min(repeats, MAX_BUSY_SWARM_REPEATS))
    ]
    cpu_s = [(old.cpu_s, no_matrix.cpu_s) for no_matrix, old, _ in turns]
    yield format_row(f"`run {file} --no-failure-matrix`: CPU time", "s", cpu_s, 0.2)
    yield from _format_wall_times(f"run {file}", [turn[1:] for turn in turns], 0.5, 0.15)
    _, old, new = turns[0]
    peaks_mib = old.peak_mib, current.measure("run", file, "--jobs", "1").peak_mib
    yield format_row(f"`run {file} --jobs 1`: peak memory", "MiB", [peaks_mib], 0.6)
    yield from compare_answers(file, old, new, current)


def _format_wall_times(
    command: str, turns: Sequence[tuple[Usage, Usage]], target: float, capacity_target: float
) -> Iterator[str]:
    total_s = [(old.wall_s, new.wall_s) for old, new in turns]
    yield format_row(f"`{command}`: wall time", "s", total_s, target)
    shown_s = [(old.wall_s, new.capacity_shown_s) for old, new in turns]
    yield format_row(f"`{command}`: capacity on screen", "s", shown_s, capacity_target)


def compare_event_loop(reference: Checkout, current: Checkout, repeats: int) -> Iterator[str]:
    """Yield the row of the event loop.

    The versions share one core at the same time. On a shared host, the speed of a core changes by
    more between two consecutive runs than the versions differ.
    """
    core = {min(os.sched_getaffinity(0))}
    with ThreadPoolExecutor(2, initializer=os.sched_setaffinity, initargs=(0, core)) as pool:
        turns = [
            list(pool.map(Checkout.measure_loop_us_per_request, (reference, current)))
            for _ in range(min(repeats, MAX_BUSY_SWARM_REPEATS))
        ]
    label = "Event loop of `busy-swarm.yaml`: CPU time per request"
    yield format_row(label, "us", [(old, new) for old, new in turns], 0.65)


def compare_small_swarms(reference: Checkout, current: Checkout, repeats: int) -> Iterator[str]:
    """Yield the rows of the two small scenarios."""
    for file in ("first-stack.yml", "small-shop.yaml"):
        turns = [
            (reference.measure("run", file), current.measure("run", file)) for _ in range(repeats)
        ]
        yield from _format_wall_times(f"run {file}", turns, 1, 0.75)
        yield from compare_answers(file, *turns[0], current)


def compare_plan(reference: Checkout, current: Checkout, repeats: int) -> Iterator[str]:
    """Yield the rows of the capacity plan."""
    file = "small-shop.yaml"
    command = ("plan", file, "--max-load", "users")
    turns = [(reference.measure(*command), current.measure(*command)) for _ in range(repeats)]
    total_s = [(old.wall_s, new.wall_s) for old, new in turns]
    yield format_row(f"`{' '.join(command)}`: wall time", "s", total_s, 0.35)
    (old, new), *_ = turns
    same = current.measure(*command, *list_options_for_reference_defaults(file))
    for usage, note in ((same, "old defaults"), (new, "new defaults")):
        label = f"`plan {file}`, {note}: max load in req/s"
        yield format_answer(label, old.summary, usage.summary)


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
    parser.add_argument("--repeats", type=int, default=7)
    args = parser.parse_args()
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:2])
    reference, current = Checkout(args.reference.resolve()), Checkout(REPOSITORY_ROOT)
    reference.warm_up()
    current.warm_up()
    print("| Measurement | 497d681a | Now | Ratio | Target |\n|---|---|---|---|---|")
    for name in args.only or COMPARISONS:
        for row in COMPARISONS[name](reference, current, args.repeats):
            print(row, flush=True)


if __name__ == "__main__":
    main()
