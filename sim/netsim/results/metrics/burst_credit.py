"""Burst credit of cards: what is left of it, when it ran out, and how long it lasts at this load."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from netsim.core.stats.intervals import Estimate, estimate_mean
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.network.path.routes import link_specs
from netsim.network.path.stage import LinkSpec
from netsim.results.records.run_record import RunRecord


def compute_burst_credit(model: Model, records: Sequence[RunRecord]) -> list[dict[str, Any]]:
    """``credit`` of ``result.json``: each card direction with burst credit, the one with least left of it first.

    ``out``: replications in which somebody waited for credit; ``out_s``: when first, of those. ``lasts_s``: how long a
    full credit lasts at what was used of it in the whole run; null where it ran out or nothing was used. ``sustained``:
    what is sent over the baseline; above 1 it is not carried for good.
    """
    rows = []
    for station, spec in link_specs(model).items():
        if spec.baseline_bps is None or not spec.credit_bytes:
            continue
        told = [record.stations[station] for record in records if station in record.stations]
        outs = [one.credit_out_ps for one in told if one.credit_out_ps is not None]
        rows.append(
            {
                "station": station,
                "node": told[0].node if told else "",
                "credit_bytes": spec.credit_bytes,
                "baseline_bps": spec.baseline_bps,
                "left_bytes": estimate_mean(one.credit_left_bytes for one in told)
                .within(0, spec.credit_bytes)
                .to_dict(),
                "out": len(outs),
                "out_s": estimate_mean(ps / PS_PER_S for ps in outs).to_dict(),
                "lasts_s": _lasts(station, spec, records).to_dict(),
                "sustained": estimate_mean(_sustained(station, spec, record) for record in records)
                .within(0)
                .to_dict(),
            }
        )
    return sorted(
        rows,
        key=lambda row: (
            -row["out"],
            row["out_s"]["value"] or 0.0,
            row["left_bytes"]["value"] or 0.0,
        ),
    )


def _lasts(station: str, spec: LinkSpec, records: Sequence[RunRecord]) -> Estimate:
    each: list[float | None] = []
    for record in records:
        one = record.stations.get(station)
        if one is None or one.credit_left_bytes is None or one.credit_out_ps is not None:
            return Estimate()
        used = spec.credit_bytes - one.credit_left_bytes
        each.append(spec.credit_bytes / used * record.simulated_ps / PS_PER_S if used else None)
    return estimate_mean(each).within(0)


def _sustained(station: str, spec: LinkSpec, record: RunRecord) -> float | None:
    one = record.stations.get(station)
    if one is None or not spec.baseline_bps:
        return None
    return one.bytes_sent * 8 * PS_PER_S / record.duration_ps / spec.baseline_bps
