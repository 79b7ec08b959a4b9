"""Annotates the lines of a scenario with failed thresholds, the bottleneck and findings."""

from __future__ import annotations

import hashlib
import json
import os
import re
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import quote

from netsim.core.formatting import format_percent
from netsim.network.model.resource_labels import label_busiest
from netsim.report.hostnames import copy_result_with_node_hostnames
from netsim.report.messages import render
from netsim.report.presentation.parts import describe_missing_parts
from netsim.report.presentation.verdict import (
    describe_verdict,
    format_measured_threshold_value,
    format_threshold,
)
from netsim.results.result import ResultData
from netsim.scenario.findings import Finding, Severity, get_finding_kind


class Rule(NamedTuple):
    """A kind of annotation: its title, what it means, and what to do about it."""

    title: str
    why: str
    fix: str


#: The rules that are not kinds of findings.
RULES = {
    "threshold-failed": Rule(
        "A threshold failed",
        "The entire 95% confidence interval violates the threshold.",
        "The report names the cause, and the changes that help.",
    ),
    "threshold-inconclusive": Rule(
        "A threshold is inconclusive",
        "The runs cannot decide whether the threshold is met.",
        "Simulate more runs with --runs or --precision.",
    ),
    "bottleneck": Rule(
        "The busiest resource",
        "This is the busiest of the resources that can limit the load.",
        "The report shows at which load it runs out.",
    ),
    "internal-error": Rule(
        "A bug in netsim",
        "An internal error has left out the result, or a part of it.",
        "Run the command again with NETSIM_DEBUG=1 and include the output in a bug report.",
    ),
    "invalid-input": Rule(
        "An input file is invalid",
        "Nothing was simulated, because an input file has an error.",
        "Correct the file. netsim check lists all its errors.",
    ),
    "command-error": Rule(
        "The command could not be carried out",
        "An option is wrong, or the machine lacks something that the command needs.",
        "Correct what the message names, and run the command again.",
    ),
    "unfinished": Rule(
        "The command ended early",
        "An interrupt or --max-time ended the command before it had checked all thresholds.",
        "Allow more time, or simulate less with --effort verdict.",
    ),
}
#: Names the address at which the documentation is published, for links to the pages of findings.
DOCS_URL_VARIABLE = "NETSIM_DOCS_URL"
# SARIF reads this as the start of an embedded link (SARIF 2.1.0, section 3.11.6).
_SARIF_LINK_START_PATTERN = re.compile(r"\[(?=[^\]]*\]\()")


class SourceAnnotation(NamedTuple):
    """A remark about a place in a file. `line` and `column` count from 1; 0 means unknown.

    `subject` identifies it within its rule if it has no line, and is the same in every run.
    """

    rule: str
    severity: Severity
    text: str
    file: str | None
    line: int
    column: int = 0
    subject: str = ""


def _list_annotations(result: ResultData) -> Iterator[SourceAnnotation]:
    """Yield the failed and inconclusive thresholds, the busiest resource and the findings."""
    result = copy_result_with_node_hostnames(result)
    if early_end := describe_early_end(result):
        yield early_end
    for threshold in result.thresholds:
        text = f"{format_threshold(threshold)}: {format_measured_threshold_value(threshold)}"
        place = result.source, threshold.line, threshold.column, threshold.text
        if threshold.status == "fail":
            yield SourceAnnotation("threshold-failed", "error", text, *place)
        elif threshold.status == "inconclusive":
            yield SourceAnnotation("threshold-inconclusive", "warning", text, *place)
    for part in result.summary.missing_parts:
        text = f"{describe_missing_parts([part])} {part.error}"
        yield SourceAnnotation("internal-error", "error", text, result.source, 0)
    busiest = result.bottleneck
    if busiest.resource is not None:
        label = render(label_busiest(busiest.resource, busiest.tied))
        text = f"Busiest resource: {label}, {format_percent(busiest.utilization.value, 2)} utilized"
        yield SourceAnnotation(
            "bottleneck", "note", text, result.source, busiest.line, busiest.column
        )
    yield from annotate_findings([*result.findings, *result.summary.not_modeled])


def describe_early_end(result: ResultData) -> SourceAnnotation | None:
    """Say that a run ended before its verdict, which the thresholds that it has do not show."""
    if not result.interrupted and "thresholds" not in result.summary.skipped_steps:
        return None
    verdict = describe_verdict(result)
    severity: Severity = "error" if result.interrupted else "warning"
    text = f"{verdict.word}: {verdict.sentence}"
    return SourceAnnotation("unfinished", severity, text, result.source, 0)


def annotate_findings(findings: Iterable[Finding]) -> Iterator[SourceAnnotation]:
    """Yield an annotation for each place of each finding."""
    for first in findings:
        for finding in first.list_places():
            text = " ".join(render(part) for part in (finding.detail, finding.remedy) if part)
            file = finding.file or None
            yield SourceAnnotation(finding.code, finding.severity, text, file, finding.line)


def render_github_annotations(result: ResultData) -> list[str]:
    """Return the GitHub Actions commands that show a result as annotations on its input files."""
    return format_github_annotations(_list_annotations(result))


