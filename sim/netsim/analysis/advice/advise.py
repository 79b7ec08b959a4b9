"""The answer of a run: does it fit, how much more would, what ends it, and what to change; all of it tried."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, Literal

from netsim.analysis.advice.assumption_ranges import Range, vary
from netsim.analysis.advice.capacity import Capacity, Trials, expecting, find_capacity
from netsim.analysis.advice.faults import Faulty, troubles
from netsim.analysis.advice.node_loss import lose_a_node
from netsim.analysis.advice.objectives import about, carrying, without
from netsim.analysis.advice.recommendations import try_changes
from netsim.analysis.advice.root_cause import Cause, find_cause, relieve
from netsim.analysis.advice.sentences import (
    Verdict,
    anyway,
    guessed_sentence,
    sentence,
    unsearched,
    without_a_pause,
)
from netsim.analysis.advice.steady_state import steady
from netsim.analysis.advice.sustainability import carried, failing
from netsim.analysis.advice.trial import Trial
from netsim.analysis.advice.trial_runner import Bench
from netsim.core.old_formatting import requests as lost_requests
from netsim.core.old_formatting import roughly
from netsim.core.stats.intervals import round_for_output
from netsim.core.time_units import PS_PER_S

if TYPE_CHECKING:
    from netsim.analysis.advice.bottlenecks import Change, Suspect
    from netsim.network.model.entities import Model
    from netsim.results.records.run_record import RunRecord
    from netsim.scenario.schema.root import Scenario

Level = Literal["none", "quick", "full"]
LEVELS: tuple[Level, ...] = ("none", "quick", "full")

#: With less than this much more load to spare a swarm is tight: at 70 % use queues are short, and a busy hour still fits.
ROOMY = 1 / 0.7
#: Curves are drawn through at least these shares of the capacity.
DRAWN = (0.5, 0.8)
#: How many suspects are relieved and how many changes are tried, by level.
MAX_SUSPECTS = {"quick": 3, "full": 8}
MAX_CHANGES = {"quick": 1, "full": 4}
#: No trial begins after so many times the visits of the run; runs of less than some seconds count as that.
BUDGET = {"none": 0.0, "quick": 3.0, "full": 30.0}
MIN_BUDGET = 3e6
#: How many remedies are tried against each cause of a lasting outage.
MAX_REMEDIES = {"quick": 2, "full": 4}


@dataclass(slots=True)
class Answer:
    """``answer`` of ``result.json`` in the making."""

    verdict: Verdict
    text: str
    workload: str | None = None
    capacity: Capacity | None = None
    cause: Cause | None = None
    causes: list[dict[str, str]] = field(default_factory=list)
    advice: list[dict[str, Any]] = field(default_factory=list)
    node_loss: dict[str, Any] | None = None
    range: Range | None = None
    load_guessed: bool = False
    trials: int = 0

    def to_dict(self) -> dict[str, Any]:
        """As in ``result.json``."""
        return {
            "verdict": self.verdict,
            "text": self.text,
            "workload": self.workload,
            "capacity": None
            if self.capacity is None
            else {
                "factor": {
                    "value": round_for_output(self.capacity.value),
                    "low": round_for_output(self.capacity.low),
                    "high": round_for_output(self.capacity.high),
                },
                "cause": None if self.cause is None else self.cause.to_dict(),
            },
            "causes": self.causes,
            "advice": self.advice,
            "curve": []
            if self.capacity is None or self.workload is None
            else curve(self.capacity, self.workload),
            "node_loss": self.node_loss,
            "range_per_s": None
            if self.range is None
            else {
                "low": round_for_output(self.range.low),
                "high": round_for_output(self.range.high),
            },
            "load_guessed": self.load_guessed,
            "guesses": [] if self.range is None else [one.to_dict() for one in self.range.deciding],
            "trials": self.trials,
        }


def curve(capacity: Capacity, workload: str) -> list[dict[str, float | None]]:
    """Load, throughput, latency and errors of a workload at each factor that was tried."""
    rows = []
    for factor, outcome in sorted(capacity.outcomes.items()):
        if outcome.trial is None:
            continue
        numbers = outcome.trial.numbers.workloads[workload]
        rows.append(
            {
                "factor": round_for_output(factor),
                "offered_per_s": round_for_output(numbers.offered_per_s.value),
                "throughput_per_s": round_for_output(numbers.throughput_per_s.value),
                "p50_s": round_for_output(numbers.latency_s["p50"].value),
                "p99_s": round_for_output(numbers.latency_s["p99"].value),
                "errors": round_for_output(numbers.error_rate.value),
            }
        )
    return rows


def leading(scenario: Scenario, records: Sequence[RunRecord]) -> str | None:
    """The workload that curves and sentences are about: the first that something is expected of, else the one that asks most."""
    asks = {
        name: int(records[0].workloads[name].fates.sum())
        for name, load in scenario.load.items()
        if load.bulk is None
    }
    expected = [name for text in scenario.thresholds for name in asks if about(text, name)]
    if expected:
        return expected[0]
    return max(asks, key=lambda name: asks[name]) if any(asks.values()) else None


@dataclass(frozen=True, slots=True)
class Simulated:
    """A run that is over: the scenario with its model and complete replications, the engine that simulated them (as
    `netsim.simulation.runner.run.get_simulator` knows it), and ``failovers`` of its result."""

    scenario: Scenario
    model: Model
    records: Sequence[RunRecord]
    engine: str
    failovers: Sequence[Mapping[str, Any]]


def answer(
    run: Simulated,
    level: Level,
    stop: Callable[[], bool],
    on_trial: Callable[[int], None] | None = None,
) -> Answer:
    """What a run says to who has to decide: of normal times, and of what happened in it. ``stop()`` ends the trials; ``on_trial`` is
    told after each how many there were."""
    # Trials are compiled: they give what the reference engine gives, which takes a hundred times as long.
    run = replace(run, engine=run.engine.replace("reference", "fast"))
    workload = leading(run.scenario, run.records)
    with Bench(
        run.engine.removesuffix("-swarm"), run.records[0].seed, [1], 1, stop, on_trial
    ) as bench:
        bench.budget = BUDGET[level] * max(MIN_BUDGET, sum(record.visits for record in run.records))
        if workload is None:
            what = _idle(run.scenario)
            told = Answer("idle", f"{what}: how much more fits was not looked for.")
        elif _tireless(run.scenario):
            trial = Trial(run.scenario, run.model, run.records[:1])
            told = Answer("fits", without_a_pause(trial, workload), workload)
        else:
            told = _in_normal_times(run, run.scenario, workload, level, bench)
        if level != "none" and run.failovers and not bench.spent:
            _with_faults(run, told, bench, MAX_REMEDIES[level])
        elif level != "none" and told.capacity is not None and not bench.spent:
            from netsim.simulation.coupling.control_events import SameSwarm

            engine, same = f"{run.engine.removesuffix('-swarm')}-swarm", SameSwarm()
            told.node_loss = lose_a_node(
                run.scenario,
                run.model,
                run.records[0],
                lambda variant: bench.replay(variant, engine, 0, same),
            )
        told.trials = bench.replications
    return told


def _idle(scenario: Scenario) -> str:
    """Why there are no requests to speak of."""
    if any(load.bulk is None for load in scenario.load.values()):
        return "No request ended"
    return "Only transfers ran" if scenario.load else "Nobody asked anything"


def _tireless(scenario: Scenario) -> bool:
    """Whether nobody asks but users without a pause, whose number is no load."""
    asking = [load for load in scenario.load.values() if load.bulk is None]
    return all(load.users is not None and not load.think_time.mean for load in asking)


def _in_normal_times(
    run: Simulated, scenario: Scenario, workload: str, level: Level, bench: Bench
) -> Answer:
    """Of the scenario that ran, or of a part of its load."""
    kept, calm, count = carrying(scenario), steady(scenario), len(run.records)
    # One replication without any faults: the same for whoever asks about the same swarm and load, whatever happens to it.
    ran = scenario is run.scenario and not scenario.changes
    lines = calm.load != {
        name: load.model_copy(update={"start": 0}) for name, load in scenario.load.items()
    }
    usual = (
        Trial(expecting(calm, kept), run.model, run.records[:1], on_lines=lines) if ran else None
    )
    if level == "none":
        verdict, text = unsearched(None if usual is None else carried(usual, kept, False))
        return Answer(verdict, text, workload)
    capacity = find_capacity(bench, kept, calm, count, usual)
    if capacity is None:
        return Answer(*unsearched(None), workload)
    felt = Trials(bench, carrying(scenario, felt=True), capacity.span)
    told = Answer("fits", "", workload, capacity)
    told.cause = find_cause(felt, calm, capacity, MAX_SUSPECTS[level])
    told.verdict = _verdict(capacity, told.cause)
    trouble = _trouble(felt, calm, capacity, told.cause, MAX_SUSPECTS[level])
    told.causes = [] if trouble is None else [trouble.to_dict() | {"effect": trouble.effect}]
    if told.verdict != "fits" or level == "full":
        causes = {one.suspect.text: one for one in (trouble, told.cause) if one is not None}
        changes = [
            change for one in causes.values() for change in _large_enough(capacity, one.suspect)
        ]
        most = MAX_CHANGES[level] + (trouble is not None)
        told.advice = [
            one.to_dict()
            for one in try_changes(felt, kept, calm, capacity, changes, workload, count, most)
        ]
    told.text = sentence(scenario, capacity, told.verdict, told.cause, trouble)
    if capacity.value == 0 and not bench.spent:
        _without_what_fails(run, told, felt, level)
    _draw(Trials(bench, kept, capacity.span), calm, capacity)
    if scenario.assumptions and capacity.value:
        per_s = _users_per_s(scenario, run.records[0])
        told.range = vary(Trials(bench, kept, capacity.span), calm, capacity, per_s)
        told.load_guessed = any(one.path[0] == "load" for one in scenario.assumptions)
        if told.load_guessed:
            told.text = guessed_sentence(scenario, capacity.value * per_s, told.cause)
        if told.range is not None and told.range.deciding:
            told.text += f" That rests on guesses: it may be {roughly(told.range.low)} to {roughly(told.range.high)}."
    return told


def _users_per_s(scenario: Scenario, record: RunRecord) -> float:
    """Requests from outside (1/s), or all of them where services ask each other alone."""
    asking = [name for name, load in scenario.load.items() if load.bulk is None]
    users = [name for name in asking if scenario.load[name].from_ == "outside"]
    return (
        sum(float(record.workloads[name].fates.sum()) for name in users or asking)
        * PS_PER_S
        / record.duration_ps
    )


def _without_what_fails(run: Simulated, told: Answer, felt: Trials, level: Level) -> None:
    """A workload that fails at any load says nothing of the others: adds how much of these is carried without it."""
    assert told.capacity is not None
    gone = failing(told.capacity.outcomes[min(told.capacity.outcomes)], felt.kept)
    rest = without(run.scenario, gone)
    workload = leading(rest, run.records)
    if not gone or workload is None:
        return
    others = _in_normal_times(run, rest, workload, level, felt.bench)
    told.text = anyway(gone, told.text, others.text)
    told.workload, told.capacity, told.cause = workload, others.capacity, others.cause
    told.causes += others.causes
    told.advice += others.advice


def _large_enough(capacity: Capacity, suspect: Suspect) -> Sequence[Change]:
    """What to do about a suspect, large enough for the present load where only a part of that is carried."""
    present = capacity.outcomes[1.0].trial
    if present is None or not capacity.value or capacity.value >= 1:
        return suspect.changes
    same = (suspect.code, suspect.where)
    larger = present.falling_short(1 / capacity.value).suspects
    return next((one.changes for one in larger if (one.code, one.where) == same), suspect.changes)


def _with_faults(run: Simulated, told: Answer, bench: Bench, most: int) -> None:
    """Adds what faults and operations did, and what helps against it."""
    requests = sum(float(one.fates.sum()) for one in run.records[0].workloads.values())
    events = troubles(run.failovers, requests, run.scenario)
    faulty = Faulty(
        run.scenario,
        run.records,
        told.workload,
        lambda variant, number: bench.replay(variant, run.engine, number),
    )
    causes, advice = [], []
    for trouble in events:
        cause, changes = faulty.mend(trouble, most)
        causes.append(cause)
        advice += changes
    told.causes += causes
    told.advice = [*advice, *told.advice]
    lasting = [one for one in events if one.cause.code not in ("undetected_node", "old_list")]
    if lasting:
        told.text += f" But after {lasting[0].event}, {lasting[0].cause.text}."
    elif events:
        worst = max(events, key=lambda one: float(run.failovers[one.number].get("lost", 0.0)))
        cost = lost_requests(float(run.failovers[worst.number].get("lost", 0.0)))
        told.text += f" {worst.event[0].upper()}{worst.event[1:]} cost {cost}."


def _trouble(
    felt: Trials, scenario: Scenario, capacity: Capacity, cause: Cause | None, most: int
) -> Cause | None:
    """What users feel of the present load, if it is too much, and why."""
    present = capacity.outcomes.get(1.0)
    if present is None or (now := felt.judged(present)).side != "bad":
        return None
    if cause is not None and (cause.effect or cause.suspect.counted):
        return cause  # found by what users feel already
    return relieve(felt, scenario, 1.0, now, most)


def _verdict(capacity: Capacity, cause: Cause | None) -> Verdict:
    present = capacity.outcomes.get(1.0)
    if capacity.value is None:
        return "fails" if present is not None and present.side == "bad" else "fits"
    if capacity.value < 1:
        return "full" if capacity.value and cause is not None else "fails"
    return "fits" if capacity.value >= ROOMY else "tight"


def _draw(trials: Trials, scenario: Scenario, capacity: Capacity) -> None:
    """Points for the curve where the search left a gap between the least load that was tried and the capacity."""
    if not capacity.value:
        return
    short = replace(trials.span, requests=trials.span.requests / 3)  # queues are short there
    for at in (capacity.value * share for share in DRAWN):
        gap = not any(0.8 < factor / at < 1.25 for factor in capacity.outcomes)
        # What a table ends may be far beyond any load that a trial can take in reasonable time.
        if gap and min(capacity.outcomes) < at <= short.highest:
            capacity.outcomes[at] = replace(trials, span=short).outcome(scenario, at)
