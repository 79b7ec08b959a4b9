"""Merges findings that say the same about several services, or about one point of failure."""

from __future__ import annotations

from collections.abc import Collection, Hashable, Sequence

from netsim.core.grouping import group_by_key
from netsim.scenario.findings import Finding, identify_apart_from_names

#: Each of these findings says all that the later ones say about the same service.
_SINGLE_POINT_CODES = (
    "pinned-data",
    "pinned-service",
    "single-point.placement",
    "single-point.service",
)


def merge_findings(findings: Sequence[Finding], services: Collection[str]) -> list[Finding]:
    """Return each kind of finding once, with the later ones as its `repeats`.

    Findings about a stack file or about one of `services` are merged. So are risks that differ
    only in a name, as those of equal hypervisors do.
    """
    by_service = group_by_key(
        (finding.subjects if _is_single_point(finding) else index, finding)
        for index, finding in enumerate(findings)
    )
    distinct = [_absorb_implied(same) for same in by_service.values()]
    by_kind = group_by_key(
        (_identify_kind(finding, services) or index, finding)
        for index, finding in enumerate(distinct)
    )
    return [_combine(same) for same in by_kind.values()]


def _is_single_point(finding: Finding) -> bool:
    return finding.code in _SINGLE_POINT_CODES


def _absorb_implied(findings: Sequence[Finding]) -> Finding:
    """Return the finding about one service that implies the others."""
    if len(findings) == 1:
        return findings[0]
    first, *implied = sorted(findings, key=lambda each: _SINGLE_POINT_CODES.index(each.code))
    return first.model_copy(update={"repeats": tuple(implied)})


def _identify_kind(finding: Finding, services: Collection[str]) -> Hashable:
    """Return a key that is equal for findings that can be merged, or None if it stands alone."""
    if finding.mistake:
        return finding.code, finding.mistake
    # These decide a verdict, which needs their own names and numbers.
    is_decisive = (
        finding.kind.group == "limit" or finding.severity == "error" or finding.proxy_without_calls
    )
    is_about_services = any(subject in services for subject in finding.subjects)
    if is_decisive:
        return None
    if is_about_services or finding.kind.group == "stack":
        return finding.code, finding.severity, finding.verdict_effect
    if finding.kind.group == "risk":
        return finding.code, finding.severity, identify_apart_from_names(finding.detail)
    return None


def _combine(findings: Sequence[Finding]) -> Finding:
    first, *others = findings
    if not others:
        return first
    subjects = dict.fromkeys(subject for each in findings for subject in each.subjects)
    repeats = list(first.repeats)
    for other in others:
        repeats += [other.model_copy(update={"repeats": ()}), *other.repeats]
    return first.model_copy(update={"subjects": tuple(subjects), "repeats": tuple(repeats)})
