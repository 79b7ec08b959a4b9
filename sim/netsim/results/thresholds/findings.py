"""Turns the findings that have an effect on the verdict into default checks.

`data/findings.yaml` declares the effects. This module only names the checks, so a new code needs
nothing here.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from netsim.core.grouping import group_by_key
from netsim.core.messages import Message, message
from netsim.network.path.unreachable_tasks import FINDING_UNREACHABLE_TASKS
from netsim.results.schema.thresholds import DEPLOYS_CHECK, CheckKind, ThresholdResult
from netsim.results.thresholds.verdict import build_condition_verdict
from netsim.scenario.findings import REJECTION_CODES, Finding
from netsim.scenario.measurement_fit import FINDING_CONTRADICTS_MEASUREMENT

#: An inconclusive check quotes at most this many findings.
MAX_QUOTED_FINDINGS = 3


class _Check(NamedTuple):
    kind: CheckKind
    name: str
    condition: Message


def judge_findings(findings: Sequence[Finding]) -> Iterator[ThresholdResult]:
    """Yield the checks that the result of `collect_findings` fails or leaves inconclusive."""
    deciding = (each for each in findings if each.verdict_effect != "none")
    for check, same in group_by_key((_choose_check(each), each) for each in deciding).items():
        if failing := [each for each in same if each.verdict_effect == "fails"]:
            yield build_condition_verdict(*check, failing[0].detail)
        else:
            yield build_condition_verdict(*check, _explain_doubt(check, same), "inconclusive")


def _choose_check(finding: Finding) -> _Check:
    code = finding.code
    if code in REJECTION_CODES:
        return _Check("stack", DEPLOYS_CHECK, message("implicit.deploys"))
    if code == FINDING_UNREACHABLE_TASKS:
        return _Check("reachability", "reachable", message("implicit.reachable"))
    if code == FINDING_CONTRADICTS_MEASUREMENT:
        return _Check("calibration", "measured", message("implicit.reproduces"))
    if proxy := finding.proxy_without_calls:
        condition = message("implicit.forwards", proxy=proxy)
        return _Check("upstreams", f"services.{proxy}.upstreams", condition)
    if finding.kind.lacks_input:
        return _Check("input", "input", message("implicit.whole_input"))
    if finding.verdict_effect == "prevents_pass":
        return _Check("input", "findings", message("implicit.no_doubt"))
    if finding.kind.group in ("limit", "risk"):
        return _Check("limit", f"limits.{code}", message("implicit.limit", limit=code))
    return _Check("stack", "serves", message("implicit.serves"))


def _explain_doubt(check: _Check, findings: Sequence[Finding]) -> Message:
    if check.kind == "upstreams":
        return message("implicit.no_calls")
    if check.kind != "input":
        return findings[0].detail
    first = findings[0]
    sentences = [each.detail for each in findings[:MAX_QUOTED_FINDINGS]]
    if not first.kind.lacks_input:
        sentences.append(message("implicit.settle_doubt", finding=first.code))
    return message("merged.sentences", sentences=sentences)
