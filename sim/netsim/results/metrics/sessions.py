"""The metrics of sessions: how many were lost, for how long, and how fast they came back."""

from __future__ import annotations

from collections.abc import Sequence
from statistics import fmean

from netsim.core.stats.intervals import estimate_mean
from netsim.results.impact.sessions import (
    find_peak_reconnects_per_s,
    measure_disconnected_share,
    measure_session_disconnections,
)
from netsim.results.records.run_record import (
    RunRecord,
)
from netsim.results.schema.sessions import SessionMetrics


def compute_session_metrics(name: str, records: Sequence[RunRecord]) -> SessionMetrics:
    """Compute the disconnection and reconnection metrics of a workload's long-lived connections.

    `name` is the name of the workload. The metrics are averaged over the runs in `records`.
    """
    runs = [measure_session_disconnections(record, name) for record in records]
    shares = [measure_disconnected_share(record, name, record.duration_ps) for record in records]
    return SessionMetrics(
        sessions=runs[0].session_count,
        connected=estimate_mean(1 - share for share in shares).clip(0, 1),
        disconnections=estimate_mean(len(run.lengths_s) for run in runs).clip(0),
        disconnected_s={
            "mean": estimate_mean(fmean(run.lengths_s or [0]) for run in runs).clip(0),
            "max": estimate_mean(max(run.lengths_s, default=0) for run in runs).clip(0),
        },
        peak_reconnects_per_s=estimate_mean(
            find_peak_reconnects_per_s(run.attempts_by_bucket) for run in runs
        ).clip(0),
        connections_by_task=records[0].sessions[name].connections_by_task,
    )
