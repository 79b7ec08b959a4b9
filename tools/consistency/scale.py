"""Compares the default answers for large swarms with long plain runs.

Usage: `python -m tools.consistency.scale FILE...`

Such swarms get short runs and a low-precision search. The plain runs have neither. The files need
a constant load. `tools.consistency.large_failover` checks their failure matrix.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence

import netsim
from tools.consistency.claims import Figure, Observation
from tools.consistency.long_run import SEED_OFFSET

TOLERANCE = 0.1
SAME_P99 = Figure("the p99 is within 10%")
SAME_MAX_LOAD = Figure("the max load is within 10%")


def _run_long(file: str, load: float) -> netsim.Result:
    scenario = netsim.load(file, netsim.Overrides({"duration": "30s"}, load=load))
    return netsim.run(scenario, runs=3, seed=SEED_OFFSET, effort="verdict")


def _is_sustained(result: netsim.Result) -> bool:
    """Go by the values, because three runs decide no load that is this close to the limit."""
    return all(x.status == "pass" or (x.margin or 0) > 0 for x in result.thresholds)


def check_file(file: str) -> Iterator[Observation]:
    """Check the p99 of each workload, and the max load."""
    result = netsim.run(file, effort="quick")
    plain = _run_long(file, 1)
    for name in result.workload_metrics:
        p99, exact = (x.workload_metrics[name].latency_s["p99"].value for x in (result, plain))
        yield SAME_P99.observe(abs(p99 / exact - 1) <= TOLERANCE, f"{name} {p99} {exact}")
    factor = result.summary.capacity.factor
    ends = [_is_sustained(_run_long(file, factor.value / (1 + x))) for x in (TOLERANCE, -TOLERANCE)]
    yield SAME_MAX_LOAD.observe(ends == [True, False], f"{factor} {ends}")


def main(files: Sequence[str]) -> int:
    """Print every observation of each scenario file, and return 1 if any fails."""
    misses = 0
    for file in files:
        for each in check_file(file):
            print(
                f"{'ok' if each.value else 'NOT':4}{file}: {each.figure}: {each.detail}", flush=True
            )
            misses += not each.value
    return int(misses > 0 or not files)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
