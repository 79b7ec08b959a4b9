"""Translates the uncertainty of the network stages' CPU costs into a range for the latency."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from netsim.core.data_files import extract_data_table_values, load_data_table
from netsim.core.messages import Message, message
from netsim.network.linux.host_profile import CONFIDENCE_LEVELS, STAGE_DESCRIPTIONS
from netsim.network.model.entities import Model
from netsim.results.schema.workloads import WorkloadMetrics

#: The range is only reported if the stages account for at least this fraction of the median.
MIN_NETWORK_LATENCY_FRACTION_TO_REPORT = 0.1


def describe_latency_uncertainty(
    model: Model, workloads: Mapping[str, WorkloadMetrics]
) -> Iterator[Message]:
    """Yield how far each workload's median latency may be off due to uncertain network costs.

    The ends of the range assume that all stages are cheaper, or all more expensive, than the host
    profile says.
    """
    factors = _get_stage_cost_uncertainty_factors(model)
    for name, workload in workloads.items():
        median_s = workload.latency_s["p50"].value
        stages_s = {
            stage: time_s.value or 0.0
            for stage, time_s in workload.attribution["p50"].items()
            if stage in factors
        }
        network_s = sum(stages_s.values())
        if median_s and network_s >= MIN_NETWORK_LATENCY_FRACTION_TO_REPORT * median_s:
            other_s = median_s - network_s
            yield message(
                "validity.cost_range",
                workload=name,
                fraction=network_s / median_s,
                median_s=median_s,
                stage=max(stages_s, key=stages_s.__getitem__),
                low_s=other_s + sum(stages_s[stage] / factors[stage] for stage in stages_s),
                high_s=other_s + sum(stages_s[stage] * factors[stage] for stage in stages_s),
            )


def _get_stage_cost_uncertainty_factors(model: Model) -> dict[str, float]:
    """Return the factor by which the CPU cost of each network stack stage may be wrong.

    If the nodes have different host profiles, the least certain profile counts.
    """
    factor_by_confidence = extract_data_table_values(load_data_table("confidence.yaml"))
    profiles = {node.profile.name: node.profile for node in model.nodes.values()}.values()
    return {
        stage: factor_by_confidence[
            max(
                (profile.cost(stage).confidence for profile in profiles),
                key=CONFIDENCE_LEVELS.index,
            )
        ]
        for stage in STAGE_DESCRIPTIONS
    }
