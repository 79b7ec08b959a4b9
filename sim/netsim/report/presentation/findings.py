"""Words findings and the settings that are not modeled."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable

from netsim.core.formatting import join_with_conjunction
from netsim.core.grouping import group_by_key
from netsim.report.messages import render
from netsim.report.presentation.view import FindingRow
from netsim.results.result import ResultData
from netsim.results.schema.summary import Problem
from netsim.scenario.findings import (
    FINDING_NEWER_ENGINE,
    FINDING_NOT_CHECKED,
    FINDING_REFUSED_BY_DOCKER,
    FINDING_REQUEST_PATH,
    Finding,
)

#: The one-line summary of what is not modeled names at most this many kinds of settings.
MAX_NOT_MODELED_KINDS = 3
MAX_SUBJECTS_IN_HEADLINE = 4

#: Warnings about limits that are as urgent as an exceeded limit.
_URGENT_RISKS = (
    "undersized-zone",
    "update-stuck",
    "update-ignores-failures",
    "startup-unhealthy",
    "unhealthy-not-replaced",
    "path-mtu",
    "restart-attempts",
    "single-point.replica-set",
)


def list_findings(
    findings: Iterable[Finding], problems: Iterable[Problem] = ()
) -> list[FindingRow]:
    """Convert the warnings and errors of a run to rows for a report.

    `problems` are those of its summary, which say which finding the first recommendation is for.
    """
    solved = [x.finding for x in problems if 0 in x.cures and x.finding and not x.finding.repeats]
    return [
        FindingRow(
            finding.severity,
            finding.code,
            _format_location(finding),
            render(finding.full_detail),
            _describe_fix(finding),
            _is_prominent(finding),
            finding.harm,
            _write_headline(finding),
            finding in solved,
        )
        for finding in findings
        # The section on assumptions shows these.
        if finding.code not in ("assumed-input", FINDING_REQUEST_PATH)
    ]


def list_risks(result: ResultData) -> list[FindingRow]:
    """Return the problems that the input alone shows, the worst first.

    Only a stack file has such a list. Once all its inputs are given, minor limits are left out.
    """
    findings = [each.finding for each in result.summary.problems if each.finding]
    rows = list_findings(findings, result.summary.problems)
    if not result.summary.unknowns:
        is_stack = any(each.kind.group == "stack" for each in result.findings)
        rows = [row for row in rows if is_stack and row.is_prominent]
    if len({each.file for each in result.findings if each.line}) > 1:
        return list(dict.fromkeys(rows))
    return [x._replace(location=re.sub(r".*:", "line ", x.location)) for x in dict.fromkeys(rows)]


def _write_headline(finding: Finding) -> str:
    # The short forms are in the singular, except one about several services together.
    conjunction = "or" if finding.kind.short and finding.code != "shared-local-volume" else "and"
    names = join_with_conjunction(finding.subjects, conjunction, limit=MAX_SUBJECTS_IN_HEADLINE)
    if names and finding.kind.short:
        return finding.kind.short.format(names)
    return f"{finding.kind.title}: {names}" if names else finding.kind.title


def _describe_fix(finding: Finding) -> str:
    if finding.full_remedy:
        return render(finding.full_remedy)
    return finding.kind.fix if finding.is_risk and finding.kind.group == "stack" else ""


def describe_request_path(findings: Iterable[Finding]) -> list[str]:
    """Return the sentence on where a stack file's requests go, and how to correct it, if any."""
    return [
        f"{render(each.detail)} {render(each.remedy)}"
        for each in findings
        if each.code == FINDING_REQUEST_PATH and each.remedy
    ]


def summarize_not_modeled(findings: Iterable[Finding]) -> str:
    """List the kinds of settings that netsim does not model, each with its first location.

    Returns "" if there are none.
    """
    by_code = group_by_key((finding.code, finding) for finding in findings)
    kinds = [
        f"{_name_setting(first)} ({_format_location(first) or os.path.basename(first.file)}"
        + (f", +{len(others)} more)" if others else ")")
        for first, *others in by_code.values()
    ]
    return join_with_conjunction(kinds, limit=MAX_NOT_MODELED_KINDS) if kinds else ""


def _name_setting(finding: Finding) -> str:
    params = finding.detail.params
    if "setting" in params and (owner := params.get("service") or params.get("owner")):
        return f"{params['setting']} of {owner}"
    return finding.kind.title


def _format_location(finding: Finding) -> str:
    return f"{os.path.basename(finding.file)}:{finding.line}" if finding.line else ""


def _is_prominent(finding: Finding) -> bool:
    """Return whether a problem is important enough to appear in the short form of a report.

    Errors, exceeded limits, stuck updates, small zones, known Docker issues and warnings about the
    stack or scenario file are. Notes, other warnings and individual reasons why Docker would refuse
    the stack are not. A separate finding summarizes those reasons.
    """
    if finding.code in (FINDING_NEWER_ENGINE, "assumed-public-addresses"):
        return True
    if finding.code in (FINDING_NOT_CHECKED, "unread-file"):  # Dropped input is always named.
        return True
    if finding.severity == "note" or finding.code == FINDING_REFUSED_BY_DOCKER:
        return False
    return (
        finding.severity == "error"
        or finding.is_exceeded_limit
        or finding.code in _URGENT_RISKS
        or finding.kind.group in ("stack", "scenario", "known_issue")
    )
