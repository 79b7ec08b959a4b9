"""Compares the commands that users wait for with an earlier version, on the same machine.

Usage: `python -m benchmarks.speedup REFERENCE [--only NAME] [--keep FILE]`

REFERENCE is a checkout of commit d142bdfb, as created by `git worktree add ../reference d142bdfb`.
Both versions run with default options, this Python and a warm code cache. The swarms get one job.
The reference needs most of an hour for them, so `--keep` stores its measurements for later calls.
The output is the table in docs/benchmarks.md. Wall times need an idle machine. Linux only.
"""

from __future__ import annotations

import argparse
import json
import os
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from statistics import median
from typing import NamedTuple

from benchmarks.realistic_swarms import generate_yaml

REPOSITORY_ROOT = Path(__file__).parents[1]
QUICKSTART = "scenarios/quickstart.yaml"
EXIT_CODES_WITH_RESULT = (0, 98, 99)
#: A command is stopped after this much CPU time, so its figures are lower bounds.
MAX_CPU_S = 1800
#: The first line with a figure: the estimate, or else the thresholds.
FIRST_ANSWER_PREFIXES = ("Estimate before", "THRESHOLDS")
CPU_TARGET_BY_SIZE = {"small": 0.33, "medium": 0.2, "large": 0.2}
QUICKSTART_REPEATS = 5


class Usage(NamedTuple):
    """What one command used, and how much of its CPU time came before its first answer."""

    cpu_s: float
    wall_s: float
    first_answer_cpu_s: float
    peak_mib: float


@dataclass(frozen=True)
class Checkout:
    """A version of netsim, and a JSON file in which to keep its slow measurements."""

    root: Path
    store: Path | None = None

    def measure(self, scenario_yaml: str, command: str, *options: str) -> Usage:
        """Run a command once in a new process."""
        environment = {k: v for k, v in os.environ.items() if not k.startswith("NETSIM_")}
        environment |= {"PYTHONPATH": str(self.root / "sim"), "PYTHONDONTWRITEBYTECODE": ""}
        with tempfile.TemporaryDirectory() as directory:
            Path(directory, "swarm.yaml").write_text(scenario_yaml, encoding="utf-8")
            start_s, first_s = time.perf_counter(), None
            with subprocess.Popen(
                [sys.executable, "-m", "netsim", command, "swarm.yaml", *options],
                cwd=directory,
                env=environment,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                text=True,
            ) as process:
                resource.prlimit(process.pid, resource.RLIMIT_CPU, (MAX_CPU_S, MAX_CPU_S))
                for line in process.stdout or ():
                    if first_s is None and line.startswith(FIRST_ANSWER_PREFIXES):
                        first_s = _read_cpu_s(process.pid)
                _, status, usage = os.wait4(process.pid, 0)
        cpu_s, code = usage.ru_utime + usage.ru_stime, os.waitstatus_to_exitcode(status)
        if code not in EXIT_CODES_WITH_RESULT and cpu_s < 0.99 * MAX_CPU_S:
            sys.exit(f"netsim {command} in {self.root} exited with code {code}")
        return Usage(cpu_s, time.perf_counter() - start_s, first_s or cpu_s, usage.ru_maxrss / 1024)

    def measure_swarm(self, size: str, command: str, *options: str) -> Usage:
        """Run a command on a realistic swarm, unless the store has its measurement."""
        has_store, key = self.store and self.store.exists(), f"{command} {size}"
        kept = json.loads(self.store.read_text(encoding="utf-8")) if has_store else {}
        if key not in kept:
            kept[key] = self.measure(generate_yaml(size), command, *options)
            if self.store:
                self.store.write_text(json.dumps(kept), encoding="utf-8")
        return Usage(*kept[key])

    def warm_up(self) -> None:
        """Compile the engine for the realistic swarms."""
        short = ("--set", "duration=200ms", "--set", "warmup=0s", "--runs", "1")
        self.measure(generate_yaml("small"), "run", "--advice", "none", "--engine", "fast", *short)


