"""Tests of the list of findings: its registry, its sources, `x-netsim` and the identity."""

from __future__ import annotations

import ast
import json
import re
from pathlib import Path
from typing import Any

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.report.ci.annotations import DOCS_URL_VARIABLE, render_sarif
from netsim.report.messages import load_catalog
from netsim.report.text.check import render_check
from netsim.scenario.findings import Finding, load_finding_kinds
from tools import docs_findings

PACKAGE = Path(netsim.__file__).parent
STACK = """\
services:
  web:
    image: example/web:1
    ports: ["127.0.0.1:80:80"]
  api:
    image: example/api:1
"""
#: 1,500 connections to a process that may open 1,024 files.
OPEN_FILES = """\
netsim: 1
swarm: {engine: "29.3"}
nodes: {vps: {role: manager}}
services:
  proxy: {ports: [{published: 443, target: 443, mode: host}]}
load:
  clients: {from: outside, to: "proxy:443", users: 1500, think_time: 5s, connection: {pool: 1500}}
"""


def check_stack(folder: Path, stack: str, scenario: str | None = None) -> list[Finding]:
    (folder / "stack.yml").write_text(stack)
    nodes = "nodes: {node: {count: 3, role: manager}}"
    (folder / "swarm.yaml").write_text(f"netsim: 1\nstack: stack.yml\n{nodes}\n{scenario}\n")
    return list(netsim.check(folder / ("stack.yml" if scenario is None else "swarm.yaml")).findings)


def select(findings: Any, code: str) -> list[Finding]:
    return [finding for finding in findings if finding.code == code]


@pytest.mark.slow
def test_every_code_in_the_source_is_registered() -> None:
    creators = ("make_limit", "make_finding", "_make_service_finding", "findings.add")
    sources = [path.read_text(encoding="utf-8") for path in PACKAGE.rglob("*.py")]
    codes = {
        node.args[0].value
        for source in sources
        if any(f"{name}(" in source for name in creators)
        for node in ast.walk(ast.parse(source))
        if isinstance(node, ast.Call)
        and ast.unparse(node.func).endswith(creators)
        and isinstance(node.args[0], ast.Constant)
    }
    # The titles also cover the limits whose IDs are computed.
    codes.update(re.findall(r'"([\w.-]+)": "', load_catalog("limit")["title"]))

    assert len(codes) > 70
    assert codes - set(load_finding_kinds()) == set()


def test_every_simulation_warning_has_a_code() -> None:
    warnings = {
        f"{group}.{name}" for group in ("run_warning", "flow") for name in load_catalog(group)
    }

    assert warnings <= {code for kind in load_finding_kinds().values() for code in kind.messages}


def test_every_code_has_a_current_page() -> None:
    pages = {path.name: path.read_text("utf-8") for path in docs_findings.FOLDER.glob("*.md")}

    assert set(pages) == {f"{code}.md" for code in ("index", *load_finding_kinds())}
    assert pages == docs_findings.render_pages(), "run python -m tools.record pages"


@pytest.mark.slow
def test_json_has_the_text_and_a_fix_for_every_source(tmp_path: Path) -> None:
    check_stack(tmp_path, STACK, "runs: 2\noutside: {load_balancer: {nodes: [node-1]}}")

    findings = netsim.check(tmp_path / "swarm.yaml").to_dict()["findings"]

    assert [(f["severity"], f["code"], Path(f["file"]).name, f["line"]) for f in findings] == [
        ("warning", "single-point.entry", "swarm.yaml", 5),
        ("warning", "update-downtime", "stack.yml", 2),
        ("warning", "single-replica", "stack.yml", 2),
        ("warning", "single-point.service", "stack.yml", 5),
        ("note", "ignored-setting", "stack.yml", 4),
    ]
    assert all(finding["text"] and finding["fix"].endswith(".") for finding in findings)


