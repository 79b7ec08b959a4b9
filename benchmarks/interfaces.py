"""Times every command but `record`, and the Python API, on inputs of three sizes.

Usage: `python -m benchmarks.interfaces [CASE ...] [--teams N ...] [--baseline CHECKOUT]`

Each case is a new process with one job. A row has its CPU time and peak memory, and their growth
from the size before, as a share of the growth of the input: above 1, a case grows faster than its
job. With `--baseline`, another checkout runs each case right afterward. Use an idle Linux machine.
"""

from __future__ import annotations

import argparse
import os
import random
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from typing import NamedTuple

import psutil

from benchmarks.scale import EXIT_CODES_WITH_RESULT, BenchmarkError, prepare_checkout
from benchmarks.tiered_swarm import CONTAINERS_PER_TEAM, write_inputs
from benchmarks.trace_import import write_input as write_traces
from tools.tables import ROOT

SMALL, LARGE, HUGE = 1, 10, 100
MAX_CPU_S = 900
SPANS_PER_TEAM = 9990
#: A result of `check`: the largest stack does not fit on the nodes that are assumed for it.
EXIT_CODE_OF_LIMIT = 4
VERDICT = "--effort verdict --jobs 1"
SAVE_RESULT = f"run swarm.yaml {VERDICT} --runs 2 -o saved"
RECORDING = "DATA/stored/e30f45b6/recording"
IMPORT_RECORDING = f"import {RECORDING} -o recorded.yaml"


class Case(NamedTuple):
    """One use of netsim.

    Attributes:
        command: The arguments of `netsim`, or `python` and a function of `library_cases`. `DATA`
            stands for the folder of the tests' data.
        max_teams: The largest input that is worth the wait. `SMALL` if its input is fixed.
        preparation: The command that writes its input, whose name comes last.
        uses_cache: Whether runs may be stored and reused.
    """

    command: str
    max_teams: int = LARGE
    preparation: str = ""
    uses_cache: bool = False


CASES = {
    "init": Case("init example.yaml", SMALL),
    "explain": Case("explain ipvs-idle", SMALL),
    "schema": Case("schema", SMALL),
    "calibrate": Case("calibrate DATA/benchmark_output/iperf3-3.22-tcp.json -o host.yaml", SMALL),
    "import-recording": Case(f"import {RECORDING}", SMALL),
    "verify": Case(f"verify recorded.yaml --against {RECORDING} --jobs 1", SMALL, IMPORT_RECORDING),
    "import-traces": Case("import --traces traces.json"),
    "check": Case("check swarm.yaml", HUGE),
    "check-stack": Case("check stack.yml", HUGE),
    "trace": Case("trace swarm.yaml web-0-0.1 api-0-0", HUGE),
    "import-stack": Case("import stack.yml", HUGE),
    "import-log": Case("import stack.yml --requests access.log", HUGE),
    "run-stack": Case("run stack.yml --jobs 1"),
    "verdict": Case(f"run swarm.yaml {VERDICT}", HUGE),
    "export": Case(f"run swarm.yaml {VERDICT} --export otlp --export openmetrics -o exported"),
    "run": Case("run swarm.yaml --jobs 1"),
    "sweep": Case("sweep sweep.yaml --jobs 1 --no-cache"),
    "compare": Case(f"compare swarm.yaml swarm.yaml {VERDICT}"),
    "compare-results": Case("compare saved/result.json saved/result.json", preparation=SAVE_RESULT),
    "compare-try": Case(f"compare swarm.yaml --try encrypted {VERDICT}"),
    "report": Case("report saved", preparation=SAVE_RESULT),
    "fix": Case("fix swarm.yaml --load 2.2x --jobs 1"),
    "plan": Case("plan swarm.yaml --min-nodes worker --jobs 1"),
    "plan-load": Case("plan swarm.yaml --load 3x --jobs 1"),
    "api-run": Case("python run"),
    "api-tables": Case("python read_tables", preparation=SAVE_RESULT),
    "api-counters": Case("python read_counters"),
    "preview": Case("python preview"),
    "price": Case("python change_price", uses_cache=True),
}


class Usage(NamedTuple):
    """The CPU time of a case, and the peak memory of its process."""

    cpu_s: float
    peak_mib: int


