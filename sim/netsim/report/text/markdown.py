"""Results and comparisons as Markdown, for the summary page of a build server."""

from __future__ import annotations

import re
from collections.abc import Sequence

from netsim.analysis.compare.diff import Comparison, input_rows, row_text, verdict_text
from netsim.core.old_formatting import found_text, quantity, with_interval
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


def comparison_markdown(comparison: Comparison) -> str:
    """The verdict and the differences, the most important first."""
    lines = [
        f"## netsim: {_cell(comparison.a)} → {_cell(comparison.b)}",
        "",
        verdict_text(comparison),
        "",
    ]
    given = input_rows(comparison)[:MAX_ROWS]
    lines += _table(("input", "A", "B"), given) if given else []
    lines += (
        [*(f"- {_cell(line)}" for line in comparison.upgrade), ""] if comparison.upgrade else []
    )
    lines += _answers(comparison)
    rows = [row_text(one) for one in comparison.differences[:MAX_ROWS]]
    lines += _table(("", "number", "A", "B", "change", "95 %"), rows)
    lines += [f"- {_cell(note)}" for note in comparison.notes]
    return "\n".join(lines) + "\n"


def _answers(comparison: Comparison) -> list[str]:
    """What both results say to who has to decide: how much is carried, what a dead node costs, what a stack file brings with it, and
    latency over load. Nothing where a result was never asked."""
    a, b = (result.data.get("answer") or {} for result in comparison.results)
    lines: list[str] = []
    rows = [
        (what, *texts)
        for what, texts in (
            ("load", (a.get("text", ""), b.get("text", ""))),
            ("a dead node", tuple((one.get("node_loss") or {}).get("text", "") for one in (a, b))),
        )
        if all(texts) and texts[0] != texts[1]
    ]
    lines += _table(("", "A", "B"), rows) if rows else []
    told = [
        {(one["code"], one["text"]) for one in result.data.get("findings", ())}
        for result in comparison.results
    ]
    for what, texts in (("New", told[1] - told[0]), ("Gone", told[0] - told[1])):
        lines += [f"- {what}: {_cell(text)}" for _, text in sorted(texts)]
    lines += [""] if told[0] != told[1] else []
    points = [
        (point["offered_per_s"], side, point)
        for side, one in (("A", a), ("B", b))
        for point in one.get("curve", ())
        if point["offered_per_s"]
    ]
    if rows and points:
        head = ("requests", "of", "p50", "p99", "failed")
        lines += _table(
            head,
            [
                (
                    quantity(rate, "/s"),
                    side,
                    *(quantity(point[key], "s") for key in ("p50_s", "p99_s")),
                    quantity(point["errors"], "share"),
                )
                for rate, side, point in sorted(points, key=lambda one: one[:2])[:MAX_POINTS]
            ],
        )
    return lines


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
