"""Reads the cases and their recordings, and simulates a case in the form of a recording."""

from __future__ import annotations

import json
from collections import Counter
from dataclasses import replace
from functools import cache
from pathlib import Path
from unittest.mock import patch

import numpy as np

from netsim.analysis.inputs.loading import load
from netsim.core.grouping import group_by_key
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.results.records.run_record import RequestOutcome, WorkloadRecord
from netsim.simulation.controlplane import swarm
from netsim.simulation.controlplane.managers import raft
from netsim.simulation.run import SimulationRun
from validation.kernel_lab.topology import Spec
from validation.swarm_lab.pairs.replay import LAB_JOIN_SPACING_PS, RUNS

FOLDER = Path(__file__).parents[2] / "tests" / "data" / "wan"
#: The recordings' word for each event of netsim's timeline.
WORDS = {
    "node down": "down",
    "node ready": "ready",
    "leader elected": "elected",
    "running": "start",
    "shutdown": "die",
}


def get_case_path(case: str) -> Path:
    """Return the scenario file of a case."""
    return FOLDER / "cases" / f"{case}.yaml"


def read_rows(series: str) -> dict[str, list[Spec]]:
    """Return the trials or the runs of a series, such as "known", by case."""
    rows = map(json.loads, (FOLDER / f"{series}.jsonl").read_text().splitlines())
    return group_by_key((row["case"], row) for row in rows if "events" in row)


@cache
def simulate(case: str) -> list[Spec]:
    """Return netsim's runs of a case. As in the lab, manager-1 leads at first."""
    model = build_model(load(get_case_path(case)))
    return [{"case": case} | _run(model, number) for number in range(RUNS)]


def _run(model: Model, number: int) -> Spec:
    constants = replace(load_swarm_constants(), join_spacing_ps=LAB_JOIN_SPACING_PS)
    events = []
    on_member_dead = swarm.SwarmCluster.on_member_dead

    def note_drop(cluster: swarm.SwarmCluster, observers: np.ndarray, member: int) -> None:
        events.append((cluster.env.now, "drop", cluster.underlay.names[member]))
        on_member_dead(cluster, observers, member)

    with (
        patch.object(raft, "draw_first_leader", lambda _, members: members[0]),
        patch.object(swarm, "load_swarm_constants", lambda: constants),
        patch.object(swarm.SwarmCluster, "on_member_dead", note_drop),
    ):
        run = SimulationRun(model, 1, number, keep_requests=True)
        record = run.run()
    duration_s = model.scenario.duration / PS_PER_S
    events += [
        (x["t_s"], WORDS[x["what"]], x["who"]) for x in record.timeline if x["what"] in WORDS
    ]
    row = {
        "events": [f"{at:.1f} {what} {who}" for at, what, who in sorted(events) if at < duration_s]
    }
    for name, workload in record.workloads.items():
        if model.scenario.load[name].bulk:
            row[name] = {"mbit_per_s": workload.goodput_bytes_in_period * 8e-6 / duration_s}
        else:
            row[name] = _summarize_requests(workload)
    if run.data_plane:
        run.data_plane.release_memory()
    return row


def _summarize_requests(workload: WorkloadRecord) -> Spec:
    log = workload.requests
    sent = int(workload.started_and_failed_by_outage_bucket[:, 0].sum())
    times_ps = np.sort((log.finish_ps - log.start_ps)[log.outcome == RequestOutcome.COMPLETED])
    figures = {"sent": sent, "failed": sent - len(times_ps)}
    failed_ps = log.start_ps[log.outcome != RequestOutcome.COMPLETED]
    figures["failed_by_second"] = Counter(map(str, (failed_ps // PS_PER_S).tolist()))
    if len(times_ps):
        percentiles_ps = {p: int(times_ps[len(times_ps) * p // 100]) for p in (50, 99)}
        figures |= {f"p{p}_s": round(x / PS_PER_S, 4) for p, x in percentiles_ps.items()}
    return figures