def _read_cpu_s(pid: int) -> float:
    ticks = Path(f"/proc/{pid}/stat").read_text(encoding="ascii").rpartition(")")[2].split()[11:13]
    return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")


def format_row(label: str, unit: str, pairs: Sequence[tuple[float, float]], target: float) -> str:
    """Format pairs of an old and a new measurement, and whether their median ratio is on target."""
    ratios = [new / old for old, new in pairs]
    values = " | ".join(f"{median(each):,.1f} {unit}" for each in zip(*pairs, strict=True))
    spread = f" ({min(ratios):.2f} to {max(ratios):.2f})" if ratios[1:] else ""
    verdict = "met" if median(ratios) <= target else "**missed**"
    return f"| {label} | {values} | {median(ratios):.2f}{spread} | {target:g}, {verdict} |"


def compare_swarm(size: str, *checkouts: Checkout) -> Iterator[str]:
    """Yield the rows of `netsim run` for one of the realistic swarms."""
    old, new = (each.measure_swarm(size, "run", "--jobs", "1") for each in checkouts)
    label = f"`run`, {size} swarm"
    yield format_row(f"{label}: CPU time", "s", [(old.cpu_s, new.cpu_s)], CPU_TARGET_BY_SIZE[size])
    first_s = old.first_answer_cpu_s, new.first_answer_cpu_s
    yield format_row(f"{label}: CPU time to the first answer", "s", [first_s], 0.1)
    if size == "large":
        yield format_row(f"{label}: peak memory", "MiB", [(old.peak_mib, new.peak_mib)], 0.6)


def compare_check(*checkouts: Checkout) -> Iterator[str]:
    """Yield the row of `netsim check` for the large swarm."""
    old, new = (each.measure_swarm("large", "check") for each in checkouts)
    yield format_row("`check`, large swarm: CPU time", "s", [(old.cpu_s, new.cpu_s)], 0.2)


def compare_quickstart(*checkouts: Checkout) -> Iterator[str]:
    """Yield the row of each version's quick start. They run in turn, as a host's speed drifts."""
    turns = [
        [each.measure((each.root / QUICKSTART).read_text("utf-8"), "run") for each in checkouts]
        for _ in range(1 + QUICKSTART_REPEATS)
    ]
    pairs = [(old.wall_s, new.wall_s) for old, new in turns[1:]]  # The first turn may compile.
    yield format_row("`run`, quick start: wall time", "s", pairs, 1.5)


def compare_churn(_: Checkout, current: Checkout) -> Iterator[str]:
    """Yield a row that compares requests before and after the ephemeral ports fill up."""
    text = (Path(__file__).parent / "scenarios/localhost-churn.yaml").read_text(encoding="utf-8")
    # The first run may compile, and the second one shows what a command costs without requests.
    _, idle_s, early_s, whole_s = (
        current.measure(text, "run", "--advice=none", "--runs=20", f"--set=duration={s}s").cpu_s
        for s in (1, 1, 9, 40)
    )
    per_second = (1000 * (early_s - idle_s) / 8, 1000 * (whole_s - idle_s) / 39)
    label = "`localhost-churn.yaml`: CPU time per second of load, in the first 9 s and in all 40 s"
    yield format_row(label, "ms", [per_second], 2)


COMPARISONS = {
    "quickstart": compare_quickstart,
    "churn": compare_churn,
    "check": compare_check,
    **{size: partial(compare_swarm, size) for size in CPU_TARGET_BY_SIZE},
}


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("reference", type=Path)
    parser.add_argument("--only", choices=COMPARISONS, action="append")
    parser.add_argument("--keep", type=Path)
    args = parser.parse_args()
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:2])
    checkouts = Checkout(args.reference.resolve(), args.keep), Checkout(REPOSITORY_ROOT)
    for each in checkouts:
        each.warm_up()
    print("| Measurement | d142bdfb | Now | Ratio | Target |\n|---|---|---|---|---|")
    for name in args.only or COMPARISONS:
        for row in COMPARISONS[name](*checkouts):
            print(row, flush=True)


if __name__ == "__main__":
    main()