def measure(case: Case, folder: Path, checkout: Path) -> Usage:
    """Run a case with the code of a checkout. Raises BenchmarkError if it fails."""
    env = dict(prepare_checkout(checkout))
    if case.uses_cache:
        del env["NETSIM_NO_CACHE"]
    if case.preparation and not (folder / case.preparation.split()[-1]).exists():
        measure(Case(case.preparation), folder, checkout)
    data = str(ROOT / "tests" / "data")
    first, *arguments = (word.replace("DATA", data) for word in case.command.split())
    start = [str(ROOT / "benchmarks/library_cases.py")]
    if first != "python":
        start = ["-m", "netsim", first]
    with (
        tempfile.TemporaryFile("w+") as log,
        subprocess.Popen(
            [sys.executable, *start, *arguments], cwd=folder, env=env, stdout=log, stderr=log
        ) as process,
    ):
        psutil.Process(process.pid).rlimit(psutil.RLIMIT_CPU, (MAX_CPU_S, MAX_CPU_S))
        _, status, usage = os.wait4(process.pid, 0)
        log.seek(0)
        output = log.read()
    if os.waitstatus_to_exitcode(status) not in (*EXIT_CODES_WITH_RESULT, EXIT_CODE_OF_LIMIT):
        raise BenchmarkError(f"{case.command} failed in {checkout}:\n{output[-1000:]}")
    cpu_s = usage.ru_utime + usage.ru_stime
    if first == "python" and output:
        cpu_s = float(output.split()[-1])
    return Usage(cpu_s, usage.ru_maxrss // 1024)


def compute_growth(old: Usage, new: Usage, input_ratio: float) -> tuple[float, float]:
    """Return the growth of the time and of the memory, each as a share of that of the input."""
    return new.cpu_s / old.cpu_s / input_ratio, new.peak_mib / old.peak_mib / input_ratio


def iter_rows(name: str, folders: dict[int, list[Path]], checkouts: list[Path]) -> Iterator[str]:
    """Measure a case on each input, which has a folder for each checkout."""
    previous = None
    for teams, own_folders in folders.items():
        if teams > CASES[name].max_teams:
            return
        pairs = zip(own_folders, checkouts, strict=True)
        usage, *others = (measure(CASES[name], *pair) for pair in pairs)
        row = f"{name:16}{CONTAINERS_PER_TEAM * teams:>7,} containers"
        row += f"{usage.cpu_s:9.3f} s{usage.peak_mib:6} MiB"
        if previous:
            time, memory = compute_growth(previous[1], usage, teams / previous[0])
            row += f"   growth {time:.2f} and {memory:.2f}"
        for other in others:
            time, memory = compute_growth(other, usage, 1)
            row += f"   against the baseline {time:.2f} and {memory:.2f}"
        yield row
        previous = teams, usage


def main(arguments: list[str] | None = None) -> int:
    """Print the rows of each case, and return 1 if a case has failed."""
    parser = argparse.ArgumentParser("python -m benchmarks.interfaces", description=__doc__)
    parser.add_argument("cases", nargs="*", default=CASES, metavar="CASE", help=", ".join(CASES))
    parser.add_argument("--teams", type=int, nargs="+", default=(SMALL, LARGE, HUGE))
    parser.add_argument("--baseline", type=Path, metavar="CHECKOUT")
    parser.add_argument("--seed", type=int, default=random.randrange(10**6), help="default: new")
    options = parser.parse_args(arguments)
    if unknown := set(options.cases) - set(CASES):
        parser.error(f"unknown case {', '.join(sorted(unknown))}")
    checkouts = [ROOT, options.baseline.resolve()] if options.baseline else [ROOT]
    print(f"Seed {options.seed}")
    exit_code = 0
    with tempfile.TemporaryDirectory() as root:
        folders = {
            teams: [Path(tempfile.mkdtemp(dir=root)) for _ in checkouts] for teams in options.teams
        }
        # The peak memory of a child starts at that of this process, which must stay small.
        with ProcessPoolExecutor(1) as writer:
            for teams, own_folders in folders.items():
                for folder in own_folders:
                    writer.submit(write_inputs, folder, teams, options.seed).result()
                    if "import-traces" in options.cases and teams <= LARGE:
                        path = folder / "traces.json"
                        writer.submit(write_traces, path, SPANS_PER_TEAM * teams, "otlp").result()
        for name in options.cases:
            try:
                for row in iter_rows(name, folders, checkouts):
                    print(row, flush=True)
            except BenchmarkError as error:
                print(error, flush=True)
                exit_code = 1
    return exit_code


if __name__ == "__main__":
    sys.exit(main())
