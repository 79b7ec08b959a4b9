"""Renders `junit.xml`, with one test case for each threshold."""

from __future__ import annotations

import re
from collections import Counter
from xml.etree import ElementTree

from netsim.report.ci.annotations import to_relative_path
from netsim.report.hostnames import copy_result_with_node_hostnames
from netsim.report.presentation.verdict import format_measured_threshold_value, format_threshold
from netsim.results.result import ResultData

_INVALID_XML_CHARACTER_PATTERN = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]")


def render_junit(result: ResultData) -> str:
    """Return a JUnit XML report with one test case for each threshold of a result.

    A threshold whose outcome is inconclusive is reported as a skipped test.
    """
    result = copy_result_with_node_hostnames(result)
    counts = Counter(threshold.status for threshold in result.thresholds)
    suite = ElementTree.Element(
        "testsuite",
        name=result.name,
        tests=str(len(result.thresholds)),
        failures=str(counts["fail"]),
        errors="0",
        skipped=str(counts["inconclusive"]),
        time=f"{result.manifest.wall_s:.3f}",
    )
    for threshold in result.thresholds:
        case = ElementTree.SubElement(
            suite, "testcase", classname=f"netsim.{result.name}", name=format_threshold(threshold)
        )
        if result.source is not None and threshold.line:
            # Some CI servers read the attributes, others the properties.
            location = {"file": to_relative_path(result.source), "line": str(threshold.line)}
            case.attrib.update(location)
            properties = ElementTree.SubElement(case, "properties")
            for name, value in location.items():
                ElementTree.SubElement(properties, "property", name=name, value=value)
        measured = format_measured_threshold_value(threshold)
        if threshold.status == "fail":
            failure = ElementTree.SubElement(case, "failure", message=measured, type="threshold")
            failure.text = f"{format_threshold(threshold)}: {measured}"
        elif threshold.status == "inconclusive":
            ElementTree.SubElement(case, "skipped", message=f"inconclusive: {measured}")
    ElementTree.indent(suite)
    text = _INVALID_XML_CHARACTER_PATTERN.sub(
        "\ufffd", ElementTree.tostring(suite, encoding="unicode")
    )
    return f'<?xml version="1.0" encoding="UTF-8"?>\n{text}\n'
