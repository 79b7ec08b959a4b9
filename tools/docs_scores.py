"""Writes `validation/scores.yaml` into the README, the accuracy page and the README of each lab.

Usage, from the root of the repository: `python -m tools.record pages`
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple

import yaml

from netsim.core.grouping import group_by_key
from tools.tables import ROOT, format_table, write_table

SCORES_FILE = ROOT / "validation/scores.yaml"


class Score(NamedTuple):
    """How many predictions agree with their measurements.

    Attributes:
        what: What was predicted.
        kind: The key of the kind whose row it counts in. None for a further figure of cases that
            another score counts, or a detail. Only its lab's README shows that.
        lab: The folder whose README has the method. It needs the comment `<!-- scores: LAB -->`.
        agree: The number of cases within the tolerance.
        cases: The number of all cases.
        blind: Whether the cases were unknown when the model was written. If not, it is fitted.
        tolerance: When a case agrees.
        largest_miss: The case that is furthest off.
        command: What measures or compares the cases again. Empty if the repository has no script.
        hardware: A key of the file's `hardware`.
        model_labelled: Whether a language model gave the right answers, and not a measurement.
        is_worst_of_kind: Whether its largest miss is that of its kind. Each kind has one.
    """

    what: str
    kind: str | None
    lab: str
    agree: int
    cases: int
    blind: bool
    tolerance: str
    largest_miss: str
    command: str
    hardware: str
    model_labelled: bool = False
    is_worst_of_kind: bool = False

    @property
    def result(self) -> str:
        """The score as text, such as `18 of 20`."""
        return f"{self.agree:,} of {self.cases:,}"

    @property
    def cells(self) -> tuple[str, ...]:
        """The cells of its row, for `HEADER`."""
        kind = "Blind" if self.blind else "Fitted"
        if self.model_labelled:
            kind += ", model-labelled"
        return self.what, self.result, self.tolerance, kind, self.largest_miss


class Kind(NamedTuple):
    """A kind of prediction. Its row adds up all its scores, so that none can be picked.

    Attributes:
        what: What is predicted.
        tolerance: When a case agrees, in short.
        headline: Whether the README shows it.
    """

    what: str
    tolerance: str
    headline: bool = False


KIND_HEADER = ("Prediction", "Blind", "Fitted", "Tolerance", "Largest miss")
HEADER = ("Prediction", "Agree", "Tolerance", "Kind", "Largest miss")


def _load(key: str) -> Any:
    return yaml.load(SCORES_FILE.read_bytes(), yaml.CSafeLoader)[key]


def load_scores() -> list[Score]:
    """Return the scores of all labs."""
    return [Score(**row) for row in _load("scores")]


def load_consistency_results() -> dict[str, dict[str, Any]]:
    """Return the seeds and the figures of each check of `tools.consistency`, by its name."""
    return dict(_load("consistency"))


def _add_up(scores: Sequence[Score]) -> str:
    if not scores:
        return "-"
    result = f"{sum(x.agree for x in scores):,} of {sum(x.cases for x in scores):,}"
    return f"{result}, model-labelled" if any(x.model_labelled for x in scores) else result


def _format_kinds(scores: Iterable[Score]) -> dict[str, str]:
    """Return the table of all kinds, and that of the README."""
    kinds = {key: Kind(**fields) for key, fields in _load("kinds").items()}
    rows, headlines = [], []
    for key, own in group_by_key((each.kind, each) for each in scores if each.kind).items():
        kind = kinds[key]
        (worst,) = (each for each in own if each.is_worst_of_kind)
        blind, fitted = [x for x in own if x.blind], [x for x in own if not x.blind]
        cells = kind.what, _add_up(blind), _add_up(fitted), kind.tolerance, worst.largest_miss
        labs = dict.fromkeys(f"`{each.lab}`" for each in own)
        rows.append((*cells, ", ".join(labs)))
        if kind.headline:
            headlines.append(cells)
    return {
        "scores: all": format_table((*KIND_HEADER, "Method in"), rows),
        "scores: headlines": format_table(KIND_HEADER, headlines),
    }


def _iter_consistency_rows(*, only_misses: bool) -> Iterator[Sequence[str]]:
    for name, results in load_consistency_results().items():
        check = f"`{name}`{' †' if results.get('is_outdated') else ''}"
        seeds = f"`--first-seed {results['first_seed']} --count {results['seeds']}`"
        for each in results["figures"]:
            if not only_misses:
                result = each["result"] if each["is_met"] else f"**{each['result']}**"
                yield check, each["name"], result, each["limit"], seeds
                check = seeds = ""
            elif not each["is_met"]:
                yield check, each["name"], each["result"], each["limit"]


def render_tables() -> dict[str, str]:
    """Return each table, by the name in the comment that precedes it."""
    scores, hardware = load_scores(), _load("hardware")
    checks = ("Check", "Figure", "Result", "Limit")
    tables = {
        **_format_kinds(scores),
        "consistency: misses": format_table(checks, _iter_consistency_rows(only_misses=True)),
        "consistency: all": format_table(
            (*checks, "Seeds"), _iter_consistency_rows(only_misses=False)
        ),
    }
    for lab, own in group_by_key((each.lab, each) for each in scores).items():
        rows = [(*x.cells, x.command and f"`{x.command}`", hardware[x.hardware]) for x in own]
        tables[f"scores: {lab}"] = format_table((*HEADER, "Command", "Hardware"), rows)
    return tables


def write_scores() -> None:
    """Replace the tables on all pages."""
    for name, table in render_tables().items():
        write_table(name, table)


if __name__ == "__main__":
    write_scores()
