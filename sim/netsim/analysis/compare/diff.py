"""Two results against each other, number by number, the most important differences first."""

from __future__ import annotations

import dataclasses
import json
import math
import os
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Literal

from netsim.analysis.compare.input_diff import InputChange, changed_inputs
from netsim.core.errors import ResultError
from netsim.core.old_formatting import quantity, signed_share
from netsim.core.stats.compare import MeanComparison, adjust_p_values_holm, compare_means
from netsim.core.stats.intervals import round_for_output
from netsim.results.docker_releases import upgrade_lines
from netsim.results.io import REPORT_FILE, write_texts
from netsim.results.metrics.user_metrics import FELT
from netsim.results.result import Result

if TYPE_CHECKING:
    import pandas as pd

#: A difference counts if chance makes one as large in less than this share of comparisons (all questions together) ...
LEVEL = 0.01
#: ... and if it is larger than this share of the first result's number.
EFFECT = 0.01
#: A difference that chance may have made is worth a look from this share on.
NOTICED = 0.1
#: Of an input that differs, so much is shown.
MAX_LETTERS = 48
#: What everybody asks, and wants to see also where it did not change.
ASKED = (".latency.p99", ".errors", ".throughput", ".carried")
#: What follows from the load alone: where that differs, more of it is no merit, and only the carried share is judged.
BY_LOAD = ("throughput_per_s", "goodput_bps")
#: So many numbers are told that may be worse.
MAX_DOUBTS = 3
COMPARISON = "comparison.json"

Verdict = Literal["worse", "better", "changed", "unclear", "same"]
ORDER: tuple[Verdict, ...] = ("worse", "better", "changed", "unclear", "same")

FAILOVER = (
    "exit_detected_s",
    "gossip_removed_s",
    "node_down_s",
    "leader_elected_s",
    "replaced_s",
    "recovered_s",
    "takeover_s",
    "outage_s",
)


@dataclass(frozen=True, slots=True)
class Difference:
    """One number in both results.

    ``judged``: it can be better or worse; others only change. ``p``: of its change, adjusted for all numbers of its
    sort. ``verdict``: worse or better (or changed) if that is below 1 % and the change above 1 %; same if the whole
    interval is within 1 %; else unclear.
    """

    what: str
    unit: str
    change: MeanComparison
    more_is_worse: bool
    judged: bool
    p: float | None = None
    verdict: Verdict = "unclear"

    @property
    def doubtful(self) -> bool:
        """Whether it may well be worse, and nobody knows by how much."""
        difference, relative = self.change.difference.value or 0.0, self.change.relative.value
        size = math.inf if relative is None and difference else abs(relative or 0.0)
        worse = (difference > 0) == self.more_is_worse
        return self.judged and self.verdict == "unclear" and worse and size >= NOTICED

    def to_dict(self) -> dict[str, Any]:
        """As ``netsim compare --format json`` prints it."""
        moved = self.change
        return {
            "what": self.what,
            "unit": self.unit,
            "a": round_for_output(moved.a),
            "b": round_for_output(moved.b),
            "difference": moved.difference.to_dict(),
            "relative": moved.relative.to_dict(),
            "p_adjusted": round_for_output(self.p),
            "verdict": self.verdict,
        }


