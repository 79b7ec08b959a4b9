"""Measures the CPU time that the bottleneck analysis adds to a simulation.

Usage: `python -m benchmarks.advice_overhead [SCENARIO] [--rounds 5]`

The script alternates between `advice="none"` and `advice="quick"` in one process and prints the
median ratio. It exits with code 1 if the ratio exceeds 3.
"""

from __future__ import annotations

import argparse
import statistics
import sys
import time
from pathlib import Path

import netsim

QUICKSTART_PATH = Path(__file__).parents[1] / "scenarios" / "quickstart.yaml"
MAX_OVERHEAD_RATIO = 3.0


def measure_cpu_time_s(scenario: netsim.Scenario, advice: str) -> float:
    """Return the CPU time of one call to `netsim.run`."""
    start_s = time.process_time()
    netsim.run(scenario, advice=advice)
    return time.process_time() - start_s


def main() -> int:
    """Print the overhead and return the exit code."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("scenario", nargs="?", default=QUICKSTART_PATH)
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    scenario = netsim.load(options.scenario)
    measure_cpu_time_s(scenario, "quick")  # The first call loads the compiled code.
    pairs = [
        (measure_cpu_time_s(scenario, "none"), measure_cpu_time_s(scenario, "quick"))
        for _ in range(options.rounds)
    ]
    ratio = statistics.median(quick / none for none, quick in pairs)
    none_s, quick_s = (min(times) for times in zip(*pairs, strict=True))
    print(f"Advice takes {ratio:.2f}x the CPU time ({quick_s:.2f} s with, {none_s:.2f} s without)")
    return int(ratio > MAX_OVERHEAD_RATIO)


if __name__ == "__main__":
    sys.exit(main())
