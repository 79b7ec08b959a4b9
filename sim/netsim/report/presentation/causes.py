"""Report text about why requests failed."""

from __future__ import annotations

from collections.abc import Sequence

from netsim.core.cause import Cause
from netsim.core.formatting import format_percent
from netsim.report.messages import render
from netsim.results.result import ResultData
from netsim.results.schema.causes import ExplainedEvent

#: A sentence names a second cause from this share on. The shares show that others were left out.
MIN_NAMED_SHARE = 0.1
MAX_NAMED_CAUSES = 2


def _select_named(causes: Sequence[Cause]) -> list[Cause]:
    others = causes[1:MAX_NAMED_CAUSES]
    return [*causes[:1], *(each for each in others if (each.share or 0) >= MIN_NAMED_SHARE)]


def _merge_repeated(causes: Sequence[Cause]) -> Sequence[Cause]:
    """Add a cause's share to the first one if that names it, as an overload names its shortage."""
    first, *others = causes
    if len(others) != 1 or others[0].message not in first.message.params.values():
        return causes
    return [first.model_copy(update={"share": sum(cause.share or 0 for cause in causes)})]


def _join_with_shares(causes: Sequence[Cause]) -> str:
    causes = _merge_repeated(causes)
    if (causes[0].share or 1) > 1 - MIN_NAMED_SHARE:
        return render(causes[0].message)
    shares = [format_percent(each.share or 0, 2) for each in causes]
    shares[0] += " of the failures"
    return ", and ".join(f"{render(x.message)} ({y})" for x, y in zip(causes, shares, strict=True))


def describe_causes(event: ExplainedEvent) -> str:
    """Return a clause on why requests failed and why the swarm did not recover, or ""."""
    named = _select_named(event.causes or [each for each in [event.cause] if each])
    clauses = [_join_with_shares(named)] if named else []
    lasting = event.outcome_cause
    if lasting and all(each.code != lasting.code for each in named):
        clauses.append(render(lasting.message))
    return "; ".join(clauses)


def describe_failures_without_event(result: ResultData) -> str | None:
    """Return a sentence on the main causes of failed requests that no event accounts for."""
    of_events = {
        (x.code, x.where) for event in result.failovers for x in _select_named(event.causes)
    }
    named = _select_named([each for each in result.summary.causes if each.share])
    causes = [each for each in named if (each.code, each.where) not in of_events]
    if not causes:
        return None
    first, *others = _merge_repeated(causes)
    if (first.share or 1) > 1 - MIN_NAMED_SHARE:
        return f"Requests failed because {render(first.message)}."
    sentences = []
    for lead, cause in zip(("Of the failed requests,", "Another"), (first, *others), strict=False):
        share = format_percent(cause.share, 2)
        sentences.append(f"{lead} {share} failed because {render(cause.message)}.")
    return " ".join(sentences)


def name_main_cause(event: ExplainedEvent, *, is_lasting: bool) -> str:
    """Return one clause: what keeps requests failing, or else what failed most of them."""
    cause = (is_lasting and event.lasting_cause) or event.cause or event.outcome_cause
    return keep_first_sentence(render(cause.message)) if cause else ""


def keep_first_sentence(clause: str) -> str:
    """Return a cause without the further sentences that some have."""
    return clause.partition(". ")[0]
