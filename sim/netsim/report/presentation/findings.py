"""Merges stack file findings, limits at risk and simulation warnings into one list."""

from __future__ import annotations

import os
from typing import get_args

from netsim.network.limits import Limit
from netsim.report.messages import render
from netsim.report.presentation.view import FindingRow
from netsim.results.result import ResultData
from netsim.scenario.findings import FINDING_REFUSED_BY_DOCKER, Finding, Severity

# Risks that a run does not show or cannot explain. The others are left to `netsim check`.
RISKS_NOT_VISIBLE_IN_A_RUN = (
    "heartbeats",
    "arp",
    "udp-before-service",
    "invalid-packets",
    "dns-lookups",
    "encrypted-gso",
    "not-modelled.store",
)


def list_findings(result: ResultData) -> list[FindingRow]:
    """Return a result's stack file problems, limits at risk and warnings, most severe first."""
    rows = [
        # The table of assumptions replaces the finding about them.
        *(
            _convert_finding_to_row(finding)
            for finding in result.findings
            if finding.code != "ASSUMED"
        ),
        *(_convert_limit_to_finding_row(limit) for limit in result.limits if limit.status != "ok"),
        # The command line prints these warnings on standard error.
        *(
            FindingRow("warning", "simulation", "", render(warning), "", is_prominent=False)
            for warning in result.manifest.warnings
        ),
    ]
    return sorted(rows, key=lambda row: get_args(Severity).index(row.severity))


def _convert_finding_to_row(finding: Finding) -> FindingRow:
    return FindingRow(
        finding.severity,
        finding.code.lower().replace("_", "-"),
        f"{os.path.basename(finding.file)}:{finding.line}" if finding.line else "",
        render(finding.detail),
        render(finding.fix) if finding.fix else "",
        is_prominent=finding.severity != "note" and finding.code != FINDING_REFUSED_BY_DOCKER,
    )


def _convert_limit_to_finding_row(limit: Limit) -> FindingRow:
    is_prominent = limit.status == "exceeded" or (
        limit.status == "risk" and limit.id in RISKS_NOT_VISIBLE_IN_A_RUN
    )
    severity: Severity = "warning" if is_prominent or limit.status == "near" else "note"
    return FindingRow(
        "error" if limit.status == "exceeded" else severity,
        limit.id,
        "",
        render(limit.detail),
        render(limit.fix) if limit.fix else "",
        is_prominent,
    )
