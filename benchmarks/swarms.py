"""What large swarms cost beside an earlier build: ``python benchmarks/swarms.py --old FOLDER [--rounds 2] [--only NAME]``.

``FOLDER`` is the ``sim`` of the other build. Every run is a process of its own; processor time and memory are those of the whole
process, from its start to its end, and the best of all rounds counts, since the first may compile. It calls `netsim.run`, or is the command
``netsim run --out``, which writes the report and all tables besides; neither tries advice, of which the other build may know nothing.
Without ``--old`` this build stands alone.
What one more visit costs (`visits`) follows.
"""

from __future__ import annotations

import argparse
import json
import math
import os
import resource
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import scale

SIM = Path(__file__).resolve().parents[1] / "sim"
#: Tasks on a node in the mean.
EACH = 10
#: name -> size, what happens, replications; which of the old build's cases it stands beside.
CASES = {
    "1,000 nodes, 10,000 tasks": ("load", 1000, "", 1, "1,000 nodes, 10,000 tasks"),
    "the same, a node dies": ("load", 1000, "worker-7", 1, "the same, a node dies"),
    "3,000 nodes, 30,000 tasks": ("load", 3000, "", 1, "1,000 nodes, 10,000 tasks"),
    "10,000 nodes, 100,000 tasks": ("load", 10000, "", 1, None),
    "1,000 nodes lose a rack, no load": (
        "rack",
        1000,
        "rack=a",
        1,
        "1,000 nodes lose a rack, no load",
    ),
    "10 nodes lose their leader, 200 times": (
        "leader",
        10,
        "leader",
        200,
        "10 nodes lose their leader, 200 times",
    ),
    "200 containers for 60 s": ("containers", 200, "", 1, "200 containers for 60 s"),
    "the command with its report, 1,000 nodes": (
        "command",
        1000,
        "",
        1,
        "the command with its report, 1,000 nodes",
    ),
}


def scenario(kind: str, nodes: int, crash: str, each: int = EACH, per_s: int = 1000) -> str:
    """A swarm with so many tasks on each worker, and a load of so many requests a second or none."""
    if kind == "containers":
        return scale.scenario(nodes, 60)
    loaded, mask = kind in ("load", "command"), min(14, 32 - (each * nodes * 2).bit_length())
    lost = nodes // 25 if kind == "rack" else 0
    managers = 3 if kind == "leader" else 5
    workers = nodes if loaded else nodes - managers - lost
    lines = [
        "netsim: 1",
        f"duration: {20 if loaded else 60}s",
        "warmup: 5s",
        "runs: 1",
        f"swarm: {{default_addr_pool_mask_length: {mask}}}",
        "nodes:",
        f"  manager: {{count: {managers}, role: manager, cores: 8, labels: {{rack: m}}}}",
        f"  worker: {{count: {workers}, cores: 8, labels: {{rack: b}}}}",
        *([f"  lost: {{count: {lost}, cores: 8, labels: {{rack: a}}}}"] if lost else []),
        f"networks: {{app: {{subnet: 10.64.0.0/{mask}}}}}",
        "services:",
        f"  web: {{replicas: {each * nodes}, networks: [app], ports: ['8080:80'], work: {{cpu: 1ms}}}}",
    ]
    if loaded:
        lines.append(
            f"load: {{users: {{from: outside, to: 'web:8080', rate: {{poisson: {per_s}/s}}, connection: new}}}}"
        )
    if crash:
        lines.append(f"faults: [{{at: 5s, crash: {crash}}}]")
    return "\n".join(lines) + "\n"


def peak_mb() -> float:
    """The most memory that this program has had. Linux's ``ru_maxrss`` begins with that of who started it."""
    status = Path("/proc/self/status").read_text(encoding="ascii")
    return int(status.partition("VmHWM:")[2].split()[0]) / 1024


def answer(data: dict[str, Any]) -> str:
    """What both builds should agree on: how many requests were answered, or when all was whole again."""
    if data["workloads"]:
        return f"{sum(load['completed'] for load in data['workloads'].values()):,} answered"
    return f"whole after {data['failovers'][0]['recovered_s']['value'] or math.inf:.1f} s"


