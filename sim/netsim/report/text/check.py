"""The terminal output of `netsim check`."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import get_args

from netsim.analysis.check import CheckData
from netsim.core.formatting import format_count, format_number
from netsim.core.messages import Message
from netsim.network.limits import Limit
from netsim.report.messages import render
from netsim.report.text.layout import format_section, wrap
from netsim.report.text.page import FormattedTable, format_command_output, replace_node_names
from netsim.scenario.findings import FINDING_WILL_NOT_DEPLOY, Finding, Severity

_SEVERITY_BY_LIMIT_STATUS = {"exceeded": "error", "risk": "warning", "near": "warning"}
#: A scenario has one switch unless it describes a fabric, so this says nothing about the cluster.
_SINGLE_SWITCH_LIMIT_ID = "single-point.switch"


def render_check(report: CheckData, file: str, *, verbose: bool = False) -> str:
    """Render the findings and limits of a scenario that could be loaded.

    Args:
        report: The result of the check.
        file: The path of the scenario, as the user gave it.
        verbose: Whether to list all limits.
    """
    counts = (
        format_count(getattr(report, f"{noun}s"), noun)
        for noun in ("node", "network", "service", "task", "workload", "threshold")
    )
    hidden = {_SINGLE_SWITCH_LIMIT_ID}
    if any(finding.code == "SINGLE_TASK" for finding in report.findings):
        hidden.add("single-point.service")  # The finding says the same.
    concerns = [
        limit
        for limit in report.limits
        if limit.status != "ok" and (verbose or limit.id not in hidden)
    ]
    others = [limit for limit in report.limits if limit.status == "ok"]
    count = format_count(len(others), "other limit" if concerns else "limit")
    return format_command_output(
        f"{file}: {', '.join(counts)}",
        format_section("FINDINGS", render_findings(report.findings)),
        format_section(
            "LIMITS",
            render_exceeded_or_at_risk_limits(file, concerns, report.hostnames),
            f"  {count} OK{':' if verbose else ' (-v lists them)'}" if others else "",
            _build_limit_table(others, report.hostnames).format(right=(2, 3)) if verbose else "",
        ),
        verdict=_describe_verdict(report, len(concerns) - len(report.exceeded)),
    )


def render_check_errors(report: CheckData, file: str) -> str:
    """Render only what makes a check fail. Return an empty string if it passes."""
    findings = [finding for finding in report.findings if finding.severity == "error"]
    parts = (
        render_findings(findings),
        render_exceeded_or_at_risk_limits(file, report.exceeded, report.hostnames),
    )
    return "\n".join(filter(None, parts)) if report.exceeded or not report.valid else ""


def render_findings(findings: Iterable[Finding]) -> str:
    """Render findings about stack files, most severe first, each with its location and fix."""
    # WILL_NOT_DEPLOY only summarizes the other errors.
    shown = [finding for finding in findings if finding.code != FINDING_WILL_NOT_DEPLOY]
    shown.sort(key=lambda finding: get_args(Severity).index(finding.severity))
    return "\n".join(
        _format_diagnostic(
            f"{f.severity}[{f.code.lower().replace('_', '-')}]", f.file, f.line, f.detail, f.fix, {}
        )
        for f in shown
    )


def render_exceeded_or_at_risk_limits(
    file: str, limits: Iterable[Limit], hostnames: Mapping[str, str]
) -> str:
    """Render limits that are exceeded or at risk, each with its location and fix."""
    return "\n".join(
        _format_diagnostic(
            f"{_SEVERITY_BY_LIMIT_STATUS[limit.status]}[{limit.id}]",
            file,
            limit.line,
            limit.detail,
            limit.fix,
            hostnames,
        )
        for limit in limits
    )


def _format_diagnostic(
    label: str,
    file: str,
    line: int | None,
    detail: Message,
    fix: Message | None,
    hostnames: Mapping[str, str],
) -> str:
    lines = [
        f"  {label} {file}" + (f":{line}" if line else ""),
        wrap(replace_node_names(render(detail), hostnames), "    "),
    ]
    if fix is not None:
        text = replace_node_names(render(fix), hostnames)
        # Backticks mark a command, which must stay on one line to be copied.
        lines.append(f"    Fix: {text}" if "`" in text else wrap(text, "    Fix: "))
    return "\n".join(lines)


def _build_limit_table(limits: Iterable[Limit], hostnames: Mapping[str, str]) -> FormattedTable:
    return FormattedTable(
        ("Limit", "Where", "Used", "Max"),
        [
            (
                render(limit.title),
                replace_node_names(limit.where, hostnames),
                format_number(limit.used),
                format_number(limit.max),
            )
            for limit in limits
        ],
    )


def _describe_verdict(report: CheckData, limit_warnings: int) -> tuple[str, str]:
    if not report.valid:
        return "FAIL", "docker stack deploy would reject this stack (exit code 3)."
    if report.exceeded:
        return "FAIL", f"{format_count(len(report.exceeded), 'hard limit')} exceeded (exit code 4)."
    warnings = limit_warnings + sum(finding.severity != "note" for finding in report.findings)
    suffix = f" {format_count(warnings, 'warning')}." if warnings else ""
    return "PASS", f"The scenario is valid and within all hard limits.{suffix}"