@dataclass(frozen=True, slots=True)
class Comparison:
    """All differences between two results: ``inputs``, what went into them, and ``differences``, what came of it, what users feel
    first. ``results`` are the two."""

    a: str
    b: str
    paired: bool
    replications: tuple[int, int]
    inputs: list[InputChange]
    differences: list[Difference]
    notes: list[str]
    results: tuple[Result, Result] = field(repr=False)

    @property
    def regressions(self) -> list[Difference]:
        """What got worse beyond doubt and by more than 1 %."""
        return [one for one in self.differences if one.verdict == "worse"]

    @property
    def upgrade(self) -> list[str]:
        """What other releases of Docker Engine change for these scenarios, the most important first; empty if they are the same."""
        return upgrade_lines(*(result.data["setup"] for result in self.results))

    @property
    def frame(self) -> pd.DataFrame:
        """One row per number; the change relative to the first, with the ends of its interval."""
        from netsim.results.result import build_data_frame, flatten_metrics

        return build_data_frame(
            {one.what: flatten_metrics(one.to_dict()) for one in self.differences}, "what"
        )

    def to_dict(self) -> dict[str, Any]:
        """As ``netsim compare --format json`` prints it."""
        return {
            "a": self.a,
            "b": self.b,
            "paired": self.paired,
            "replications": list(self.replications),
            "level": LEVEL,
            "effect": EFFECT,
            "regression": bool(self.regressions),
            "notes": self.notes,
            "upgrade": self.upgrade,
            "inputs": [dataclasses.asdict(one) for one in self.inputs],
            "differences": [one.to_dict() for one in self.differences],
        }

    def json(self) -> str:
        """``comparison.json`` as text."""
        return json.dumps(self.to_dict(), indent=1, ensure_ascii=False, allow_nan=False) + "\n"

    def save(self, directory: str | os.PathLike[str]) -> list[str]:
        """Write comparison.json and report.html; their paths, the report last. Raises ``OSError``."""
        from netsim.report.html.compare_page import render

        return write_texts(directory, {COMPARISON: self.json(), REPORT_FILE: render(self)})

    def __repr__(self) -> str:
        return f"<Comparison of {self.a} and {self.b}: {len(self.regressions)} regressions>"


def compare_results(a: Result, b: Result, names: tuple[str, str] | None = None) -> Comparison:
    """Differences from ``a`` to ``b``. Raises `ResultError` if a result has no samples or nothing is in both.

    Replications of the same seed share their random numbers and are compared in pairs.
    """
    for result in (a, b):
        if not result.data.get("samples"):
            raise ResultError(
                f"{result.name}: expected a result with samples, got one of an older netsim"
            )
    first, second = a.data["manifest"], b.data["manifest"]
    paired = first["seed"] == second["seed"]
    inputs = changed_inputs(a, b)
    everything = [*_felt(a, b, inputs, paired), *_failovers(a, b, paired), *_busy(a, b, paired)]
    main, rest = ([one for one in everything if one.judged is judged] for judged in (True, False))
    if not main and not rest:
        raise ResultError(f"{a.name} and {b.name}: expected numbers that both have, got none")
    differences = _with_verdicts(main) + _with_verdicts(rest)
    differences.sort(key=_importance)
    return Comparison(
        *(names or (a.name, b.name)),
        paired,
        (first["replications"], second["replications"]),
        inputs,
        differences,
        [*_notes(first, second, paired), *_only_one(a, b)],
        (a, b),
    )


def _felt(
    a: Result, b: Result, inputs: Sequence[InputChange], paired: bool
) -> Iterator[Difference]:
    for name in a.data["workloads"]:
        room = f"workloads.{name}"
        other_load = any(f"{one.path}.".startswith((f"load.{name}.", "--load.")) for one in inputs)
        for key, (word, unit, more_is_worse) in FELT.items():
            judged = not (other_load and key in BY_LOAD)
            left, right = (result.data["samples"].get(f"{room}.{key}") for result in (a, b))
            yield from _difference(
                left, right, f"{name}.{word}", unit, paired, more_is_worse, judged
            )
        if other_load:
            yield from _difference(
                _carried(a, room),
                _carried(b, room),
                f"{name}.carried",
                "share",
                paired,
                False,
                True,
            )


def _carried(result: Result, room: str) -> list[float | None] | None:
    """Answers as a share of the requests, by replication."""
    series = [
        result.data["samples"].get(f"{room}.{key}") for key in ("throughput_per_s", "offered_per_s")
    ]
    if None in series:
        return None
    return [
        min(1.0, done / asked) if asked and done is not None else None
        for done, asked in zip(*series, strict=True)
    ]


