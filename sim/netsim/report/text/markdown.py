"""Results and comparisons as Markdown, for the summary page of a build server."""

from __future__ import annotations

import re
from collections.abc import Sequence

from netsim.core.old_formatting import found_text, with_interval
from netsim.report.text.verdict import answer_lines
from netsim.results.result import Result

MAX_ROWS = 30
MAX_POINTS = 16
#: What Markdown reads as more than text (GitHub Flavored Markdown 0.29); an underscore within a word is one.
_MARKUP = re.compile(r"[\\`*\[\]<&|~]|(?<!\w)_|_(?!\w)|(?<=:)//|(?<=www)\.")
_BAR = "\\|"
_SIGN = {"pass": "✅ pass", "fail": "❌ fail", "inconclusive": "⚠️ inconclusive"}


def result_markdown(result: Result) -> str:
    """The answer, expectations and workloads."""
    data = result.data
    manifest = data["manifest"]
    lines = [f"## netsim: {_cell(result.name)}", ""]
    told = [f"- **{word}** {_cell(text)}" for word, text in answer_lines(result)]
    lines += [*told, ""] if told else []
    if data["expectations"]:
        lines += [f"Expectations: **{_SIGN[result.status]}**", ""]
        rows = [(_SIGN[e["status"]], _code(e["text"]), found_text(e)) for e in data["expectations"]]
        lines += _table(("status", "expectation", "found"), rows)
    loads = []
    for name, workload in data["workloads"].items():
        latency = workload["latency_s"]
        cells = (
            (workload["speed_bps"], "bit/s")
            if "speed_bps" in workload
            else (workload["throughput_per_s"], "/s"),
            (latency["p50"], "s"),
            (latency["p99"], "s"),
            (workload["error_rate"], "share"),
        )
        loads.append([name] + [with_interval(number, unit) for number, unit in cells])
    if loads:
        lines += _table(("workload", "throughput", "p50", "p99", "failed"), loads)
    lines += [f"- {_cell(warning)}" for warning in result.warnings]
    lines += [""] if result.warnings else []
    count = manifest["replications"]
    lines.append(
        f"{count} replication{'' if count == 1 else 's'}, seed {manifest['seed']}, engine {manifest['engine']}; "
        "95 % intervals in brackets."
    )
    return "\n".join(lines) + "\n"


def _table(head: Sequence[str], rows: Sequence[Sequence[str]]) -> list[str]:
    lines = [_row(head), _row(["---"] * len(head))]
    return [*lines, *(_row([_cell(cell) for cell in row]) for row in rows), ""]


def _row(cells: Sequence[str]) -> str:
    return "| " + " | ".join(cells) + " |"


class _Code(str):
    """Markdown of ours, in which no text of a scenario is left to be read as such."""


def _code(text: str) -> _Code:
    return _Code(f"`{text.replace('`', '').replace('|', _BAR)}`")


def _cell(text: str) -> str:
    """On one line, with everything spelled out that would be a tag, a link, a picture, emphasis or the end of a cell."""
    return text if isinstance(text, _Code) else _MARKUP.sub(r"\\\g<0>", " ".join(text.split()))


def markdown_table(columns: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    """Return a table."""
    return "\n".join(_table(columns, rows)).strip()


escape_markdown = _cell
render_run_markdown = result_markdown
