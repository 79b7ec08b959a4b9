"""What advice costs: a scenario with and without it, turn by turn in one warm process.

    python benchmarks/advice.py [scenarios/quickstart.yaml] [--rounds 5]

One line: the processor time of ``--advice quick`` over that of ``--advice none`` (median of the rounds), and both in seconds. Exit
status 1 beyond 3 times as much.
"""

from __future__ import annotations

import argparse
import statistics
import sys
import time
from pathlib import Path

import netsim

QUICKSTART = Path(__file__).parents[1] / "scenarios" / "quickstart.yaml"
MOST = 3.0


def cost_s(scenario: netsim.Scenario, advice: str) -> float:
    """Processor time of one run."""
    began = time.process_time()
    netsim.run(scenario, advice=advice)
    return time.process_time() - began


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("scenario", nargs="?", default=QUICKSTART)
    parser.add_argument("--rounds", type=int, default=5)
    asked = parser.parse_args()
    scenario = netsim.load(asked.scenario)
    cost_s(scenario, "quick")  # compiled code is loaded as it is first used
    pairs = [(cost_s(scenario, "none"), cost_s(scenario, "quick")) for _ in range(asked.rounds)]
    ratio = statistics.median(quick / none for none, quick in pairs)
    none_s, quick_s = (min(times) for times in zip(*pairs, strict=True))
    print(
        f"{ratio:.2f} times the processor time: {quick_s:.2f} s with advice, {none_s:.2f} s without"
    )
    return int(ratio > MOST)


if __name__ == "__main__":
    sys.exit(main())
