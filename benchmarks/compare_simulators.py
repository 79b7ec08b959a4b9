"""Compares the speed of netsim and other simulators on the same workloads.

Usage: `python -m benchmarks.compare_simulators [--rounds 1] [--only PREFIX ...] [--write]`

Each measurement runs in a new process. The rounds are interleaved and the fastest one counts.
Compare the ratios, because absolute numbers depend on the machine. Simulators that are not
installed are skipped. `--python asyncflow=/path/to/python` selects another interpreter for one.
"""

from __future__ import annotations

import argparse
import glob
import json
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import numpy as np
from rich.console import Console
from rich.progress import track

from benchmarks.measure_process import REPOSITORY_ROOT
from benchmarks.star_transfers import generate_transfers, write_simgrid_input
from tools.tables import format_table, write_table

Timing = dict[str, float]
#: Both mappings are indexed by the title of a benchmark, then by the label of a table row.
CommandTable = dict[str, dict[str, list[str]]]
TimingTable = dict[str, dict[str, Timing]]

PEERS_DIR = Path(__file__).parent / "peers"
NS3_MODULES = (
    "applications",
    "bridge",
    "core",
    "internet",
    "network",
    "point-to-point",
    "stats",
    "traffic-control",
)
#: The argument of `measure_case` for each row. The first row of a benchmark is the reference.
NETSIM_CASES = {
    "Packet star (packet hops)": {"netsim": "star"},
    "Three-tier chain (requests)": {"netsim": "chain:60"},
    "Bulk transfers, 100 hosts (transfers)": {"netsim": "fluid:100:10000"},
    "Bulk transfers, 300 hosts (transfers)": {"netsim": "fluid:300:15000"},
    "Two tiers (events)": {f"netsim, {n:,} containers": f"scale:{n}:1" for n in (200, 1000, 5000)},
}
#: The simulator and its arguments for each additional row.
PEER_CASES = {
    "Packet star (packet hops)": {
        "SimPy": ("simpy", "simpy_star.py 32 0.01"),
        "ns.py": ("ns", "nspy_star.py 32 0.01"),
        "ns-3": ("ns3", "32 0.02"),
    },
    "Three-tier chain (requests)": {
        "AsyncFlow, 33 stages": ("asyncflow", "asyncflow_chain.py 2000 5 33"),
        "AsyncFlow, three servers": ("asyncflow", "asyncflow_chain.py 2000 5 8"),
    },
    "Bulk transfers, 100 hosts (transfers)": {"SimGrid": ("simgrid", "100 10000")},
    "Bulk transfers, 300 hosts (transfers)": {"SimGrid": ("simgrid", "300 15000")},
}
#: Without ACK traffic and TCP windows, SimGrid solves the same max-min problem as netsim.
SIMGRID_OPTIONS = (
    "--cfg=network/crosstraffic:0",
    "--cfg=network/model:CM02",
    "--log=root.thres:error",
)


def _command_succeeds(*command: str) -> bool:
    return subprocess.run(command, capture_output=True, check=False).returncode == 0


def compile_peer(work_dir: Path, source_name: str, libraries: list[str]) -> str | None:
    """Compile a C++ program in `peers/`. Return its path, or None if it cannot be built."""
    source = PEERS_DIR / source_name
    program = str(work_dir / source.stem)
    command = ["g++", "-O2", str(source), "-o", program, *libraries]
    return program if shutil.which("g++") and _command_succeeds(*command) else None


def compile_ns3_star(work_dir: Path) -> str | None:
    """Compile the ns-3 packet star. Return its path, or None if ns-3 is not installed."""
    matches = [glob.glob(f"/usr/lib/*/libns3*-{name}.so") for name in NS3_MODULES]
    if not all(matches):
        return None
    return compile_peer(work_dir, "ns3_star.cc", [paths[0] for paths in matches])


def get_end_times_path(work_dir: Path, simulator: str, host_count: int | str) -> Path:
    """Return the file in which a simulator saves the end time of each transfer."""
    return work_dir / f"ends-{simulator}-{host_count}"


def build_peer_command(
    work_dir: Path, simulator: str, argument_text: str, python_by_module: dict[str, str]
) -> list[str] | None:
    """Return the command that times another simulator, or None if it is not installed."""
    arguments = argument_text.split()
    if simulator == "ns3":
        program = compile_ns3_star(work_dir)
        return None if program is None else [program, *arguments]
    if simulator == "simgrid":
        program = compile_peer(work_dir, "simgrid_star.cpp", ["-lsimgrid"])
        if program is None:
            return None
        host_count, transfer_count = map(int, arguments)
        input_path = work_dir / f"transfers-{host_count}"
        write_simgrid_input(host_count, generate_transfers(host_count, transfer_count), input_path)
        output_path = get_end_times_path(work_dir, "simgrid", host_count)
        return [program, str(input_path), str(output_path), *SIMGRID_OPTIONS]
    python = python_by_module.get(simulator, sys.executable)
    if not _command_succeeds(python, "-c", f"import {simulator}"):
        return None
    return [python, str(PEERS_DIR / arguments[0]), *arguments[1:]]


