"""Fits the unit costs of the measure of work, and shows how well it predicts the CPU time.

Usage: `python -m benchmarks.fit_work SCENARIO...`

Each scenario gets a default answer with one job and without the cache of runs. A run is charged the
CPU time since the one before, so that building its model and judging it count too. The printed
costs belong into `sim/netsim/data/run_costs.yaml`. Use an idle machine, and swarms of all sizes.
"""

from __future__ import annotations

import argparse
import time
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple
from unittest import mock

import numpy as np
from scipy.optimize import nnls

import netsim
from netsim.analysis.experiment.run_store import Order, RunStore
from netsim.results.records.run_record import RunRecord
from netsim.simulation.runner.precompile import precompile_engine
from netsim.simulation.runner.work import RunSize, measure_run


class TimedRun(NamedTuple):
    """The counts of one run, and the CPU time that it took."""

    size: RunSize
    cpu_s: float


def time_runs(scenario: Path) -> list[TimedRun]:
    """Return every run of a scenario's default answer."""
    runs = []
    fetch_run = RunStore.fetch_run
    last_s = time.process_time()

    def fetch_and_time(store: RunStore, order: Order, likely: Sequence[Order] = ()) -> RunRecord:
        nonlocal last_s
        record = fetch_run(store, order, likely)
        now_s = time.process_time()
        runs.append(TimedRun(measure_run(order.job.model, record), now_s - last_s))
        last_s = now_s
        return record

    with mock.patch.object(RunStore, "fetch_run", fetch_and_time):
        netsim.run(scenario, effort="quick", execution=netsim.Execution(jobs=1, cache=False))
    return runs


def fit_unit_costs(runs: Sequence[TimedRun]) -> dict[str, float]:
    """Return the non-negative cost of each item, by least squares of the relative errors."""
    items = list(runs[0].size.count_items())
    counts = np.array([list(run.size.count_items().values()) for run in runs])
    # The errors are relative to the predicted time. The measured one would favor low costs.
    scale_s = np.array([run.size.work_s for run in runs])
    cpu_s = np.array([run.cpu_s for run in runs])
    costs, _ = nnls(counts / scale_s[:, None], cpu_s / scale_s)
    return {f"{item}_s": float(cost) for item, cost in zip(items, costs, strict=True)}


def main() -> None:
    """Time the scenarios, and print their work and the fitted costs."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("scenarios", nargs="+", type=Path)
    precompile_engine(everything=True)
    all_runs = []
    for scenario in parser.parse_args().scenarios:
        runs = time_runs(scenario)
        work_s = sum(run.size.work_s for run in runs)
        cpu_s = sum(run.cpu_s for run in runs)
        print(f"{scenario}: work {work_s:.1f} s, CPU time {cpu_s:.1f} s", flush=True)
        all_runs += runs
    for name, cost in fit_unit_costs(all_runs).items():
        print(f"{name}: {cost:.2g}")


if __name__ == "__main__":
    main()
