"""Measures the CPU time and peak memory of `netsim run` and `netsim sweep` on swarms of all sizes.

Usage: `python -m benchmarks.scale [CASE ...] [--baseline CHECKOUT] [--out FOLDER]`

Each case is a new process with default options and one job. Its figures go to `results.json` and to
the table in docs/accuracy.md as soon as it ends. With `--baseline`, another checkout runs the
same input, and the ratios are printed. Its figures are kept in `out/baseline.json` and reused.
Use an idle Linux machine.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import tempfile
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

import psutil

from benchmarks.realistic_swarms import generate_yaml
from tools.examples import EXAMPLE_FILES
from tools.tables import ROOT, format_table, write_table

RESULTS_FILE = ROOT / "benchmarks/results.json"
BASELINE_FILE = ROOT / "out/baseline.json"
GENERATED = ("small", "medium", "large")
#: The cases that take only seconds.
SMALL_CASES = ("quickstart", "first-stack", "small-shop")
CASES = (
    *SMALL_CASES,
    "datacenter",
    "hot-uplink",
    "racks",
    "network-heavy",
    "one-application",
    *GENERATED,
    "sweep",
)
EXIT_CODES_WITH_RESULT = (0, 98, 99)
COMPILE_ENGINE = """from netsim.simulation.runner.precompile import precompile_engine
precompile_engine(everything=True)"""
Figures = dict[str, Any]


class BenchmarkError(Exception):
    """A command ended without a result."""


class Settings(NamedTuple):
    """The version to measure, the CPU time at which a command is stopped, and the sweep's size."""

    checkout: Path
    max_cpu_s: int
    points: int


def write_input(case: str, points: int, folder: Path) -> list[str]:
    """Write the files of a case, and return the arguments of its command."""
    if case == "sweep":
        write_input("medium", points, folder)
        vary = {"services.t01-api1.replicas": [100 + 5 * point for point in range(points)]}
        sweep = {"sweep": {"scenario": "swarm.yaml", "vary": vary}}
        (folder / "sweep.yaml").write_text(json.dumps(sweep), encoding="utf-8")
        return ["sweep", "sweep.yaml", "--no-cache"]
    (folder / "swarm.yaml").write_text(read_input(case), encoding="utf-8")
    return ["run", "swarm.yaml"]


def read_input(case: str) -> str:
    """Return the scenario or the stack file of a case other than the sweep."""
    if case in GENERATED:
        return generate_yaml(case)
    file = EXAMPLE_FILES.get(case) or next((ROOT / "benchmarks/scenarios").glob(f"{case}.*"))
    return file.read_text(encoding="utf-8")


@cache
def prepare_checkout(checkout: Path) -> dict[str, str]:
    """Compile a checkout's engine, so that no case pays for it, and return its environment."""
    env = {key: value for key, value in os.environ.items() if key != "NETSIM_EFFORT"}
    env |= {"PYTHONPATH": str(checkout / "sim"), "PYTHONDONTWRITEBYTECODE": ""}
    env["NETSIM_NO_CACHE"] = "1"  # A repeated measurement must simulate again.
    subprocess.run([sys.executable, "-c", COMPILE_ENGINE], env=env, check=True)
    return env


def time_command(arguments: list[str], folder: Path, settings: Settings) -> Figures:
    """Run netsim with its output in `result.json`. Raises BenchmarkError if it fails."""
    env = prepare_checkout(settings.checkout)
    command = [sys.executable, "-m", "netsim", *arguments, "--jobs=1", "--format=json"]
    with (
        (folder / "result.json").open("w") as output,
        subprocess.Popen(
            command, cwd=folder, env=env, stdout=output, stderr=subprocess.PIPE, text=True
        ) as process,
    ):
        psutil.Process(process.pid).rlimit(psutil.RLIMIT_CPU, (settings.max_cpu_s,) * 2)
        log = process.stderr.read()
        _, status, usage = os.wait4(process.pid, 0)
    cpu_s = usage.ru_utime + usage.ru_stime
    is_stopped = os.waitstatus_to_exitcode(status) not in EXIT_CODES_WITH_RESULT
    if is_stopped and cpu_s < 0.95 * settings.max_cpu_s:
        raise BenchmarkError(f"no result from {settings.checkout}:\n{log}")
    return {
        "cpu_s": round(cpu_s, 1),
        "peak_mib": usage.ru_maxrss // 1024,
        "is_stopped": is_stopped,
    }


def read_answer(file: Path) -> Figures:
    """Return the size of the swarm, its verdict and max load, and the runs behind them."""
    result = json.loads(file.read_bytes())
    summary = result["summary"]
    setup = result["setup"]
    return {
        "nodes": sum(group["count"] for group in setup["nodes"]),
        "tasks": sum(service["tasks"] for service in setup["services"]),
        "load_rps": summary["load_rps"],
        "verdict": summary["result"],
        "max_load_rps": (summary["capacity"] or {}).get("rps"),
        "totals": result["manifest"].get("totals"),
        "work_s": result["manifest"].get("work_s"),
        "budget_s": result["manifest"].get("budget_s"),
    }


