"""The content of JUnit reports, SARIF logs and GitHub annotations, for a hand-built result."""

from __future__ import annotations

import json
from functools import cache
from xml.etree import ElementTree

from netsim.core.missing_parts import MissingPart
from netsim.report.ci.annotations import (
    SourceAnnotation,
    format_github_command,
    format_sarif_log,
    render_github_annotations,
    render_sarif,
)
from netsim.report.ci.junit import render_junit
from netsim.results.result import ResultData
from netsim.scenario.findings import Finding
from tests.report.text.sample_results import fixed_text, make_result, make_threshold


@cache
def make_mixed_result() -> ResultData:
    """Return thresholds of each status from line 40 on, two findings and an internal error."""
    statuses = ("pass", "fail", "inconclusive", "fail", "inconclusive", "fail")
    thresholds = [
        make_threshold(f"users.latency.p99 < {n + 2}s", status, 0.3, line=40 + n)
        for n, status in enumerate(statuses)
    ]
    texts = {"file": "my stack.yml", "detail": fixed_text("Local."), "remedy": fixed_text("Pin.")}
    summary = {
        "missing_parts": [MissingPart(kind="step", name="thresholds", error="KeyError")],
        "not_modeled": [Finding(code="external-resource", severity="note", line=9, **texts)],
    }
    findings = [Finding(code="local-data", severity="warning", line=7, **texts)]
    return make_result(summary, thresholds=thresholds, findings=findings)


def test_junit_has_a_case_for_each_threshold_and_internal_error() -> None:
    suite = ElementTree.fromstring(render_junit(make_mixed_result()))

    totals = {"tests": "7", "failures": "3", "errors": "1", "skipped": "2"}
    assert suite.attrib == {"name": "shop", "time": "1.500", **totals}
    outcomes = [child.tag for case in suite for child in case if child.tag != "properties"]
    assert outcomes == ["failure", "skipped", "failure", "skipped", "failure", "error"]
    place = {"file": "shop.yaml", "line": "41"}
    assert suite[1].attrib == {"classname": "netsim.shop", "name": "users.latency.p99 < 3s"} | place
    assert {x.get("name"): x.get("value") for x in suite[1].find("properties")} == place
    assert "300" in suite[1].find("failure").get("message")


def test_sarif_has_the_rule_level_and_place_of_each_problem() -> None:
    (run,) = json.loads(render_sarif(make_mixed_result()))["runs"]

    rows = []
    for result in run["results"]:
        assert run["tool"]["driver"]["rules"][result["ruleIndex"]]["id"] == result["ruleId"]
        location = result["locations"][0]["physicalLocation"]
        place = [
            location["artifactLocation"]["uri"],
            *map(location.get("region", {}).get, ("startLine", "startColumn")),
        ]
        rows.append((result["ruleId"], result["level"], *place))
    assert rows[3:] == [
        ("threshold-inconclusive", "warning", "shop.yaml", 44, 5),
        ("threshold-failed", "error", "shop.yaml", 45, 5),
        ("internal-error", "error", "shop.yaml", 1, 1),
        ("bottleneck", "note", "shop.yaml", 10, 29),
        ("local-data", "warning", "my%20stack.yml", 7, 1),
        ("external-resource", "note", "my%20stack.yml", 9, 1),
    ]


def test_github_calls_a_note_a_notice() -> None:
    *_, bottleneck, finding, _ = render_github_annotations(make_mixed_result())

    assert bottleneck.startswith("::notice file=shop.yaml,line=10,col=29,title=netsim bottleneck::")
    assert "71%25" in bottleneck
    assert finding == "::warning file=my stack.yml,line=7,title=netsim local-data::Local. Pin."


def test_github_command_escapes_its_separators() -> None:
    command = format_github_command("error", "5%: a,\r\nb", "x: y, z", None)

    assert command == "::error title=x%3A y%2C z::5%25: a,%0D%0Ab"


def test_thresholds_without_a_line_have_their_own_sarif_fingerprints():
    annotations = [
        SourceAnnotation("threshold-failed", "error", text, None, 0, subject=subject)
        for subject, text in (("p99 < 1s", "2 s"), ("errors < 1%", "5%"), ("p99 < 1s", "3 s"))
    ]

    log = format_sarif_log(annotations, "stack.yml", version="1", has_result=True)

    first, other, again = (x["partialFingerprints"] for x in json.loads(log)["runs"][0]["results"])
    assert first == again != other
