"""What the uncertainty of stage costs makes of an answer: little where services work long, much where the network is all there is."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from netsim.core.data_files import extract_values, load_data_table
from netsim.core.units import format_exact_duration
from netsim.network.linux.host_profile import CONFIDENCE_LEVELS, STAGE_DESCRIPTIONS
from netsim.network.model.entities import Model
from netsim.results.metrics.workloads import WorkloadNumbers

#: Below this share of a median, what stages cost is not worth a word.
WORTH = 0.1
#: Digits of the times that are told.
DIGITS = 2


def cost_ranges(model: Model, workloads: Mapping[str, WorkloadNumbers]) -> list[str]:
    """A sentence for each workload whose median hangs on what the network's stages cost, with the range that follows from their
    confidences (all of them cheaper, or all dearer)."""
    factors, ranges = _factors(model), []
    for name, numbers in workloads.items():
        median = numbers.latency_s["p50"].value
        parts = {
            stage: each.value or 0.0 for stage, each in numbers.attribution.get("p50", {}).items()
        }
        own = {stage: seconds for stage, seconds in parts.items() if stage in factors}
        if not median or sum(own.values()) < WORTH * median:
            continue
        less = median - sum(seconds * (1 - 1 / factors[stage]) for stage, seconds in own.items())
        more = median + sum(seconds * (factors[stage] - 1) for stage, seconds in own.items())
        most = max(own, key=own.__getitem__)
        ranges.append(
            f"{name}: {100 * sum(own.values()) / median:.0f} % of a request's {_text(median)} (median) is what the network's stages "
            f"cost, most of all {most}. By how sure these costs are it may be {_text(less)} to {_text(more)}; measure your own where "
            "that matters (benchmarks/lab/stages.py)."
        )
    return ranges


def _factors(model: Model) -> dict[str, float]:
    """By stage, on the node whose profile is least sure of it."""
    ratios = extract_values(load_data_table("confidence.yaml"))
    profiles = {node.profile.name: node.profile for node in model.nodes.values()}.values()
    return {
        stage: ratios[_least(profile.cost(stage).confidence for profile in profiles)]
        for stage in STAGE_DESCRIPTIONS
    }


def _least(confidences: Iterable[str]) -> str:
    return max(confidences, key=CONFIDENCE_LEVELS.index)


def _text(seconds: float) -> str:
    ps = seconds * 1e12
    return format_exact_duration(int(float(f"{ps:.{DIGITS}g}")))
