"""Network burst credit of cloud instances: how much is left, and how long it lasts."""

from __future__ import annotations

from collections.abc import Sequence

from netsim.core.stats.intervals import Estimate, estimate_mean
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.network.path.routes import build_link_specs_by_resource_name
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.resources import BurstCreditMetrics


def compute_nic_burst_credit_metrics(
    model: Model, records: Sequence[RunRecord]
) -> list[BurstCreditMetrics]:
    """Compute how much network burst credit each NIC direction has left, and when it runs out.

    Burst credit is the number of bytes that a cloud instance may transfer above its baseline rate.
    NICs without such a credit are left out.

    Args:
        model: The simulated system.
        records: Its complete runs.

    Returns:
        The metrics, starting with the NIC whose credit runs out most often and soonest.
    """
    nics = []
    for name, spec in build_link_specs_by_resource_name(model).items():
        if not spec.baseline_bps or not spec.credit_bytes:
            continue
        links = [record.resources[name] for record in records if name in record.resources]
        exhausted_ps = [
            link.credit_exhausted_at_ps for link in links if link.credit_exhausted_at_ps is not None
        ]
        remaining_bytes = estimate_mean(link.burst_credit_left_bytes for link in links)
        rates_bps = [link.bytes_sent * 8 * PS_PER_S / records[0].duration_ps for link in links]
        nics.append(
            BurstCreditMetrics(
                resource=name,
                node=links[0].node if links else "",
                credit_bytes=spec.credit_bytes,
                baseline_bps=spec.baseline_bps,
                remaining_bytes=remaining_bytes.clip(0, spec.credit_bytes),
                exhausted_runs=len(exhausted_ps),
                exhausted_at_s=estimate_mean(time_ps / PS_PER_S for time_ps in exhausted_ps),
                lasts_s=_estimate_credit_lifetime_s(name, spec.credit_bytes, records),
                baseline_ratio=estimate_mean(rate / spec.baseline_bps for rate in rates_bps).clip(
                    0
                ),
            )
        )
    return sorted(
        nics,
        key=lambda nic: (
            -nic.exhausted_runs,
            nic.exhausted_at_s.value or 0.0,
            nic.remaining_bytes.value or 0.0,
        ),
    )


def _estimate_credit_lifetime_s(
    name: str, credit_bytes: int, records: Sequence[RunRecord]
) -> Estimate:
    """Extrapolate the seconds until a NIC would use up its full network burst credit.

    The estimate is empty if the credit already ran out during a run.
    """
    lifetimes_s = []
    for record in records:
        link = record.resources.get(name)
        if (
            link is None
            or link.burst_credit_left_bytes is None
            or link.credit_exhausted_at_ps is not None
        ):
            return Estimate()
        if used_bytes := credit_bytes - link.burst_credit_left_bytes:
            lifetimes_s.append(credit_bytes / used_bytes * record.simulated_ps / PS_PER_S)
    return estimate_mean(lifetimes_s).clip(0)
