"""Describes why a command has ended without a result, for the outputs that CI servers read."""

from __future__ import annotations

import os
from collections.abc import Sequence

from netsim.report.ci.annotations import SourceAnnotation, to_repository_path
from netsim.report.text.markdown import escape_markdown
from netsim.scenario.problems import Problem


def annotate_problem(problem: Problem) -> SourceAnnotation:
    """Return the annotation for an error in a file, or in an option such as `--set`."""
    text = f"{problem.code} {problem.summary}"
    if problem.help:
        text += f" ({problem.help})"
    if not os.path.isfile(problem.file):
        return SourceAnnotation("invalid-input", "error", f"{problem.file}: {text}", None, 0)
    return SourceAnnotation("invalid-input", "error", text, problem.file, problem.line, problem.col)


def render_ending_markdown(
    title: str, word: str, exit_code: int, reasons: Sequence[SourceAnnotation]
) -> str:
    """Return the summary of a command without a result. `word` is its verdict, such as FAIL."""
    icon = "❌" if any(each.severity == "error" for each in reasons) else "⚠️"
    lines = [
        f"## {escape_markdown(title)}",
        "",
        f"{icon} **{word}** The command ended with exit code {exit_code}.",
        "",
    ]
    for reason in reasons:
        place = ""
        if reason.file and reason.line:
            place = f"{to_repository_path(reason.file)}:{reason.line}: "
        lines.append(f"- {escape_markdown(place + reason.text)}")
    return "\n".join(lines) + "\n"
