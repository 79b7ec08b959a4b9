"""Where a latency comes from: the mean split of the requests around a quantile, stage by stage."""

from __future__ import annotations

import math

import numpy as np

from netsim.core.time_units import PS_PER_S
from netsim.results.metrics.latency import bucket_of, quantile_ps
from netsim.results.records.latency_components import LATENCY_COMPONENTS
from netsim.results.records.run_record import WorkloadRecord

#: Time that no stage accounts for; there is none as long as splits sum to the latency.
OTHER = "other"


def attribution(record: WorkloadRecord, q: float) -> dict[str, float] | None:
    """Seconds by stage (``queue:<kind>`` for waiting) of the requests at the q-quantile of the latency.

    The mean split of the completed requests whose latency lies in the histogram bucket that holds
    the quantile, scaled so that it sums to the quantile itself. None if nothing completed.
    """
    latency_ps = quantile_ps(record, q)
    if latency_ps is None:
        return None
    row = record.parts[bucket_of(record.histogram.sum(axis=0), q)]
    total = math.fsum(row)
    if total <= 0:
        return {OTHER: latency_ps / PS_PER_S}
    scale = latency_ps / total / PS_PER_S
    shares = {LATENCY_COMPONENTS[k]: float(row[k]) * scale for k in np.flatnonzero(row)}
    assert math.isclose(math.fsum(shares.values()), latency_ps / PS_PER_S, rel_tol=1e-9)
    return dict(sorted(shares.items()))