def build_netsim_command(work_dir: Path, case: str) -> list[str]:
    """Return the command that times a case of `measure_case`."""
    if case.startswith("fluid"):
        case += f":{get_end_times_path(work_dir, 'netsim', case.split(':')[1])}"
    return [sys.executable, "-m", "benchmarks.measure_case", case]


def build_commands(
    work_dir: Path, python_by_module: dict[str, str], title_prefixes: tuple[str, ...]
) -> tuple[CommandTable, list[str]]:
    """Return the commands of the selected benchmarks and the labels of missing simulators."""
    commands: CommandTable = {}
    missing = []
    for title, cases in NETSIM_CASES.items():
        if not title.startswith(title_prefixes):
            continue
        rows = {label: build_netsim_command(work_dir, case) for label, case in cases.items()}
        for label, (simulator, arguments) in PEER_CASES.get(title, {}).items():
            if command := build_peer_command(work_dir, simulator, arguments, python_by_module):
                rows[label] = command
            else:
                missing.append(label)
        commands[title] = rows
    return commands, missing


def run_timing_command(command: list[str]) -> Timing:
    """Run a benchmark program and parse the JSON on the last line of its output."""
    output = subprocess.check_output(command, text=True, cwd=REPOSITORY_ROOT)
    return json.loads(output.strip().splitlines()[-1])


def measure_fastest_rounds(commands: CommandTable, rounds: int) -> TimingTable:
    """Run all commands in interleaved rounds and keep the fastest timing of each."""
    fastest: TimingTable = {title: {} for title in commands}
    steps = [(title, label) for title, rows in commands.items() for label in rows]
    for title, label in track(steps * rounds, "Measuring", console=Console(stderr=True)):
        timing = run_timing_command(commands[title][label])
        timing["per_s"] = timing["events" if "(events)" in title else "work"] / timing["cpu_s"]
        if label not in fastest[title] or timing["per_s"] > fastest[title][label]["per_s"]:
            fastest[title][label] = timing
    return fastest


def compare_end_times(work_dir: Path) -> dict[int, float]:
    """Return the largest relative difference from SimGrid's end times, by number of hosts."""
    differences = {}
    for path in sorted(work_dir.glob("ends-simgrid-*")):
        host_count = int(path.name.rpartition("-")[2])
        netsim_ends_s = np.loadtxt(get_end_times_path(work_dir, "netsim", host_count))
        differences[host_count] = float(np.max(np.abs(netsim_ends_s / np.loadtxt(path) - 1)))
    return differences


def format_timings(timings: TimingTable) -> str:
    """Return the table of all benchmarks. Each one's times are relative to its first row."""
    rows = []
    for title, by_label in timings.items():
        first_per_s = next(iter(by_label.values()))["per_s"]
        for index, (label, timing) in enumerate(by_label.items()):
            per_s = float(f"{timing['per_s']:.2g}")
            ratio = first_per_s / timing["per_s"]
            rows.append(["" if index else title, label, f"{per_s:,.0f}", f"{ratio:.1f}"])
    return format_table(["Workload (unit)", "Simulator", "Per CPU second", "Relative time"], rows)


def find_lead_over_fastest_peer(timings: TimingTable) -> float:
    """Return how many times as fast netsim is as the peer that comes closest, on any workload."""
    return min(
        by_label["netsim"]["per_s"] / by_label[peer]["per_s"]
        for title, by_label in timings.items()
        for peer in PEER_CASES.get(title, ())
    )


def _write_results(timings: TimingTable) -> None:
    write_table("benchmarks.compare_simulators", format_timings(timings))
    readme = REPOSITORY_ROOT / "README.md"
    lead = f"{find_lead_over_fastest_peer(timings):.0f}"
    text = re.sub(r"\d+(?= times as fast)", lead, readme.read_text(encoding="utf-8"))
    readme.write_text(text, encoding="utf-8")


def main() -> None:
    """Run the selected benchmarks and print their tables."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=1)
    parser.add_argument("--write", action="store_true", help="update the manual and the README")
    parser.add_argument("--only", nargs="+", default=[""], help="prefixes of the benchmarks to run")
    parser.add_argument("--python", action="append", default=[], metavar="MODULE=PATH")
    options = parser.parse_args()
    python_by_module = dict(pair.split("=", 1) for pair in options.python)
    with tempfile.TemporaryDirectory() as directory:
        commands, missing = build_commands(Path(directory), python_by_module, tuple(options.only))
        timings = measure_fastest_rounds(commands, options.rounds)
        differences = compare_end_times(Path(directory))
    print(format_timings(timings))
    if missing:
        print("Skipped because they are not installed: " + "; ".join(missing))
    for host_count, difference in differences.items():
        print(f"{host_count} hosts: end times differ from SimGrid's by at most {difference:.1e}")
    if options.write and (missing or len(timings) < len(NETSIM_CASES)):
        sys.exit("nothing was written: the figures need all benchmarks and peers in one run")
    if options.write:
        _write_results(timings)


if __name__ == "__main__":
    main()
