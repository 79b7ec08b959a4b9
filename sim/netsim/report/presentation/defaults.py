"""Report text about the defaults that decide a part of a result."""

from __future__ import annotations

from netsim.core.formatting import format_duration, format_number, format_rps, join_with_conjunction
from netsim.core.portability import quote_arguments
from netsim.report.presentation.guesses import state_stop_behavior
from netsim.results.schema.summary import (
    DecidedPart,
    DecisiveDefault,
    DefaultName,
    OtherValueResult,
    Summary,
)

MAX_OPTIONS_SHOWN = 2
_OPENING_BY_PART: dict[DecidedPart, str] = {
    "runs": "The runs assume",
    "max_load": "The max load assumes",
    "failure_matrix": "The failure matrix assumes",
}
#: What the default means. `{}` stands for its subjects.
_CLAUSE_BY_DEFAULT: dict[DefaultName, str] = {
    "needs": "{} can start while its database is away",
    "check_needs": "the health check of {} does not ask its database",
    "balancer_check": "a load balancer with a health check removes a lost node within seconds",
    "open_connections": "the calls of {} open connections only as needed",
    "member_choice": "{} finds another member of a replica set when one fails",
    "fallback": "a request fails if its call to {} does",
    "kept_connections": "the connections of {} are never replaced",
    "balancer_algorithm": "the load balancer does not take the nodes in strict turns",
    "balancing": "the gRPC channels of {} use all tasks in turn",
    "host_profile": "the hosts are not tuned for latency, which delays {}",
}
_VERDICT_BY_STATUS = {"pass": "PASS", "fail": "FAIL"}


def list_default_notes(summary: Summary) -> list[str]:
    """Return a paragraph for each default: what it assumes, its key, and another value."""
    return [_describe(each.value, each.default) for each in summary.assumptions if each.default]


def _describe(value: str, default: DecisiveDefault) -> str:
    subjects = join_with_conjunction(default.subjects, limit=3)
    subject = f"each of {subjects}" if default.subjects[1:] else subjects
    if default.name == "stop":
        clause = state_stop_behavior(subject, value)
    elif default.name == "protocol":
        clause = f"the calls of {subjects} {'do not use' if value == 'null' else 'use'} gRPC"
    elif default.name == "start":
        clause = f"{subject}, which has no health check, starts in {value}"
    else:
        clause = _CLAUSE_BY_DEFAULT[default.name].format(subjects)
    assumption = f"{_OPENING_BY_PART[default.decides]} that {clause}."
    options = _format_options(default)
    if default.result is None:
        return f"{assumption} If that is not so, try {options}."
    return f"{assumption} With {options}, {_describe_result(default.result)}."


def _format_options(default: DecisiveDefault) -> str:
    settings = (f"{path}={default.alternatives[0]}" for path in default.paths[:MAX_OPTIONS_SHOWN])
    # With "=", an option is not broken across lines.
    options = " ".join(f"--set={quote_arguments(each)}" for each in settings)
    hidden = len(default.paths) - MAX_OPTIONS_SHOWN
    return f"`{options}` and {hidden} more" if hidden > 0 else f"`{options}`"


def _describe_result(result: OtherValueResult) -> str:
    figures = (result.with_alternative, result.with_default)
    if result.figure == "max_load":
        return f"it is about {format_rps(result.with_alternative)}"
    if result.figure == "failed_requests":
        after, before = (format_number(each, digits=2) for each in figures)
        text = f"{after} requests fail instead of {before}"
    else:
        after, before = map(format_duration, figures)
        text = f"the {result.figure} latency is {after} instead of {before}"
    verdict = _VERDICT_BY_STATUS.get(result.status or "")
    return f"{text} ({verdict})" if verdict else text
