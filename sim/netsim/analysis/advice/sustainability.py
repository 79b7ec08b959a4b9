"""Whether a load is carried: expectations hold, few requests fail, and no backlog grows."""

from __future__ import annotations

import math
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from typing import TYPE_CHECKING, Any

from netsim.analysis.advice.backlog import growth
from netsim.analysis.advice.bisection import Look, Side
from netsim.analysis.advice.objectives import FAR, Kept, distance, side
from netsim.core.time_units import PS_PER_S
from netsim.results.build import expectation_row
from netsim.results.thresholds.baseline import Against
from netsim.results.thresholds.evaluate import evaluate_thresholds
from netsim.results.thresholds.verdict import meets_limit, parse
from netsim.scenario.call_graph import RequestFanOut, list_consumers, list_route_handlers

if TYPE_CHECKING:
    from netsim.analysis.advice.trial import Trial

#: Requests in flight that grow by more than this share of what comes are a backlog; less is what chance makes of a busy queue.
GROWS = 0.02
#: Standard errors to each side in an interval of 95 %.
ERRORS = 2.0
#: Users who wait for their answers never pile up: more of them only wait longer once something is this full.
FULL = 0.98
#: Processors, links and memory that are so full in a run are overloaded in a longer one: requests leave some of it idle by chance alone.
OVER = 0.985
HARDWARE = ("cpu", "cpu_limit", "link", "memory")
#: A workload fails that loses this share of its requests.
FAILS = 0.01
#: Above this use latency is mostly waiting, so that it tells where a limit on latency will be met.
WAITS = 0.6
#: Answers as a share of requests that tell how much is carried where it is too much: above, it is the latency that fails, and below
#: time-outs have made of a full swarm one that works for nobody.
MIN_SERVED, SERVED = 0.02, 0.97


@dataclass(slots=True)
class Outcome:
    """What one scenario said.

    ``expectations``: as in ``result.json``; ``worst``: the number of the one that is nearest to failing, or fails
    most; ``reason``: why it is bad without a run, or cannot be decided. ``gone``: the nodes that were taken away. ``fullest``: how
    much of what is fullest is in use (1: all of it).
    """

    side: Side
    replications: int = 0
    expectations: list[dict[str, Any]] = field(default_factory=list)
    worst: int | None = None
    distance: float | None = None
    bottleneck: dict[str, Any] | None = None
    errors: dict[str, int] = field(default_factory=dict)
    reason: str | None = None
    gone: str = ""
    fullest: float = 0.0
    trial: Trial | None = None

    def look(self, at: float | None = None, full: float = 1.0) -> Look:
        """What the search needs of it; ``at``: the load, where that is what it varies. ``full``: how much of what is fullest may be in
        use, where that is known from something alike."""
        return Look(self.side, self.distance, None if at is None else self._edge(at, full))

    def _edge(self, at: float, full: float) -> float | None:
        """The load at which something is full or the worst expectation fails: queues grow as 1 / (1 - use)."""
        if self.side == "bad":
            served = 1.0 if self.trial is None else self.trial.served
            return at * served if MIN_SERVED < served < SERVED and self.fullest > WAITS else None
        if not 0 < self.fullest < 1:
            return None
        waits = self.distance is not None and self.fullest > WAITS
        left = 1 - math.exp(min(self.distance or 0.0, 0.0)) * (1 - self.fullest) if waits else full
        return at / self.fullest * left


def carried(trial: Trial, kept: Kept, surely: bool) -> Outcome:
    """The outcome of a trial of a scenario that expects what is ``kept``. ``surely``: by whole intervals, so that it may be open;
    else by the values alone."""
    scenario, numbers = trial.scenario, trial.numbers
    judged = evaluate_thresholds(scenario, numbers, Against.of({}, 0, None), len(trial.records))
    told = [expectation_row(one, scenario, k) for k, one in enumerate(judged)]
    outcome = Outcome(
        "good",
        len(trial.records),
        told,
        bottleneck=numbers.bottleneck.to_dict(),
        fullest=trial.fullest,
        trial=trial,
    )
    if told:
        outcome.side = side(told, kept, len(trial.records), surely)
    far = distance(told, kept)
    if far is not None:
        outcome.distance, outcome.worst = far
    # What is planned has to hold in a longer run with other random numbers, too.
    chance = ERRORS * trial.spread / math.sqrt(len(trial.records)) if surely else 0.0
    for name, workload in numbers.workloads.items():
        for cause, count in workload.errors.items():
            outcome.errors[cause] = outcome.errors.get(cause, 0) + count
        if (fault := _not_carried(trial, name, chance)) is not None:
            reason, beyond = fault
            if outcome.side != "bad":
                outcome.side, outcome.reason = "bad", reason
            outcome.distance = beyond if outcome.distance is None else max(outcome.distance, beyond)
    if outcome.side == "open":
        unknown = [one for one in told if one["value"] is None]
        if unknown:
            outcome.reason = f"{unknown[0]['text']}: {unknown[0]['reason']}"
    return outcome


