"""Bulk transfers: how long all of one took, and how fast it was in that time."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from netsim.core.time_units import PS_PER_S
from netsim.results.metrics.latency import max_ps
from netsim.results.records.run_record import WorkloadRecord


def transfer_samples(
    parts: Sequence[WorkloadRecord], start_ps: int, duration_ps: int
) -> dict[str, list[float | None]]:
    """For each replication ``took_s``, from its start until its last flow ended (None: it had not), and ``speed_bps``, what
    arrived over that time, or over the time until the end of the run."""
    times = [_active_ps(part, start_ps, duration_ps) for part in parts]
    return {
        "took_s": [
            None if ps is None or part.fates[:, -1].any() else ps / PS_PER_S
            for part, ps in zip(parts, times, strict=True)
        ],
        "speed_bps": [
            None if ps is None else part.goodput_bytes_in_period * 8 * PS_PER_S / ps
            for part, ps in zip(parts, times, strict=True)
        ],
    }


def _active_ps(part: WorkloadRecord, start_ps: int, duration_ps: int) -> int | None:
    """How long any flow was under way; None if none began. A failed one ended at the end of its time slice, or before."""
    fates = part.fates.sum(axis=0)
    if not fates.any():
        return None
    if fates[-1]:
        return max(duration_ps - start_ps, 1)
    if fates[1:].any():
        last = int(np.flatnonzero(part.ended[:, :2].any(axis=1)).max(initial=0))
        return max((last + 1) * part.slice_ps - start_ps, 1)
    return max_ps(part)