def measure(case: str, settings: Settings) -> Figures:
    """Return the figures of one case. The CPU time of the sweep is per point."""
    with tempfile.TemporaryDirectory() as name:
        return measure_in(Path(name), case, settings)


def measure_in(folder: Path, case: str, settings: Settings) -> Figures:
    """Return the figures of one case, and leave its input and `result.json` in a folder."""
    figures = time_command(write_input(case, settings.points, folder), folder, settings)
    if case == "sweep":
        per_point_s = round(figures["cpu_s"] / settings.points, 1)
        return figures | {"cpu_s": per_point_s, "points": settings.points}
    return figures if figures["is_stopped"] else figures | read_answer(folder / "result.json")


def read_results(file: Path) -> dict[str, Figures]:
    """Return the figures in a file, or none if it does not exist."""
    return json.loads(file.read_bytes()) if file.exists() else {}


def save_result(file: Path, key: str, figures: Figures) -> None:
    """Add or replace one entry of a file."""
    file.parent.mkdir(exist_ok=True)
    text = json.dumps(read_results(file) | {key: figures}, indent=1)
    file.write_text(text + "\n", encoding="utf-8")


def _format_rps(value: float | None) -> str:
    return "-" if value is None else f"{float(f'{value:.3g}'):,.0f}"


def format_results(results: dict[str, Figures]) -> str:
    """Return the table of the cases that have been measured."""
    rows = []
    for case in filter(results.__contains__, CASES):
        each = results[case]
        rps = each.get("max_load_rps") or {}
        value, low, high = (_format_rps(rps.get(key)) for key in ("value", "low", "high"))
        rows.append(
            [
                f"`{case}`" + (f", per point of {each['points']}" if "points" in each else ""),
                *(
                    f"{each[key]:,.0f}" if key in each else "-"
                    for key in ("nodes", "tasks", "load_rps")
                ),
                f"{each['work_s']:,.0f} s" if each.get("work_s") else "-",
                "over " * each["is_stopped"] + f"{each['cpu_s']:,.0f} s",
                f"{each['peak_mib']:,} MiB",
                each.get("verdict", "-"),
                f"{value} ({low} to {high})" if rps else "-",
            ]
        )
    header = "Case", "Nodes", "Tasks", "Load (req/s)", "Work", "CPU time", "Peak memory"
    return format_table([*header, "Verdict", "Max load (req/s, 95% CI)"], rows)


def compare_with_baseline(case: str, figures: Figures, baseline: Settings) -> str:
    """Return the baseline's figures and the ratios to them, measuring it only the first time."""
    key = f"{case}, {baseline}"
    old = read_results(BASELINE_FILE).get(key)
    if old is None:
        old = measure(case, baseline)
        save_result(BASELINE_FILE, key, old)
    cpu, memory = (figures[name] / old[name] for name in ("cpu_s", "peak_mib"))
    return f"  baseline: {json.dumps(old)}\n  ratios: CPU time {cpu:.2f}, peak memory {memory:.2f}"


def measure_and_save(case: str, settings: Settings, out: Path | None) -> Figures:
    """Measure a case. Its figures go to `out/CASE/figures.json`, or else into the repository."""
    if out:
        (out / case).mkdir(parents=True, exist_ok=True)
        figures = measure_in(out / case, case, settings)
        save_result(out / case / "figures.json", case, figures)
        return figures
    figures = measure(case, settings)
    save_result(RESULTS_FILE, case, figures)
    write_table("benchmarks.scale", format_results(read_results(RESULTS_FILE)))
    return figures


def main() -> int:
    """Measure the cases, and return 1 if one of them gave no result."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("cases", nargs="*", default=CASES, help=", ".join(CASES))
    parser.add_argument("--baseline", type=Path, metavar="CHECKOUT")
    parser.add_argument("--max-cpu-s", type=int, default=3600, help="stop a command at this time")
    parser.add_argument("--points", type=int, default=20, help="size of the sweep")
    parser.add_argument("--out", type=Path, help="write to a folder for each case; record nothing")
    args = parser.parse_args()
    exit_code = 0
    if unknown := [case for case in args.cases if case not in CASES]:
        parser.error(f"unknown case {unknown[0]}; choose from {', '.join(CASES)}")
    if args.baseline and not (args.baseline / "sim/netsim").is_dir():
        parser.error(f"{args.baseline} is not a checkout of netsim")
    settings = Settings(ROOT, args.max_cpu_s, args.points)
    for case in args.cases:
        try:
            figures = measure_and_save(case, settings, args.out)
            print(f"{case}: {json.dumps(figures)}", flush=True)
            if args.baseline:
                baseline = settings._replace(checkout=args.baseline.resolve())
                print(compare_with_baseline(case, figures, baseline), flush=True)
        except BenchmarkError as error:
            print(f"{case}: {error}", file=sys.stderr)
            exit_code = 1
    return exit_code


if __name__ == "__main__":
    sys.exit(main())
