"""Measures whether stopping early keeps the coverage of the 95% confidence intervals.

The scenario is an M/M/1 queue, whose mean response time is known. It is treated as a large
scenario. Its first short runs reach the target precision for only some of the seeds, which is the
hardest case: stopping then favors the intervals that are narrow by chance.
"""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path
from unittest import mock

import netsim
from netsim.analysis.experiment import short_runs
from netsim.analysis.experiment.allowances import load_allowances
from netsim.scenario.schema.root import Scenario

SINGLE_QUEUE = """netsim: 1
nodes: {node: {role: manager, profile: zero.yaml, nic: {rate: 1000Gbit}}}
outside: {rtt: 0s}
fabric: {latency: 0s}
services:
  web:
    ports: [{published: 80, target: 80, mode: host}]
    work: {cpu: 0s, io_wait: {exponential: {mean: 100us}}, workers: 1}
load:
  users:
    {from: outside, to: 'web:80', rate: 4000/s, request_size: 1B, response_size: 1B,
     connection: {pool: 200}}
"""
#: 1 / (service rate - arrival rate)
MEAN_LATENCY_S = 1 / (10_000 - 4000)


def load_single_queue(folder: Path, overrides: dict[str, str] | None = None) -> Scenario:
    """Write the scenario and a host profile without CPU costs to a folder, and load it."""
    (folder / "zero.yaml").write_text("name: free\nbase: zero\n")
    (folder / "queue.yaml").write_text(SINGLE_QUEUE)
    return netsim.load(folder / "queue.yaml", overrides=overrides)


def count_covering_intervals(folder: Path, seeds: Iterable[int]) -> tuple[int, int]:
    """Return for how many seeds the interval covers the true mean, and how many stopped early."""
    scenario = load_single_queue(folder)
    covering = 0
    stopped_early = 0
    with (
        mock.patch.dict(vars(load_allowances()), large_scenario_events=0),
        mock.patch.object(short_runs, "EXPENSIVE_EVENTS", 0),
    ):
        for seed in seeds:
            result = netsim.run(scenario, seed=seed, effort="verdict")
            mean = result.workload_metrics["users"].latency_s["mean"]
            covering += (mean.low or 0) <= MEAN_LATENCY_S <= (mean.high or 0)
            stopped_early += result.manifest.precision is not None
    return covering, stopped_early
