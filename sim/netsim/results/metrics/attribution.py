"""Splits a latency percentile into the stages of the request's path."""

from __future__ import annotations

import math

import numpy as np

from netsim.core.time_units import PS_PER_S
from netsim.results.records.latency import compute_latency_quantile_ps, find_quantile_bucket
from netsim.results.records.latency_components import LATENCY_COMPONENTS
from netsim.results.records.run_record import WorkloadRecord


def compute_latency_breakdown_s(record: WorkloadRecord, quantile: float) -> dict[str, float] | None:
    """Return the seconds that a request at a latency quantile spends in each stage.

    The split is the average over the requests in the histogram bucket that contains the quantile,
    scaled so that it adds up to the quantile itself.

    Returns:
        Seconds by latency component, or None if no request completed.
    """
    latency_ps = compute_latency_quantile_ps(record, quantile)
    if latency_ps is None:
        return None
    counts = np.append(record.used_counts, len(record.unserved_ages_ps))
    row = find_quantile_bucket(counts, quantile)
    # The requests that never finished have no breakdown.
    components_ps = record.components_ps[row].tolist() if row < len(record.used_buckets) else []
    total_ps = math.fsum(components_ps)
    if total_ps <= 0:
        return {"other": latency_ps / PS_PER_S}
    scale = latency_ps / total_ps / PS_PER_S
    pairs = zip(LATENCY_COMPONENTS, components_ps, strict=True)
    split_s = {name: time_ps * scale for name, time_ps in pairs if time_ps}
    return dict(sorted(split_s.items()))