@pytest.mark.parametrize(("users", "is_exceeded"), [(1500, True), (1000, False)])
def test_exceeded_limit_differs_from_one_that_is_close(users: int, *, is_exceeded: bool) -> None:
    report = netsim.check(loads(OPEN_FILES.replace("1500", str(users))))

    (finding,) = select(report.findings, "open-files")
    assert (finding.is_exceeded_limit, finding.subjects) == (is_exceeded, ("proxy",))
    assert ("open-files" in render_check(report, "file").splitlines()[-1]) == is_exceeded


@pytest.mark.slow
@pytest.mark.parametrize(
    ("stack", "scenario", "expected"),
    [
        (STACK, None, [(("web", "api"), 2)]),
        (STACK + "x-netsim: {ignore: [single-replica]}", None, []),
        (STACK + "    x-netsim: {ignore: [single-replica]}", None, [(("web",), 2)]),
        (STACK, "x-netsim: {ignore: [single-replica]}", []),
        (STACK, "services: {web: {x-netsim: {ignore: [single-replica]}}}", [(("api",), 5)]),
    ],
    ids=["none", "stack", "stack service", "scenario", "scenario service"],
)
def test_ignore_applies_to_its_scope(
    tmp_path: Path, stack: str, scenario: str | None, expected: list[Any]
) -> None:
    published = stack.replace("example/api:1", "example/api:1\n    ports: ['81:81']")

    findings = check_stack(tmp_path, published, scenario)

    assert [(f.subjects, f.line) for f in select(findings, "single-replica")] == expected
    assert select(findings, "update-downtime")
    assert not select(findings, "single-point.service")


@pytest.mark.parametrize(("service", "count"), [("web", 0), ("api", 1)])
def test_service_can_ignore_a_finding_on_its_own_lines(
    tmp_path: Path, service: str, count: int
) -> None:
    stack = STACK.replace(
        f"{service}:1", f"{service}:1\n    x-netsim: {{ignore: [ignored-setting]}}"
    )

    assert len(select(check_stack(tmp_path, stack), "ignored-setting")) == count


def test_service_can_ignore_its_limit() -> None:
    scenario = loads(OPEN_FILES, overrides={"services.proxy.x-netsim": {"ignore": ["open-files"]}})

    assert not select(netsim.check(scenario).findings, "open-files")


def test_limit_that_prevents_the_start_cannot_be_ignored() -> None:
    report = netsim.check(
        loads("""netsim: 1
x-netsim: {ignore: [addresses]}
nodes: {node: {role: manager}}
networks: {small: {subnet: 10.9.0.0/29}}
services: {web: {replicas: 9, networks: [small]}}
""")
    )

    assert (report.findings[0].code, report.findings[0].severity) == ("addresses", "error")
    assert report.exceeded


@pytest.mark.slow
@pytest.mark.parametrize(
    ("setting", "suggestion"),
    [
        ("{ignore: [single-replicas]}", "single-replica"),
        ("{ignore: single-replica}", None),
        ("{ignor: [single-replica]}", None),
        ("[single-replica]", None),
    ],
)
def test_invalid_ignore_is_reported_and_silences_nothing(
    tmp_path: Path, setting: str, suggestion: str | None
) -> None:
    findings = check_stack(tmp_path, f"{STACK}x-netsim: {setting}\n")

    (finding,) = select(findings, "invalid-ignore")
    assert (finding.line, finding.remedy and finding.remedy.params["name"]) == (7, suggestion)
    assert select(findings, "single-replica")


def test_sarif_rule_explains_the_code_and_links_to_its_page(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv(DOCS_URL_VARIABLE, "https://docs.example/netsim/")
    scenario = loads("netsim: 1\nduration: 1s\nruns: 1\nnodes: {node: {role: manager}}\n")

    (run,) = json.loads(render_sarif(netsim.run(scenario, effort="verdict")))["runs"]

    (result,) = (each for each in run["results"] if each["ruleId"] == "single-point.managers")
    rule = run["tool"]["driver"]["rules"][result["ruleIndex"]]
    assert rule["helpUri"] == "https://docs.example/netsim/findings/single-point.managers/"
    assert load_finding_kinds()["single-point.managers"].fix in rule["help"]["text"]
