"""Compares the CPU time of the event loop in this checkout with that in another one.

Usage: `python -m benchmarks.compare_event_loop OTHER_CHECKOUT`

Each version runs in its own process. They simulate the same short steps in turn, because the speed
of a shared machine varies from second to second.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
from pathlib import Path
from statistics import quantiles

from benchmarks.measure_process import REPOSITORY_ROOT

#: The simulated seconds of one step, by scenario.
STEP_S = {"chain.yaml": 0.5, "scenarios/small-shop.yaml": 2.0, "scenarios/busy-swarm.yaml": 0.05}
WARMUP_STEP_COUNT, STEP_COUNT = 10, 50
#: Simulates one step for each line of input, and prints its CPU time.
WORKER_PROGRAM = """
import sys, time
from netsim.analysis.inputs.loading import load
from netsim.network.build import build_model
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.setup.topology import Topology

step_ps = int(float(sys.argv[2]) * 1e12)
scenario = load(sys.argv[1]).model_copy(update={"duration": 100 * step_ps, "warmup": 0})
plane = DataPlane(Topology(scenario, build_model(scenario), 1, 0))
for _ in sys.stdin:
    start_s = time.process_time()
    plane.advance(plane.now_ps + step_ps)
    print(time.process_time() - start_s, flush=True)
"""


def start_worker(checkout: Path, scenario: str) -> subprocess.Popen[str]:
    """Start a process that simulates a scenario with the code of a checkout."""
    path = Path(__file__).parent / scenario
    return subprocess.Popen(
        [sys.executable, "-B", "-c", WORKER_PROGRAM, str(path), str(STEP_S[scenario])],
        env=os.environ | {"PYTHONPATH": str(checkout / "sim")},
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    )


def measure_step_s(worker: subprocess.Popen[str]) -> float:
    """Let a worker simulate its next step, and return the CPU time."""
    print(file=worker.stdin, flush=True)
    return float(worker.stdout.readline())


def main() -> None:
    """Print the median and the quartiles of this checkout's time divided by the other's."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("checkout", type=Path)
    checkout = parser.parse_args().checkout
    if not (checkout / "sim" / "netsim").is_dir():
        parser.error(f"{checkout} is not a checkout of netsim")
    for scenario in STEP_S:
        with (
            start_worker(REPOSITORY_ROOT, scenario) as ours,
            start_worker(checkout, scenario) as other,
        ):
            steps = range(WARMUP_STEP_COUNT + STEP_COUNT)
            ratios = [measure_step_s(ours) / measure_step_s(other) for _ in steps]
        low, median, high = quantiles(ratios[WARMUP_STEP_COUNT:])
        print(f"{scenario}: {median:.3f} (quartiles {low:.2f} and {high:.2f})", flush=True)


if __name__ == "__main__":
    main()