def format_github_annotations(annotations: Iterable[SourceAnnotation]) -> list[str]:
    """Return the GitHub Actions commands that show annotations on their files."""
    return [
        format_github_command(
            "notice" if each.severity == "note" else each.severity,
            each.text,
            f"netsim {each.rule}",
            each.file,
            each.line,
            each.column,
        )
        for each in annotations
    ]


def format_github_command(
    command: str, text: str, title: str, file: str | None, line: int = 0, column: int = 0
) -> str:
    """Format a GitHub Actions workflow command, escaped as GitHub's toolkit does it.

    Args:
        command: "error", "warning" or "notice".
        text: The message.
        title: The heading of the annotation.
        file: The file to annotate, if any.
        line: The line, counted from 1, or 0 for none.
        column: The column, counted from 1, or 0 for none.

    Returns:
        A line such as `::error file=F,line=L,col=C,title=T::text`.
    """
    properties = {
        "file": file and to_repository_path(file),
        "line": line,
        "col": column,
        "title": title,
    }
    pairs = (
        f"{key}={_escape_github_command_text(str(value)).replace(':', '%3A').replace(',', '%2C')}"
        for key, value in properties.items()
        if value
    )
    return f"::{command} {','.join(pairs)}::{_escape_github_command_text(text)}"


def _escape_github_command_text(text: str) -> str:
    return text.replace("%", "%25").replace("\r", "%0D").replace("\n", "%0A")


def to_repository_path(file: str) -> str:
    """Return a path with slashes, from the root of its repository, as CI services expect it.

    The repository of the working directory comes first, because the file may be in a submodule.
    Outside a repository, the path starts at the working directory if it lies below it.
    """
    path = Path(file).resolve()
    here = Path.cwd()
    roots = [each for each in (here, *here.parents, *path.parents) if os.path.exists(each / ".git")]
    for root in (*roots, here):
        if path.is_relative_to(root):
            return path.relative_to(root).as_posix()
    return Path(file).as_posix()


def render_sarif(result: ResultData) -> str:
    """Return the annotations of a result as a SARIF log."""
    annotations = list(_list_annotations(result))
    version = result.manifest.versions["netsim"]
    return format_sarif_log(annotations, result.source, version=version, has_result=True)


def format_sarif_log(
    annotations: Sequence[SourceAnnotation], source: str | None, *, version: str, has_result: bool
) -> str:
    """Return a SARIF 2.1.0 log, which code scanning tools can show.

    Args:
        annotations: The results of the log.
        source: The input file. GitHub rejects a result without a place, so such results get the
            first line of this file.
        version: The version of netsim.
        has_result: False if the command ended without a result.
    """
    ids = list(dict.fromkeys(each.rule for each in annotations))
    driver = {"name": "netsim", "version": version, "rules": [*map(_to_sarif_rule, ids)]}
    run = {
        "tool": {"driver": driver},
        "invocations": [{"executionSuccessful": has_result}],
        "columnKind": "unicodeCodePoints",
        "results": [_to_sarif_result(each, ids.index(each.rule), source) for each in annotations],
    }
    log = {
        "$schema": "https://json.schemastore.org/sarif-2.1.0.json",
        "version": "2.1.0",
        "runs": [run],
    }
    return json.dumps(log, indent=1, ensure_ascii=False) + "\n"


def _to_sarif_rule(rule: str) -> dict[str, Any]:
    """Return the SARIF description of one kind of annotation, with its help text embedded."""
    kind = RULES.get(rule) or get_finding_kind(rule)
    entry = {
        "id": rule,
        "shortDescription": {"text": kind.title},
        "fullDescription": {"text": kind.why},
        "help": {"text": f"{kind.why} {kind.fix}"},
    }
    docs_url = os.environ.get(DOCS_URL_VARIABLE)
    if docs_url and rule not in RULES:
        entry["helpUri"] = f"{docs_url.rstrip('/')}/findings/{rule}/"
    return entry


def _to_sarif_result(
    annotation: SourceAnnotation, rule_index: int, source: str | None
) -> dict[str, Any]:
    entry: dict[str, Any] = {
        "ruleId": annotation.rule,
        "ruleIndex": rule_index,
        "level": annotation.severity,
        "message": {"text": _SARIF_LINK_START_PATTERN.sub(r"\\[", annotation.text)},
    }
    if file := annotation.file or source:
        path = to_repository_path(file)
        uri = Path(path).as_uri() if os.path.isabs(path) else quote(path)
        region = {"startLine": max(annotation.line, 1), "startColumn": max(annotation.column, 1)}
        location = {"artifactLocation": {"uri": uri}, "region": region}
        entry["locations"] = [{"physicalLocation": location}]
    if annotation.subject and not annotation.line:  # GitHub would hash line 1 for all of them.
        digest = hashlib.sha256(annotation.subject.encode()).hexdigest()[:16]
        entry["partialFingerprints"] = {"primaryLocationLineHash": f"{digest}:1"}
    return entry
