"""Measures how often each condition of the hot compiled code is true, and prints that as JSON.

Usage: `python -m tools.branch_weights > FILE`. See `netsim.core.jit.branch_weights`.
"""

from __future__ import annotations

import ast
import json
from collections import defaultdict

import numpy as np

import netsim
from netsim.core.jit import code_cache, compiled
from netsim.core.jit.branch_weights import SCALE
from netsim.core.jit.branches import BranchEmitter
from netsim.network.build import build_model
from netsim.simulation.run import simulate
from tools.tables import ROOT

#: Each scenario counts the same, whatever its length. Together they use the common features.
SETTINGS_BY_SCENARIO = {
    "scenarios/quickstart.yaml": {"duration": "10s"},
    "scenarios/datacenter.yaml": {"duration": "1s"},
    "benchmarks/scenarios/busy-swarm.yaml": {"duration": "3s"},
    "benchmarks/scenarios/network-heavy.yaml": {"duration": "1s"},
    "benchmarks/scenarios/one-application.yaml": {"duration": "3s"},
    "benchmarks/scenarios/racks.yaml": {"duration": "2s"},
    "benchmarks/scenarios/small-shop.yaml": {"duration": "10s"},
}
MAX_CONDITIONS = 1 << 14
#: Conditions that are tested less often than this, as a share of all tests, get no weight.
MIN_SHARE = 1e-6


class BranchCounter:
    """Makes all code that is compiled from now on count the outcomes of its conditions."""

    def __init__(self) -> None:
        self.counts = np.zeros((MAX_CONDITIONS, 2), np.int64)  # False and true.
        self.rows: dict[tuple[str, str], int] = {}
        compiled.CODE_CACHE_DIR = None  # The code has this process's addresses in it.
        code_cache.BUNDLED_CODE_DIR = ""
        BranchEmitter.weigh_branch = lambda *arguments: self._emit_count(*arguments)

    def _emit_count(self, body: BranchEmitter, condition: str, node: ast.expr) -> str:
        row = self.rows.setdefault((body.function.__name__, ast.unparse(node)), len(self.rows))
        index = body.emit(f"zext i1 {condition} to i64")
        start = body.emit(f"inttoptr i64 {self.counts[row].ctypes.data} to ptr")
        pointer = body.emit(f"getelementptr i64, ptr {start}, i64 {index}")
        count = body.emit(f"load i64, ptr {pointer}")
        body.lines.append(f"store i64 {body.emit(f'add i64 {count}, 1')}, ptr {pointer}")
        return ""


def measure_weights() -> dict[str, dict[str, int]]:
    """Simulate each scenario once, and return the weights by function and condition."""
    counter = BranchCounter()
    shares = np.zeros(counter.counts.shape)
    for file, settings in SETTINGS_BY_SCENARIO.items():
        scenario = netsim.load(ROOT / file, settings)
        counter.counts[:] = 0
        simulate(scenario, build_model(scenario), 1, 0, is_trial=True)
        shares += counter.counts / counter.counts.sum()
    weights: dict[str, dict[str, int]] = defaultdict(dict)
    for (function, condition), row in counter.rows.items():
        if shares[row].sum() >= MIN_SHARE * len(SETTINGS_BY_SCENARIO):
            weights[function][condition] = round(SCALE * shares[row, 1] / shares[row].sum())
    return weights


if __name__ == "__main__":
    print(json.dumps(measure_weights(), indent=0, sort_keys=True))