def _not_carried(trial: Trial, name: str, chance: float = 0.0) -> tuple[str, float] | None:
    """Why a workload is not carried whatever the expectations say, and how far it is from that (as the log of a ratio): clients
    without a time-out wait for ever, and nothing fails. ``chance``: by how much more, as a share, hardware may be in use with other random numbers."""
    numbers, load = trial.numbers.workloads[name], trial.scenario.load[name]
    if load.bulk is not None:
        return None
    if numbers.sent and not numbers.completed:
        return f"no request of {name} was completed", FAR
    full = next((one for one in trial.suspects if one.share >= FULL and not one.counted), None)
    if load.users is not None:
        if full is None or _latency_expected(trial, name):
            return None
        return f"{full.full}: more users of {name} only wait longer", math.log(
            full.share / FULL
        ) + 0.01
    more = growth([record.workloads[name] for record in trial.records], full is not None)
    if more > GROWS:
        text = f"{name} falls behind: of 100 requests that come, {100 * more:.2g} are added to those that wait"
        return text, math.log1p(more / GROWS)
    behind = _messages_behind(trial, name)
    if behind is not None:
        return behind
    over = next(
        (
            one
            for one in trial.suspects
            if one.code in HARDWARE and one.share * (1 + chance) >= OVER
        ),
        None,
    )
    if over is None or _fills_by_itself(trial):
        return None
    return f"{over.full}, and more load only waits", math.log(
        over.share * (1 + chance) / OVER
    ) + 0.01


def _messages_behind(trial: Trial, name: str) -> tuple[str, float] | None:
    """Whether consumers can do less than comes of the messages that a workload leads to. A short trial has too few messages to see a queue
    grow, so what comes is held against what workers do in the mean."""
    scenario, comes = trial.scenario, dict[str, float]()
    for load in (
        (name, *(other for other in scenario.load if other != name)) if scenario.queues else ()
    ):
        spec, offered = (
            scenario.load[load],
            trial.numbers.workloads[load].offered_per_s.value or 0.0,
        )
        for made in RequestFanOut(scenario, spec.to, spec.from_, spec.route).made():
            if (
                made.times
                and made.call.publish is not None
                and (load == name or made.call.publish in comes)
            ):
                comes[made.call.publish] = comes.get(made.call.publish, 0.0) + offered * made.times
    for queue, per_s in comes.items():
        done_per_s = sum(
            _max_per_s(trial, consumer) for consumer in list_consumers(scenario, queue)
        )
        more = 1 - done_per_s / per_s if per_s else 0.0
        if more > 0:
            text = f"{queue} grows: of 100 messages that come, {100 * more:.2g} are added to those that wait"
            return text, math.log1p(more / GROWS)
    return None


def _max_per_s(trial: Trial, service: str) -> float:
    """What all workers of a service can do: by their work as it is written, or, where they wait for others, as it was."""
    spec, tasks = trial.scenario.services[service], trial.model.tasks_of(service)
    works = list_route_handlers(spec)
    held_s = sum(one.share * (one.cpu.mean + one.wait.mean) for one in works) / PS_PER_S
    if any(call.wait for one in works for call in one.calls):
        stations = [
            record.stations[f"{task.name}/workers"] for record in trial.records for task in tasks
        ]
        held_s = (
            sum(one.busy_ps for one in stations)
            / PS_PER_S
            / max(1, sum(one.waits for one in stations))
        )
    return spec.work.workers * len(tasks) / held_s if held_s else math.inf


def failing(one: Outcome, kept: Kept) -> list[str]:
    """The workloads that are not carried in a trial, or not as expected."""
    if one.trial is None:
        return []
    broken = [
        expectation.name
        for expectation, told in zip(kept.expectations, one.expectations, strict=False)
        if expectation.kind == "workload"
        and told["value"] is not None
        and not meets_limit(told["value"], expectation.op, expectation.limit)
    ]
    return [
        name
        for name, numbers in one.trial.numbers.workloads.items()
        if (numbers.error_rate.value or 0.0) >= FAILS
        or name in broken
        or _not_carried(one.trial, name) is not None
    ]


def _latency_expected(trial: Trial, name: str) -> bool:
    """Whether the scenario says how long users may wait."""
    parsed = (
        parse(text, trial.scenario.load, trial.scenario.node_names())
        for text in trial.scenario.thresholds
    )
    return any(one.metric == "latency" and fnmatchcase(name, one.name) for one in parsed)


def _fills_by_itself(trial: Trial) -> bool:
    """Whether something takes all that requests leave: threads that compute, or transfers."""
    services = trial.scenario.services.values()
    return any(
        one.work.background_threads or one.image.job_duration is not None for one in services
    ) or any(load.bulk is not None for load in trial.scenario.load.values())
