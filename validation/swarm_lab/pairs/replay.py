"""Simulates a recorded case, and compares the failed requests of each stream."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple
from unittest.mock import patch

from netsim.core.time_units import PS_PER_S
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.simulation.controlplane import swarm
from netsim.simulation.controlplane.managers import raft
from netsim.simulation.run import SimulationRun
from validation.swarm_lab.pairs.cases import TIMEOUT_S, Case, build_case_model

RUNS = 8
#: A stream agrees if it is within this factor, or this many requests, of the range of the runs.
MAX_FACTOR = 1.5
MAX_DIFFERENCE = 5
#: A script started the nodes of the labs one after the other, so their timers were nearly in step.
LAB_JOIN_SPACING_PS = 2 * PS_PER_S


class Miss(NamedTuple):
    """The failed requests of a stream that disagrees, in each real trial and each simulated run."""

    trials: list[int]
    runs: list[int]

    @property
    def is_false_pass(self) -> bool:
        """Whether every run had next to no failures, unlike a trial."""
        return max(self.runs) <= MAX_DIFFERENCE < max(self.trials)


def simulate(case: Case, run_count: int = RUNS) -> Iterator[dict[str, int]]:
    """Yield the failed requests of each run by stream. As in the lab, node-1 leads at first."""
    model = build_case_model(case)
    counted_ps = model.scenario.duration - TIMEOUT_S * PS_PER_S
    constants = replace(load_swarm_constants(), join_spacing_ps=LAB_JOIN_SPACING_PS)
    for number in range(run_count):
        with (
            patch.object(raft, "draw_first_leader", lambda _, members: members[0]),
            patch.object(swarm, "load_swarm_constants", lambda: constants),
        ):
            run = SimulationRun(model, 1, number, may_lag=True)
            record = run.run()
        failed = {}
        for name, each in record.workloads.items():
            bucket_count = counted_ps // each.outage_bucket_duration_ps
            failed[name] = int(each.started_and_failed_by_outage_bucket[:bucket_count, 1].sum())
        assert run.data_plane is not None
        run.data_plane.release_memory()
        yield failed


def agrees(measured: int, runs: list[int]) -> bool:
    """Return whether the failed requests of a trial are near the range of the simulated runs."""
    lowest = min(min(runs) / MAX_FACTOR, min(runs) - MAX_DIFFERENCE)
    highest = max(max(runs) * MAX_FACTOR, max(runs) + MAX_DIFFERENCE)
    return lowest <= measured <= highest


def find_misses(case: Case, run_count: int = RUNS) -> dict[str, Miss]:
    """Return the streams that disagree in any trial, each with the figures of both sides.

    More runs only widen a range, so they end as soon as all streams agree.
    """
    runs_by_stream: dict[str, list[int]] = defaultdict(list)
    misses: dict[str, Miss] = {}
    for failed in simulate(case, run_count):
        misses = {}
        for name, trials in case.failed.items():
            runs = runs_by_stream[name]
            runs.append(failed[name])
            if not all(agrees(measured, runs) for measured in trials):
                misses[name] = Miss(trials, runs)
        if not misses:
            break
    return misses
