"""The figures in a row of the failure matrix.

They have two significant digits. The failures are those that rank the row: what clients lose in the
30 minutes after the event.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

from netsim.core.criteria import MAX_NEGLIGIBLE_FAILURES
from netsim.core.formatting import (
    MISSING_VALUE_TEXT,
    format_count,
    format_percent,
    join_with_conjunction,
)
from netsim.report.presentation.events import WORK_NOUNS
from netsim.report.presentation.phrases import format_seconds, join_range, round_to_two_digits
from netsim.report.presentation.view import ImpactFigure
from netsim.results.figures.failures import (
    has_client_figures,
    has_unobserved_overload,
    is_lower_bound,
    measure_lasting_share,
)
from netsim.results.schema.base import SampledEstimate
from netsim.results.schema.failure_matrix import STANDARD_FAULT_S, FailureImpact
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.place import Place
from netsim.results.schema.workloads import WorkloadMetrics

#: A kind of work with a smaller share of the failures is not named.
MIN_NAMED_SHARE = 0.1
MAX_NAMED_PLACES = 8
_NO_FIGURE = ImpactFigure(MISSING_VALUE_TEXT, "")


def name_work(row: FailureImpact, count: float = 2) -> str:
    """Return the nouns for what has failed, such as "requests and background jobs"."""
    failed = {noun: row.count_failed(kind) for kind, noun in WORK_NOUNS.items()}
    if count == 1:
        return max(failed, key=failed.__getitem__)
    named = [noun for noun in failed if failed[noun] > MIN_NAMED_SHARE * sum(failed.values())]
    return join_with_conjunction([f"{noun}s" for noun in named]) or "requests"


def count_failures(row: FailureImpact) -> int:
    """Return the mean number of failures, as reports show it."""
    return round(round_to_two_digits(row.failed.value or 0))


def format_lasting_share(row: FailureImpact, workloads: Mapping[str, WorkloadMetrics]) -> str:
    """Return the share of all requests that keep failing, such as `5%`, or "" if none is known."""
    share = measure_lasting_share(row, workloads)
    return format_percent(share, 1) if share else ""


def format_error_duration(row: FailureImpact) -> ImpactFigure:
    """Return how long clients see errors, such as `35 s` or `until fixed`."""
    if row.is_ongoing and row.ends_within_s:
        return ImpactFigure(f"up to {round(row.ends_within_s / 60)} min", "")
    if row.has_lasting_errors:
        return ImpactFigure("until fixed", "")
    if not has_client_figures(row):
        return _NO_FIGURE
    if row.errors_for_s.value:
        return _format_estimate(row, row.errors_for_s, format_seconds)
    if (row.failed.value or 0) > MAX_NEGLIGIBLE_FAILURES:
        return _NO_FIGURE if row.doubts else ImpactFigure("sporadic", "(under 1% fail)")
    is_unknown = is_lower_bound(row) or row.doubts
    return _NO_FIGURE if is_unknown else ImpactFigure(f"{qualify_figure(row)}0 s", "")


def format_failures(row: FailureImpact, workloads: Mapping[str, WorkloadMetrics]) -> ImpactFigure:
    """Return how much work fails in 30 minutes, such as `4,800`, or `120,000 (33%)` if it lasts."""
    is_extended = is_lower_bound(row) or row.duration_s > STANDARD_FAULT_S
    if is_extended and row.projected_failures and row.method in ("simulated", "approximate"):
        text = qualify_figure(row) + _format_count(row.projected_failures)
        if share := format_lasting_share(row, workloads):
            return ImpactFigure(f"{text} ({share})", "")
        if not is_lower_bound(row):
            return ImpactFigure(f"{text} per {STANDARD_FAULT_S} s", "")
        over = f"over {_format_count(row.projected_failures)}"
        return ImpactFigure(over if row.result == Outcome.UNFINISHED else text, "")
    if has_unobserved_overload(row):
        return _NO_FIGURE if row.method == "screened" else ImpactFigure("rising", "")
    if row.is_ongoing and row.method == "screened":
        return ImpactFigure("unknown", "")
    if not has_client_figures(row):
        return _NO_FIGURE
    if row.method == "partial" and not count_failures(row):
        return ImpactFigure(f"0 in {format_steps(row)}", "")
    if not row.failed.value:
        return ImpactFigure(f"{qualify_figure(row)}0", "")
    if not (count_failures(row) or row.doubts):
        return ImpactFigure("under 1", "")
    figure = _format_estimate(row, row.failed, _format_count)
    nouns = name_work(row, count_failures(row))
    text = figure.value
    if nouns not in ("request", "requests"):
        text += " " + nouns.replace("background ", "").replace("asynchronous ", "")
    if row.steps:
        return ImpactFigure(text, f"(in {format_steps(row)})")
    return figure._replace(value=text)


def format_steps(row: FailureImpact) -> str:
    """Return how much of its event a partial row covers, such as `3 of 500 steps`."""
    done, total = row.steps or (0, 0)
    return f"{done:,} of {total:,} steps"


def format_failures_by_place(row: FailureImpact) -> str:
    """Return the figure that ranks a row for each workload, such as `web 4,800, api 120`."""
    harms = sorted(row.harms, key=lambda harm: -(harm.projected_failures or 0))
    counts = [(harm.place, round(harm.projected_failures or 0)) for harm in harms]
    parts = [f"{_name_place(place)} {_format_count(count)}" for place, count in counts if count]
    return join_with_conjunction(parts, limit=MAX_NAMED_PLACES)


def _name_place(place: Place) -> str:
    if place.kind == "workload":
        return place.name
    return f"{WORK_NOUNS.get(place.kind, place.kind)}s of {place.caller or place.name}"


def qualify_figure(row: FailureImpact) -> str:
    """Return the words before a row's figure. One from plain runs has none, although rounded."""
    if row.doubts:
        return "at least "
    return "about " if row.method == "approximate" else ""


def _format_count(count: float) -> str:
    return f"{round_to_two_digits(count):,.0f}"


def _format_estimate(
    row: FailureImpact, estimate: SampledEstimate, format_value: Callable[[float], str]
) -> ImpactFigure:
    value, low, high = (format_value(x or 0) for x in (estimate.value, estimate.low, estimate.high))
    if row.method == "partial" or row.doubts:
        return ImpactFigure(f"at least {value}", "")
    if is_lower_bound(row):
        return ImpactFigure(f"over {value}", "")
    if row.method == "approximate":
        return ImpactFigure(f"about {value}", f"({join_range(low, high)})")
    if not row.has_interval:
        runs = format_count(len(row.failed.samples), "run")
        return ImpactFigure(value, f"({runs}, {join_range(low, high)})")
    return ImpactFigure(value, f"(95% CI {join_range(low, high)})" if low != high else "")
