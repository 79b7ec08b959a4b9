"""The figures in a row of the failure matrix.

They have two significant digits. For errors that do not end, a duration or a count would only
reflect the length of the run, so the share of the requests takes their place.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from statistics import fmean

from netsim.core.criteria import MAX_NEGLIGIBLE_FAILURES
from netsim.core.formatting import MISSING_VALUE_TEXT, format_count, format_percent
from netsim.core.stats.mser import find_mser_truncation
from netsim.report.presentation.events import WORK_NOUNS
from netsim.report.presentation.phrases import format_seconds, join_range, round_to_two_digits
from netsim.report.presentation.view import ImpactFigure
from netsim.results.schema.base import SampledEstimate
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.workloads import WorkloadMetrics

#: The state that an event leaves is read from this many of the last steps of its timeline.
FINAL_STEP_COUNT = 6
_STARTING_PHASES = ("restart_delay", "image_pull", "start", "readiness")
_NO_FIGURE = ImpactFigure(MISSING_VALUE_TEXT, "")


def name_work(row: FailureImpact) -> str:
    """Return a noun for most of what has failed, such as "request"."""
    return WORK_NOUNS[max(WORK_NOUNS, key=row.count_failed)]


def count_failures(row: FailureImpact) -> int:
    """Return the mean number of failures, as reports show it."""
    return round(round_to_two_digits(row.failed.value or 0))


def has_client_figures(row: FailureImpact) -> bool:
    """Return whether a row's errors were counted. An outage that takes the clients has none."""
    is_unobserved = (row.is_ongoing or row.has_few_requests) and not row.failed.value
    return row.is_tested and row.method != "screened" and not is_unobserved


def is_lower_bound(row: FailureImpact) -> bool:
    """Return whether work would go on failing after the runs, or their steps, have ended."""
    return row.has_lasting_errors or row.result == Outcome.UNFINISHED or row.method == "partial"


def format_lasting_share(row: FailureImpact, workloads: Mapping[str, WorkloadMetrics]) -> str:
    """Return the share of all requests that keep failing, such as `5%`, or "" if it is unknown."""
    if not (row.is_ongoing and row.error_rates and name_work(row) == "request"):
        return ""
    if not any(harm.is_ongoing for harm in row.harms):
        return ""  # The runs ended before an overload failed requests.
    if row.phases and row.phases[-1].kind in _STARTING_PHASES:
        return ""  # Some of the errors were about to end.
    # Other services may have come back only in the first of these steps.
    final_rates = row.error_rates[-FINAL_STEP_COUNT:]
    share = fmean(final_rates[find_mser_truncation(final_rates) :])
    if row.workloads_left_out:
        included = [x.sent for name, x in workloads.items() if name not in row.workloads_left_out]
        share *= sum(included) / max(1, sum(each.sent for each in workloads.values()))
    if not share:
        return ""
    return format_percent(share, 1)


def format_error_duration(row: FailureImpact) -> ImpactFigure:
    """Return how long clients see errors, such as `35 s` or `until fixed`."""
    if row.has_lasting_errors:
        return ImpactFigure("until fixed", "")
    if not has_client_figures(row):
        return _NO_FIGURE
    if row.errors_for_s.value:
        return _format_estimate(row, row.errors_for_s, format_seconds)
    if (row.failed.value or 0) > MAX_NEGLIGIBLE_FAILURES:
        return ImpactFigure("sporadic", "(under 1% fail)")
    is_whole = row.method == "simulated" and not is_lower_bound(row)
    return ImpactFigure("0 s", "") if is_whole else _NO_FIGURE


def format_failures(row: FailureImpact, workloads: Mapping[str, WorkloadMetrics]) -> ImpactFigure:
    """Return how much work fails, such as `4,800` or, if the errors do not end, `33%`."""
    if share := format_lasting_share(row, workloads):
        return ImpactFigure(share, "")
    if _has_unobserved_overload(row):
        return _NO_FIGURE if row.method == "screened" else ImpactFigure("rising", "")
    if not has_client_figures(row):
        return _NO_FIGURE
    if row.method == "partial" and not count_failures(row):
        return ImpactFigure(f"0 in {format_steps(row)}", "")
    if not row.failed.value:
        return ImpactFigure("0", "")
    if not count_failures(row):
        return ImpactFigure("under 1", "")
    figure = _format_estimate(row, row.failed, _format_count)
    noun = name_work(row)
    text = figure.value
    if noun != "request":
        ending = "" if text == "1" else "s"
        text += f" {noun.split()[-1]}{ending}"
    if row.steps:
        text += f", in {format_steps(row)}"
    return figure._replace(value=text)


def format_steps(row: FailureImpact) -> str:
    """Return how much of its event a partial row covers, such as `3 of 500 steps`."""
    done, total = row.steps or (0, 0)
    return f"{done:,} of {total:,} steps"


def _has_unobserved_overload(row: FailureImpact) -> bool:
    """Return whether the runs ended before the overload that an event leaves failed requests."""
    is_unobserved = row.is_ongoing and not any(harm.is_ongoing for harm in row.harms)
    if not (is_unobserved and row.screening) or row.screening.services_down:
        return False
    return row.screening.utilization > 1


def _format_count(count: float) -> str:
    return f"{round_to_two_digits(count):,.0f}"


def _format_estimate(
    row: FailureImpact, estimate: SampledEstimate, format_value: Callable[[float], str]
) -> ImpactFigure:
    value, low, high = (format_value(x or 0) for x in (estimate.value, estimate.low, estimate.high))
    if row.method == "partial":
        return ImpactFigure(f"at least {value}", "")
    if is_lower_bound(row):
        return ImpactFigure(f"over {value}", "")
    if not row.has_interval:
        runs = format_count(len(row.failed.samples), "run")
        return ImpactFigure(value, f"({runs}, {join_range(low, high)})")
    return ImpactFigure(value, f"(95% CI {join_range(low, high)})" if low != high else "")
