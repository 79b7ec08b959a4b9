"""Predicts and records the seeds that a file lacks, and compares all of its cases with netsim."""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from validation.swarm_lab.lab import BUILD_DIR
from validation.swarm_lab.needs.cases import Behavior, draw_case, predict, split_into_swarms
from validation.swarm_lab.sequences.generate import Json


def record_group(group: list[Json]) -> str:
    """Return the lines of a group, recorded by a process with a swarm of its own."""
    name = f"needs-{group[0]['seed']}"
    folder = BUILD_DIR / name
    folder.mkdir(parents=True, exist_ok=True)
    behaviors = predict(group)
    cases = [case | {"swarm": name, "predicted": behaviors[case["seed"]]} for case in group]
    return subprocess.run(
        [sys.executable, "-m", f"{__package__}.record"],
        input=json.dumps(cases),
        stdout=subprocess.PIPE,
        env=os.environ | {"NATIVE": "packaged", "NETNS": name, "STATE": str(folder)},
        text=True,
        check=False,
    ).stdout


def compare(path: Path) -> dict[int, tuple[Behavior, Behavior]]:
    """Return the real and the simulated behavior of each seed in a recording."""
    cases = [json.loads(line) for line in path.read_text().splitlines()]
    behaviors = {}
    for name in dict.fromkeys(case["swarm"] for case in cases):
        behaviors |= predict([case for case in cases if case["swarm"] == name])
    return {case["seed"]: (Behavior(*case["real"]), behaviors[case["seed"]]) for case in cases}


def main() -> None:
    """Print each case of the file, after adding those of the seeds."""
    parser = argparse.ArgumentParser(prog=f"python -m {__package__}", description=__doc__)
    parser.add_argument("file", type=Path, help="the recording, with one case per line")
    parser.add_argument("seeds", type=int, nargs="*", help="cases to predict and record first")
    options = parser.parse_args()
    groups = split_into_swarms([draw_case(seed) for seed in options.seeds])
    with ThreadPoolExecutor() as pool, options.file.open("a") as file:
        file.writelines(pool.map(record_group, groups))
    for seed, (real, simulated) in compare(options.file).items():
        verdict = "agrees" if real.agrees_with(simulated) else "DIFFERS"
        print(f"{seed}: {verdict}. Docker: {real.outcome} {real[:]}. netsim: {simulated[:]}")


if __name__ == "__main__":
    main()
