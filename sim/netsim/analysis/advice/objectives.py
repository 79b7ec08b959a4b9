"""What a plan has to keep: expectations of a scenario, or short forms of them, and what they say of one point."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from netsim.analysis.advice.bisection import LEVEL_OF_A_LOOK, Side
from netsim.core.errors import EngineError
from netsim.core.stats.intervals import CONFIDENCE_LEVEL, Estimate, t_quantile
from netsim.results.thresholds.verdict import (
    ExpectationError,
    compare_with_limit,
    meets_limit,
    parse,
)
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import LATENCIES, WORKLOAD_METRICS, Threshold

#: Kept as well, unless something is said of errors: latency is that of completed requests only.
IMPLIED_ERRORS = "1%"
#: The same of all workloads.
IMPLIED = f"*.errors < {IMPLIED_ERRORS}"
#: Limits from above on these are no matter of too much load, and outages are one of faults.
CARRIED = ("throughput", "goodput", "completed", "outage", "headroom")
#: Distances beyond e^3 say no more than this.
FAR = 3.0


class Kept(NamedTuple):
    """Expectations that have to hold; the last ``implied`` of them were not asked for."""

    expectations: tuple[Threshold, ...]
    implied: int

    @property
    def texts(self) -> list[str]:
        """As the scenario's ``expect`` says them."""
        return [expectation.text for expectation in self.expectations]


def kept(scenario: Scenario, asked: Sequence[str], load: str | None) -> Kept:
    """What has to hold: ``asked``, in full or short for the workload ``load`` (``p99 < 50ms``), or without any the
    scenario's own expectations; and errors below 1 %. Raises `EngineError` with the column of what is wrong."""
    texts = list(asked) or list(scenario.thresholds)
    if not texts:
        raise EngineError(
            'nothing to keep: say --keep "p99 < 50ms", or give the scenario expectations'
        )
    about = load or (next(iter(scenario.load)) if len(scenario.load) == 1 else "*")
    keeps = []
    for text in texts:
        short = _prefix(text, scenario, about)
        try:
            one = parse(short + text, scenario.load, scenario.node_names())
        except ExpectationError as error:
            column = max(1, error.column - len(short))
            hint = f" ({error.help})" if error.help else ""
            raise EngineError(
                f"--keep '{text}': column {column}: expected {error.expected}, got {error.found}{hint}"
            ) from None
        if one.relative:
            raise EngineError(
                f"--keep '{text}': expected a limit of its own, got one against a baseline"
            )
        keeps.append(one)
    if any(one.metric in ("errors", "failed") for one in keeps) or not scenario.load:
        return Kept(tuple(keeps), 0)
    implied = parse(f"{about}.errors < {IMPLIED_ERRORS}", scenario.load, scenario.node_names())
    return Kept((*keeps, implied), 1)


def carrying(scenario: Scenario, felt: bool = False) -> Kept:
    """What a load that is carried keeps: the scenario's expectations that more load can break, and errors below 1 %. ``felt``: only
    what users feel, and not how busy anything is."""
    parsed = [parse(text, scenario.load, scenario.node_names()) for text in scenario.thresholds]
    kept = [one for one in parsed if _broken_by_load(one) and (one.kind == "workload" or not felt)]
    if any(one.metric in ("errors", "failed") for one in kept) or not scenario.load:
        return Kept(tuple(kept), 0)
    return Kept((*kept, parse(IMPLIED, scenario.load, scenario.node_names())), 1)


def about(text: str, workload: str) -> bool:
    """Whether an expectation names this workload."""
    return text.replace('"', "").strip().startswith(f"{workload}.")


def without(scenario: Scenario, gone: Sequence[str]) -> Scenario:
    """The scenario without some workloads, and without what is expected of them."""
    expect = tuple(
        text for text in scenario.thresholds if not any(about(text, name) for name in gone)
    )
    load = {name: one for name, one in scenario.load.items() if name not in gone}
    return scenario.model_copy(update={"load": load, "thresholds": expect})


def _broken_by_load(one: Threshold) -> bool:
    return (
        not one.relative
        and one.kind not in ("failover", "baseline")
        and one.metric not in CARRIED
        and one.op in ("<", "<=")
    )


def _prefix(text: str, scenario: Scenario, about: str) -> str:
    """What a short form leaves out."""
    first = text.strip().partition(".")[0].split("<")[0].split(">")[0].strip()
    if first in scenario.load:
        return ""
    if first in LATENCIES:
        return f"{about}.latency."
    return f"{about}." if first in WORKLOAD_METRICS else ""


def side(
    expectations: Sequence[Mapping[str, Any]], kept: Kept, replications: int, surely: bool = True
) -> Side:
    """What the expectations of a result say together at the level of one look: bad if one surely fails. Not ``surely``: by their
    values alone; what is not known does not count."""
    sides = set()
    for one, told in zip(kept.expectations, expectations, strict=True):
        if not surely:
            sides.add(
                "pass"
                if told["value"] is None or meets_limit(told["value"], one.op, one.limit)
                else "fail"
            )
            continue
        wide = _widened(Estimate(told["value"], told["low"], told["high"]), replications)
        sides.add(compare_with_limit(wide, one.op, one.limit))
    if "fail" in sides:
        return "bad"
    return "open" if "inconclusive" in sides else "good"


def _widened(estimate: Estimate, replications: int) -> Estimate:
    """The interval at the level of a look, for numbers that are close to normal."""
    value, low, high = estimate.value, estimate.low, estimate.high
    if value is None or low is None or high is None:
        return estimate
    degrees = replications - 1
    factor = t_quantile((1 + LEVEL_OF_A_LOOK) / 2, degrees) / t_quantile(
        (1 + CONFIDENCE_LEVEL) / 2, degrees
    )
    return Estimate(value, value - factor * (value - low), value + factor * (high - value))


def distance(expectations: Sequence[Mapping[str, Any]], kept: Kept) -> tuple[float, int] | None:
    """How far the worst expectation is from its limit (log of the ratio, above 0: violated) and its number."""
    gaps = []
    for k, (one, told) in enumerate(zip(kept.expectations, expectations, strict=True)):
        value = told["value"]
        if value is not None and one.limit > 0:
            far = math.log(value / one.limit) if value > 0 else -FAR
            gaps.append((max(-FAR, min(far if one.op in ("<", "<=") else -far, FAR)), k))
    return max(gaps, key=lambda item: item[0]) if gaps else None