def _difference(
    left: Sequence[float | None] | None,
    right: Sequence[float | None] | None,
    what: str,
    unit: str,
    paired: bool,
    more_is_worse: bool,
    judged: bool,
) -> Iterator[Difference]:
    if left is not None and right is not None:
        moved = compare_means(left, right, paired)
        if moved.a is not None or moved.b is not None:
            yield Difference(what, unit, moved, more_is_worse, judged)


def _failovers(a: Result, b: Result, paired: bool) -> Iterator[Difference]:
    """Faults are the same if they stand at the same place and say the same."""
    for k, (one, other) in enumerate(zip(a.data["failovers"], b.data["failovers"], strict=False)):
        if one["fault"] != other["fault"]:
            continue
        for key in FAILOVER:
            left, right = one.get(key, {}).get("samples"), other.get(key, {}).get("samples")
            if left and right and any(x is not None for x in (*left, *right)):
                what = f"failover.{key.removesuffix('_s')}" + (f"[{k}]" if k else "")
                yield Difference(what, "s", compare_means(left, right, paired), True, True)


def _busy(a: Result, b: Result, paired: bool) -> Iterator[Difference]:
    """Processor time by group of nodes is judged; single nodes and stations only change."""
    groups = {group["group"] for group in a.data["setup"]["nodes"]}
    together: dict[str, list[str]] = {}
    for path in a.data["samples"]:
        room, _, rest = path.partition(".")
        if room == "nodes" and path in b.data["samples"]:
            yield from _plain(a, b, path, path, paired)
            node, _, metric = rest.rpartition(".")
            group = node.rpartition("-")[0]
            if metric == "cpu" and group in groups:
                together.setdefault(group, []).append(path)
        elif room == "stations" and path in b.data["samples"] and path.endswith(".utilisation"):
            yield from _plain(a, b, path, path, paired)
    for group, paths in together.items():
        left, right = (
            _mean_of([result.data["samples"][path] for path in paths]) for result in (a, b)
        )
        yield Difference(
            f"nodes.{group}-*.cpu", "share", compare_means(left, right, paired), True, True
        )


def _plain(a: Result, b: Result, path: str, what: str, paired: bool) -> Iterator[Difference]:
    moved = compare_means(a.data["samples"][path], b.data["samples"][path], paired)
    if max(moved.a or 0.0, moved.b or 0.0) >= 0.01:  # what is idle in both is of no interest
        yield Difference(what, "share", moved, True, False)


def _mean_of(columns: Sequence[Sequence[float | None]]) -> list[float | None]:
    return [math.fsum(x or 0.0 for x in row) / len(row) for row in zip(*columns, strict=True)]


def _with_verdicts(differences: Sequence[Difference]) -> list[Difference]:
    """Verdicts after Holm's adjustment over all ``differences``."""
    known = [k for k, one in enumerate(differences) if one.change.p is not None]
    adjusted: dict[int, float] = dict(
        zip(
            known,
            adjust_p_values_holm([differences[k].change.p or 0.0 for k in known]),
            strict=True,
        )
    )
    return [_with_verdict(one, adjusted.get(k)) for k, one in enumerate(differences)]


def _with_verdict(one: Difference, p: float | None) -> Difference:
    relative, difference = one.change.relative, one.change.difference.value or 0.0
    effect = abs(relative.value) if relative.value is not None else math.inf if difference else 0.0
    verdict: Verdict = "unclear"
    if p is not None and p < LEVEL and effect > EFFECT:
        verdict = (
            ("worse" if (difference > 0) == one.more_is_worse else "better")
            if one.judged
            else "changed"
        )
    elif (
        relative.low is not None
        and relative.high is not None
        and max(-relative.low, relative.high) <= EFFECT
    ):
        verdict = "same"
    return Difference(one.what, one.unit, one.change, one.more_is_worse, one.judged, p, verdict)


def _importance(one: Difference) -> tuple[bool, int, int, float, str]:
    """What users feel comes first, then failovers, then machines; what hardly moved comes last."""
    relative = one.change.relative.value
    size = (
        abs(relative) if relative is not None else math.inf if one.change.difference.value else 0.0
    )
    small = one.verdict == "same" or (one.verdict == "unclear" and size < NOTICED)
    still = small and not one.what.endswith(ASKED)
    room = (
        2
        if one.what.startswith(("nodes.", "stations."))
        else 1
        if one.what.startswith("failover.")
        else 0
    )
    return still, room, ORDER.index(one.verdict), -size, one.what