def one(path: str, replications: int, out: str | None = None) -> None:
    """Run a scenario with the build that is found, and print what came of it. ``out``: by the command, which writes there."""
    if out is None:
        import netsim

        own = Path(netsim.__file__).is_relative_to(
            SIM
        )  # another build's forecasts may choose formulas
        data = netsim.run(path, runs=replications, engine="auto" if own else "fast").to_dict()
    else:
        from netsim.cli.main import main as command

        sys.argv[1:] = ["run", path, "--runs", str(replications), "--out", out]
        if code := command():
            sys.exit(code)
        data = json.loads((Path(out) / "result.json").read_text(encoding="utf-8"))
    told = data["manifest"]
    numbers = {"peak_mb": peak_mb(), "visits": told["events"]}
    print(json.dumps(numbers | {"engine": told["engine"], "answer": answer(data)}))


def children_s() -> float:
    """Processor time of all processes that this one has started and that have ended."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def measure(
    build: Path, source: Path | str, replications: int = 1, files: bool = False
) -> dict[str, float]:
    """One run of a scenario's file or text with a build. ``files``: by the command."""
    with tempfile.TemporaryDirectory() as folder:
        path = source if isinstance(source, Path) else Path(folder) / "swarm.yaml"
        if isinstance(source, str):
            path.write_text(source, encoding="utf-8")
        command = [
            sys.executable,
            __file__,
            "--one",
            str(path),
            str(replications),
            *[folder] * files,
        ]
        # An installed package has its bytecode; where Python may not keep any, half a second of reading sources would be measured.
        env = os.environ | {
            "PYTHONPATH": str(build),
            "PYTHONDONTWRITEBYTECODE": "",
            "NETSIM_ADVICE": "none",
        }
        before_s = children_s()
        done = subprocess.run(command, capture_output=True, text=True, check=True, env=env)
    found: dict[str, float] = json.loads(done.stdout.strip().splitlines()[-1])
    return found | {"cpu_s": children_s() - before_s}


def show(best: dict[tuple[str, str], dict[str, Any]]) -> None:
    """One table, old beside new."""
    from rich.console import Console
    from rich.table import Table

    def cells(run: dict[str, Any] | None) -> list[str]:
        return (
            ["", ""]
            if run is None
            else [f"{run['cpu_s']:.1f} s, {run['peak_mb']:,.0f} MB", run["answer"]]
        )

    table = Table("swarm", "old", "", "new", "", "times less time", "memory")
    for name, (*_, beside) in CASES.items():
        new, old = best.get(("new", name)), best.get(("old", beside or ""))
        if new is not None:
            ratios = (
                [f"{old['cpu_s'] / new['cpu_s']:.1f}", f"{new['peak_mb'] / old['peak_mb']:.2f}"]
                if old
                else []
            )
            table.add_row(name, *cells(old), *cells(new), *ratios)
    Console().print(table)


def main() -> None:
    """Measure, and print the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--old", type=Path)
    parser.add_argument("--rounds", type=int, default=2)
    parser.add_argument("--only", nargs="+", help="cases whose name begins so")
    parser.add_argument("--one", nargs="+", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.one:
        one(options.one[0], int(options.one[1]), *options.one[2:])
        return
    from rich.console import Console  # not in the processes that are measured
    from rich.progress import track

    names = [name for name in CASES if name.startswith(tuple(options.only or [""]))]
    runs = []
    for name in names:  # old and new one after the other: a machine's speed changes within minutes
        runs.append(("new", SIM, name))
        beside = CASES[name][4]
        if options.old is not None and beside and ("old", options.old, beside) not in runs:
            runs.append(("old", options.old, beside))
    best: dict[tuple[str, str], dict[str, float]] = {}
    for who, build, name in track(runs * options.rounds, "measuring", console=Console(stderr=True)):
        kind, nodes, crash, replications, _ = CASES[name]
        numbers = measure(build, scenario(kind, nodes, crash), replications, kind == "command")
        if (who, name) not in best or numbers["cpu_s"] < best[who, name]["cpu_s"]:
            best[who, name] = numbers
    show(best)
    if not options.only:
        import visits  # not above: it knows this build alone

        Console().print(visits.table())


if __name__ == "__main__":
    main()
