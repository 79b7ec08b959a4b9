"""Renders `junit.xml`, with one test case for each threshold of a run or point of a sweep."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence
from typing import Literal, NamedTuple
from xml.etree import ElementTree

from netsim.analysis.sweep.result import SweepData
from netsim.core.missing_parts import MissingPart
from netsim.report.ci.annotations import (
    RULES,
    SourceAnnotation,
    describe_early_end,
    to_repository_path,
)
from netsim.report.hostnames import copy_result_with_node_hostnames
from netsim.report.presentation.parts import name_missing_part
from netsim.report.presentation.verdict import format_measured_threshold_value, format_threshold
from netsim.report.text.sweep import explain_point
from netsim.report.text.sweep_labels import SweepLabels
from netsim.results.result import ResultData
from netsim.results.schema.thresholds import Status

_INVALID_XML_CHARACTER_PATTERN = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]")


class _TestCase(NamedTuple):
    name: str
    status: Status | Literal["error"]
    detail: str
    location: dict[str, str]
    kind: str = "threshold"


def render_junit(result: ResultData) -> str:
    """Return a JUnit XML report with one test case for each threshold of a result.

    A threshold whose outcome is inconclusive is reported as a skipped test. Each part that an
    internal error has left out is a further test, which has an error.
    """
    result = copy_result_with_node_hostnames(result)
    cases = [
        _TestCase(
            format_threshold(each),
            each.status,
            format_measured_threshold_value(each),
            _locate(result.source, each.line),
        )
        for each in result.thresholds
    ]
    cases += map(_describe_missing_part, result.summary.missing_parts)
    if early_end := describe_early_end(result):
        cases.append(_describe_annotation(early_end))
    if not cases:  # CI servers reject a report without tests.
        cases.append(_TestCase("thresholds", "inconclusive", "there are none to check", {}))
    return _render_suite(result.name, cases, time=f"{result.manifest.wall_s:.3f}")


def render_sweep_junit(sweep: SweepData) -> str:
    """Return a JUnit XML report with one test case for each point of a sweep."""
    labels = SweepLabels(sweep)
    cases = [
        _TestCase(labels.describe(p.values), p.gate_status, explain_point(p) or p.status, {})
        for p in sweep.points
    ]
    cases += map(_describe_missing_part, sweep.missing_parts)
    if sweep.interrupted:
        cases.append(_TestCase("unfinished", "error", "interrupted", {}, "unfinished"))
    return _render_suite(sweep.scenario, cases)


def render_ending_junit(name: str, reasons: Sequence[SourceAnnotation]) -> str:
    """Return a JUnit XML report with one test case for each reason why a command has no result."""
    return _render_suite(name, [_describe_annotation(each) for each in reasons])


def _describe_annotation(annotation: SourceAnnotation) -> _TestCase:
    location = _locate(annotation.file, annotation.line)
    name = annotation.rule
    if location:  # CI servers merge tests that have the same name.
        name += f" at {location['file']}:{annotation.line}"
    if annotation.severity != "error":
        return _TestCase(name, "inconclusive", annotation.text, location)
    is_finding = annotation.rule not in RULES
    return _TestCase(
        name, "fail" if is_finding else "error", annotation.text, location, annotation.rule
    )


def _locate(file: str | None, line: int) -> dict[str, str]:
    return {"file": to_repository_path(file), "line": str(line)} if file and line else {}


def _describe_missing_part(part: MissingPart) -> _TestCase:
    return _TestCase(name_missing_part(part), "error", part.error, {}, "internal")


def _render_suite(name: str, cases: Sequence[_TestCase], **attributes: str) -> str:
    counts = Counter(case.status for case in cases)
    totals = {
        "tests": str(len(cases)),
        "failures": str(counts["fail"]),
        "errors": str(counts["error"]),
        "skipped": str(counts["inconclusive"]),
    }
    suite = ElementTree.Element("testsuite", {"name": name, **totals, **attributes})
    for title, status, detail, location, kind in cases:
        case = ElementTree.SubElement(suite, "testcase", classname=f"netsim.{name}", name=title)
        if location:  # Some CI servers read the attributes, others the properties.
            case.attrib.update(location)
            properties = ElementTree.SubElement(case, "properties")
            for key, value in location.items():
                ElementTree.SubElement(properties, "property", name=key, value=value)
        if status == "fail":
            failure = ElementTree.SubElement(case, "failure", message=detail, type=kind)
            failure.text = f"{title}: {detail}"
        elif status == "error":
            ElementTree.SubElement(case, "error", message=detail, type=kind)
        elif status == "inconclusive":
            ElementTree.SubElement(case, "skipped", message=f"inconclusive: {detail}")
    ElementTree.indent(suite)
    text = _INVALID_XML_CHARACTER_PATTERN.sub(
        "\ufffd", ElementTree.tostring(suite, encoding="unicode")
    )
    return f'<?xml version="1.0" encoding="UTF-8"?>\n{text}\n'