def _notes(a: Mapping[str, Any], b: Mapping[str, Any], paired: bool) -> Iterator[str]:
    if not paired:
        yield (
            f"The seeds differ ({a['seed']} and {b['seed']}): replications are not compared in pairs, and small "
            "changes stay unseen."
        )
    if min(a["replications"], b["replications"]) < 2:
        yield "With one replication on a side nothing can be told apart from chance."
    elif a["replications"] != b["replications"] and paired:
        yield f"Only the first {min(a['replications'], b['replications'])} replications of both are compared."


def _only_one(a: Result, b: Result) -> Iterator[str]:
    """Workloads that have no counterpart, and whether anything has one."""
    first, second = ({one["name"] for one in side.data["setup"]["services"]} for side in (a, b))
    if first and second and not first & second:
        yield "They have no service in common: these are numbers of different applications."
    for one, other, which in ((a, b, "first"), (b, a, "second")):
        names = [name for name in one.data["workloads"] if name not in other.data["workloads"]]
        if names:
            yield f"Only in the {which}, so not compared: {', '.join(names)}."


def input_rows(comparison: Comparison) -> list[tuple[str, str, str]]:
    """What differs in what went into A and B: path and both values, shortened; what a side does not give is a dash."""
    return [(one.path, _short(one.a or "-"), _short(one.b or "-")) for one in comparison.inputs]


def _short(text: str) -> str:
    return text if len(text) <= MAX_LETTERS else f"{text[: MAX_LETTERS - 3]}..."


def row_text(one: Difference) -> tuple[str, ...]:
    """Verdict, name, both values, change and its interval, as people read them."""
    delta = one.change
    relative = delta.relative
    ends = ""
    if relative.low is not None and relative.high is not None:
        ends = f"({signed_share(relative.low)} to {signed_share(relative.high)})"
    if relative.value is not None:
        moved = signed_share(relative.value)
    else:
        moved = "-" if delta.difference.value is None else f"{delta.difference.value:+.3g}"
    return (
        one.verdict,
        one.what,
        quantity(delta.a, one.unit),
        quantity(delta.b, one.unit),
        moved,
        ends,
    )


def verdict_text(comparison: Comparison) -> str:
    """The answer in one sentence, and what nobody knows yet in another."""
    worse = [one.what for one in comparison.regressions]
    if worse:
        return f"Regression: worse beyond doubt and by more than 1 %: {_first(worse, 5)}."
    doubts = [_doubt(one) for one in comparison.differences if one.doubtful]
    better = [one.what for one in comparison.differences if one.verdict == "better"]
    told = f" Better beyond doubt and by more than 1 %: {_first(better, 5)}." if better else ""
    if doubts:
        return f"Not certain with so few replications: {_first(doubts, MAX_DOUBTS)}.{told} More replications would tell."
    if better:
        return f"No regression.{told}"
    unclear = sum(one.verdict == "unclear" and one.judged for one in comparison.differences)
    if unclear:
        numbers = "1 number is" if unclear == 1 else f"{unclear} numbers are"
        return f"No regression was found; {numbers} not known to 1 %: more replications would tell."
    return "No regression: all that users feel is the same within 1 %."


def _first(texts: Sequence[str], most: int) -> str:
    return ", ".join(texts[:most]) + (f" and {len(texts) - most} more" if len(texts) > most else "")


def _doubt(one: Difference) -> str:
    """``users.latency.p99 is probably worse, +64 % (+12 % to +116 %)``."""
    *_, moved, ends = row_text(one)
    low, high = one.change.relative.low, one.change.relative.high
    sure = low is not None and high is not None and low * high > 0
    return f"{one.what} {'is probably' if sure else 'may be'} worse, {moved}" + (
        f" {ends}" if ends else ""
    )
