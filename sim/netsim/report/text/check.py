"""The terminal output of `netsim check`."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence

from netsim.analysis.check import CheckData
from netsim.core.formatting import format_count, format_number, join_with_conjunction
from netsim.core.grouping import group_by_key
from netsim.core.messages import message
from netsim.network.limits import Limit
from netsim.network.model.required_ports import RequiredPort
from netsim.report.messages import render
from netsim.report.presentation.parts import INCOMPLETE, describe_missing_parts
from netsim.report.text.layout import format_section, wrap
from netsim.report.text.page import FormattedTable, format_command_output, replace_node_names
from netsim.scenario.findings import (
    FINDING_WILL_NOT_DEPLOY,
    Finding,
    get_finding_kind,
)

#: The findings that say that some connections always fail.
BLOCKED_TRAFFIC_CODES = ("blocked", "engine_defect", "unreachable-tasks")


def render_check(report: CheckData, file: str, *, verbose: bool = False) -> str:
    """Render the findings and limits of a scenario that could be loaded.

    Args:
        report: The result of the check.
        file: The path of the scenario, as the user gave it.
        verbose: Whether to list all limits.
    """
    nouns = ["node", "network", "service", "task", "workload", "threshold"]
    if "nodes" in report.unknowns:  # Global services have a task on each.
        nouns = ["network", "service"]
    counts = (format_count(getattr(report, f"{noun}s"), noun) for noun in nouns)
    findings = report.findings
    known = (x for x in report.limits if get_finding_kind(x.id).applies(report.unknowns))
    others = [limit for limit in known if limit.status == "ok"]
    has_limit_findings = any(finding.kind.group == "limit" for finding in findings)
    count = format_count(len(others), "other limit" if has_limit_findings else "limit")
    return format_command_output(
        f"{file}: {', '.join(counts)}",
        format_section(
            "FINDINGS (netsim explain CODE says more)",
            render_findings(findings, report.hostnames, verbose=verbose),
        ),
        render_not_modeled(report.not_modeled, verbose=verbose),
        format_section("FIREWALL", _build_port_table(report.required_ports)),
        format_section(
            "LIMITS",
            f"  {count} OK{':' if verbose else ' (-v lists them)'}" if others else "",
            _build_limit_table(others, report.hostnames).format(right=(2, 3)) if verbose else "",
        ),
        verdict=_describe_verdict(report),
    )


def render_check_errors(report: CheckData) -> str:
    """Render only the errors that `netsim check` found, or "" if the check passed."""
    errors = [finding for finding in report.findings if finding.severity == "error"]
    return render_findings(errors, report.hostnames) if report.exceeded or not report.valid else ""


def render_findings(
    findings: Iterable[Finding], hostnames: Mapping[str, str], *, verbose: bool = True
) -> str:
    """Render the problems found in a scenario, the most serious first, with location and fix.

    `hostnames` maps generated node names, such as `worker-1`, to the names to show instead.
    Without `verbose`, a warning that repeats for one line, as for each rack, is shown once.
    """
    lines = []
    groups = group_by_key(
        (index if verbose or x.severity == "error" else (x.detail.code, x.file, x.line), x)
        for index, x in enumerate(sorted(findings, key=lambda finding: finding.rank))
    )
    for finding, *others in groups.values():
        if finding.code == FINDING_WILL_NOT_DEPLOY:
            continue  # It only summarizes the other errors.
        lines += [
            f"  {finding.severity}[{finding.code}] {_format_location(finding, len(others))}",
            wrap(replace_node_names(render(finding.full_detail), hostnames), "    "),
        ]
        fix = render(finding.full_remedy) if finding.full_remedy else finding.kind.fix
        fix = replace_node_names(fix, hostnames)
        # Backticks mark a command, which must stay on one line to be copied.
        lines.append(f"    Fix: {fix}" if "`" in fix else wrap(fix, "    Fix: "))
    return "\n".join(lines)


def render_not_modeled(findings: Sequence[Finding], *, verbose: bool) -> str:
    """Render the section that lists the settings that netsim ignores in the simulation.

    Without `verbose`, only the first setting of each kind is shown, and the others are counted.
    """
    counts = Counter(finding.code for finding in findings)
    lines = []
    for finding in findings:
        if count := 1 if verbose else counts.pop(finding.code, 0):
            lines += [
                f"  [{finding.code}] {_format_location(finding, count - 1)}",
                wrap(render(finding.detail), "    "),
            ]
    return format_section("NOT MODELED", "\n".join(lines))


def _format_location(finding: Finding, similar: int) -> str:
    location = f"{finding.file}:{finding.line}" if finding.line else finding.file
    return f"{location} (+{similar} similar; -v lists them)" if similar else location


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


def _build_port_table(ports: Sequence[RequiredPort]) -> str:
    rows: list[tuple[str, ...]] = [
        (
            ", ".join(
                f"{port.port}/{name}" if port.port else name.upper() for name in port.protocols
            ),
            render(message("firewall.scope", scope=port.scope)),
            render(message("firewall.purpose", traffic=port.traffic, networks=port.networks)),
        )
        for port in ports
    ]
    return FormattedTable(("Allow", "Direction", "For"), rows).format() if rows else ""


def _describe_verdict(report: CheckData) -> tuple[str, str]:
    if report.missing_parts:
        return INCOMPLETE, describe_missing_parts(report.missing_parts)
    if services := report.unable_to_serve:
        return "FAIL", f"{join_with_conjunction(services)} cannot serve requests (exit code 3)."
    if any(each.stops_service for each in report.findings):
        return "FAIL", "Some tasks cannot start (exit code 3)."
    if not report.valid:
        return "FAIL", "docker stack deploy would reject this stack (exit code 3)."
    if hard := [each for each in report.exceeded if each.status == "exceeded"]:
        return "FAIL", f"{format_count(len(hard), 'hard limit')} exceeded (exit code 4)."
    if report.exceeded:
        names = join_with_conjunction(dict.fromkeys(each.id for each in report.exceeded))
        return "FAIL", f"A limit is exceeded: {names} (exit code 4)."
    counts = Counter(finding.severity for finding in report.findings)
    suffix = "".join(
        f" {format_count(counts[name], name)}." for name in ("error", "warning") if counts[name]
    )
    if any(each.code in BLOCKED_TRAFFIC_CODES for each in report.findings):
        return "PASS", f"The scenario is valid, but some of its traffic is blocked.{suffix}"
    if codes := dict.fromkeys(each.code for each in report.findings if each.is_exceeded_limit):
        exceeded = join_with_conjunction(codes)
        return "PASS", f"The scenario is valid, but its load exceeds a limit: {exceeded}.{suffix}"
    return "PASS", f"The scenario is valid and within all hard limits.{suffix}"
