"""Report text for the availability, and for what uses up the error budget."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.core.formatting import (
    MAX_SHARE_WITH_NINES,
    format_number,
    format_share,
    join_with_conjunction,
)
from netsim.report.messages import render
from netsim.report.presentation.case_names import label_class
from netsim.report.presentation.phrases import format_seconds, to_sentence
from netsim.report.presentation.verdict import find_absolute_threshold_for_metric
from netsim.report.presentation.view import AvailabilityView, BudgetRow, Detail
from netsim.results.result import ResultData
from netsim.results.schema.availability import Availability

S_PER_MONTH = 30 * 86_400
_PLURAL_BY_KIND = {
    "node": "node crashes",
    "zone": "lost zones",
    "spine": "lost spines",
    "external": "external outages",
    "update": "updates",
    "drain": "drains",
    "cold_start": "cold starts",
}


def describe_availability(result: ResultData) -> list[AvailabilityView]:
    """Describe the availability of each workload, the lowest first."""
    ranked = sorted(result.summary.availability.items(), key=lambda item: item[1].value or 0)
    return [_describe(result, *each) for each in ranked]


def _describe(result: ResultData, name: str, found: Availability) -> AvailabilityView:
    parts = [
        (
            f"{label_class(x)}, until the repair" if x.lasts_until_repair else label_class(x),
            f"{format_number(x.per_year, 2)} per year",
            x.unavailability,
        )
        for x in found.events
    ]
    parts.append(("errors with all nodes up", "all the time", found.usual_error_rate))
    total = found.unavailability
    threshold = find_absolute_threshold_for_metric(result, f"{name}.availability")
    budget = 1 - threshold.limit if threshold else 0.0
    downtime = format_seconds(total * S_PER_MONTH)
    is_known = found.value is not None or format_share(found.high) != format_share(1.0)
    if not is_known:
        value = downtime = "unknown"
    elif found.value is None:
        value = f"at most {format_share(found.high)}"
        downtime = f"over {downtime}"
    elif found.caveat:
        value = f"~{format_share(found.value)}"
    elif MAX_SHARE_WITH_NINES < found.value < 1:
        value = f"over {format_share(MAX_SHARE_WITH_NINES)}"
    else:
        value = format_share(found.value)
    interval = f"range {format_share(found.low)} to {format_share(found.high)}"
    return AvailabilityView(
        name,
        value,
        downtime,
        "" if found.value is None else interval,
        "the error budget" if budget else "the downtime",
        [
            BudgetRow(
                label, frequency, format_seconds(share * S_PER_MONTH), share / (budget or total)
            )
            for label, frequency, share in sorted(parts, key=lambda each: -each[2])
            if share
        ],
        is_known,
        format_seconds(budget * S_PER_MONTH) if budget else "",
    )


def list_availability_notes(result: ResultData) -> Iterator[str]:
    """Yield a sentence on each thing that the availability leaves out or assumes."""
    if not (found := list(result.summary.availability.values())):
        return
    missing = dict.fromkeys(label_class(case) for each in found for case in each.missing)
    if missing:
        names = join_with_conjunction([f'"{label}"' for label in missing], limit=3)
        yield f"A figure needs full runs of {names}. Use --failure-matrix."
    if kinds := found[0].kinds_without_rate:
        names = join_with_conjunction(map(_PLURAL_BY_KIND.get, kinds))
        yield to_sentence(f"{names} have no rate, and are left out")
    caveats = (each.caveat for each in found if each.caveat)
    for caveat in dict.fromkeys(x for x in caveats if x.code != "matrix.no_figure"):
        yield f"This is uncertain: {render(caveat)}."
    yield Detail(
        "Each event happens at the peak load. A minute in which half of the requests fail "
        "counts as half a minute of downtime."
    )
