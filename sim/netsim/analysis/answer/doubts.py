"""Lists the other plausible values of the guesses that could change a verdict.

- A choice that an import has made, such as whether a call uses gRPC, has its alternatives.
- Against a failure, an estimate has the best value of its range, and a provider's limit of low
  confidence does not apply. A guessed call to a service without tasks is not made.
- Against a pass, an estimate is `PLAUSIBLE_ERROR_FACTOR` times as bad. A pass names what the rest
  of its range would do as a condition.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from netsim.analysis.answer.defaults.table import DefaultUse
from netsim.analysis.capacity.assumption_ranges import name_subject, predict_max_utilization
from netsim.analysis.experiment.evidence import Evidence
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.core.units import format_exact_duration, parse_duration
from netsim.scenario.assumed_values import find_assumed_key, replace_assumed_values
from netsim.scenario.assumptions import CALL_GUESS_KINDS, Assumption
from netsim.scenario.instance_types import get_uncapped_rate, is_guessed
from netsim.scenario.problems import PathTuple, format_key_path
from netsim.scenario.schema.root import Scenario
from netsim.scenario.service_loads import compute_service_rps

#: A guess has a part in a failure if its best value relieves the busiest resource by this factor.
MIN_RELIEF_RATIO = 1.1
#: A pass must hold if an estimate is too low by this factor.
PLAUSIBLE_ERROR_FACTOR = 2
#: A verdict names at most this many guesses.
MAX_NAMED_GUESSES = 2


class NamedGuess(NamedTuple):
    """What netsim has guessed, the option that states it, and its entry under `assumed`, if any."""

    claim: Message
    option: str
    entry: str | None = None


class Doubt(NamedTuple):
    """Other values for some guesses.

    Attributes:
        guesses: Those that a verdict would name, the most important first.
        estimates: The new value of each estimate.
        options: The new values of other keys, as `--set` takes them.
    """

    guesses: Sequence[NamedGuess]
    estimates: Mapping[Assumption, str] = {}
    options: Mapping[str, str] = {}


def list_estimates(scenario: Scenario) -> list[Assumption]:
    """Return the CPU times and the rates of calls that are guessed within a range."""
    ranged = (x for x in scenario.assumptions if x.low != x.high and not x.is_fitted)
    return [each for each in ranged if each.is_cpu_time or is_rate(each)]


def is_rate(guess: Assumption) -> bool:
    """Return whether a guess decides how many requests a service gets."""
    return guess.is_share or guess.is_call_count


def vary(scenario: Scenario, values: Mapping[Assumption, str]) -> Scenario:
    """Return a scenario with other values for some estimates, or itself if it cannot have them."""
    return replace_assumed_values(scenario, values) or scenario


def compute_guessed_rps(scenario: Scenario, guess: Assumption) -> float:
    """Return the rate of the service that a guess sends requests to, or of a call's services."""
    rates = compute_service_rps(scenario)
    if not guess.is_call_count:
        return rates.get(name_subject(scenario, guess), 0.0)
    call = scenario.services[guess.subject].calls[int(guess.path[3])]
    return sum(rates.get(each.name, 0.0) for each in call.to.members)


def list_doubts_about_failure(worst: Evidence, uses: Sequence[DefaultUse]) -> list[Doubt]:
    """Return the values with which failed runs could pass: each kind alone, and then all."""
    scenario = worst.experiment.system
    doubts = [
        *_iter_unmade_calls(scenario),
        *_iter_choices(scenario, uses),
        *_iter_higher_limits(scenario),
        *_iter_best_estimates(scenario),
    ]
    if any(check.kind == "latency" for check in worst.missed):
        trips = (x for x in scenario.assumptions if x.is_round_trip and x.low != x.value)
        doubts += (Doubt([name_estimate(scenario, x)], {x: x.low}) for x in trips)
    if not doubts[1:]:
        return doubts
    # Of the alternatives for one key, the first counts.
    estimates = {key: value for each in reversed(doubts) for key, value in each.estimates.items()}
    options = {key: value for each in reversed(doubts) for key, value in each.options.items()}
    named = list(dict.fromkeys(each.guesses[0] for each in doubts))
    return [*doubts, Doubt(named, estimates, options)]


def list_doubts_about_pass(original: Evidence, uses: Sequence[DefaultUse]) -> list[Doubt]:
    """Return the values with which runs that pass could fail, apart from a full resource."""
    scenario = original.experiment.system
    # The default checks allow an event's harm, so only a lasting one can fail them.
    kinds = (*CALL_GUESS_KINDS, "needs", "check_needs")
    doubts = list(
        _iter_choices(scenario, [x for x in uses if scenario.thresholds or x.default.name in kinds])
    )
    latencies = (x for x in original.checks if x.kind == "latency" and not x.relative)
    if all(PLAUSIBLE_ERROR_FACTOR * (x.value or 0) <= x.limit for x in latencies):
        return doubts
    trips = [x for x in scenario.assumptions if x.is_round_trip and x.high != x.value]
    times = [each for each in list_estimates(scenario) if each.is_cpu_time]
    times.sort(key=lambda each: parse_duration(each.value), reverse=True)
    for guesses in filter(None, (times, trips)):
        named = [name_estimate(scenario, each) for each in guesses]
        doubts.append(Doubt(named, {each: _prolong(each) for each in guesses}))
    return doubts


def _prolong(guess: Assumption) -> str:
    time_ps = PLAUSIBLE_ERROR_FACTOR * parse_duration(guess.value)
    return format_exact_duration(min(time_ps, parse_duration(guess.high)))


def _iter_choices(scenario: Scenario, uses: Sequence[DefaultUse]) -> Iterator[Doubt]:
    """Yield each alternative of the choices that an import has made, and that the runs have met."""
    guessed = {path for each in scenario.guesses for path in each.paths}
    guessed.update(each.path for each in scenario.assumptions if each.is_fallback)
    for use in uses:
        paths = [key.path for key in use.keys if key.path in guessed]
        if use.decides != "runs" or not paths:
            continue
        chosen, *others = use.values
        named = [_name_choice(scenario, path, chosen) for path in paths]
        for value in others:
            yield Doubt(named, options=dict.fromkeys(map(format_key_path, paths), value))


def _iter_unmade_calls(scenario: Scenario) -> Iterator[Doubt]:
    """Yield a doubt about the guessed calls that fail because their callee has no tasks."""
    stopped = {name for name, x in scenario.services.items() if not (x.is_global or x.replicas)}
    calls = [x for x in scenario.assumptions if x.path[2:3] == ("calls",)]
    lost = [each for each in calls if name_subject(scenario, each) in stopped]
    shares = [each for each in lost if each.is_share]
    fallbacks = [each.path for each in lost if each.is_fallback]
    named = [name_estimate(scenario, each) for each in shares]
    named += (_name_choice(scenario, path, "false") for path in fallbacks)
    if named:
        options = dict.fromkeys(map(format_key_path, fallbacks), "true")
        yield Doubt(named, dict.fromkeys(shares, "0%"), options)


def _iter_higher_limits(scenario: Scenario) -> Iterator[Doubt]:
    """Yield a doubt about the rates that a provider does not publish, unless a group states one."""
    named = []
    options = {}
    for name, group in scenario.nodes.items():
        path = ("nodes", name, "nic", "rate")
        if is_guessed(group.machine, "rate") and scenario.get_input_at(path) is None:
            claim = message("guess.rate", machine=group.machine, rate_bps=group.nic.rate)
            named.append(NamedGuess(claim, f"--set {format_key_path(path)}=RATE"))
            options[format_key_path(path)] = get_uncapped_rate()
    if named:
        yield Doubt(named, options=options)


def _iter_best_estimates(scenario: Scenario) -> Iterator[Doubt]:
    """Yield the lowest CPU times and rates, with the largest of the assumed nodes."""
    guesses = list_estimates(scenario)
    peak = predict_max_utilization(scenario) if guesses else 0.0
    relieved = {x: predict_max_utilization(vary(scenario, {x: x.low})) for x in guesses}
    deciding = [each for each in guesses if MIN_RELIEF_RATIO * relieved[each] < peak]
    # Other routes take what one loses, so only a route that relieves the bottleneck is varied.
    varied = [each for each in guesses if each in deciding or "routes" not in each.path]
    varied = [each for each in varied if each.low != each.value]
    sizes = [each for each in scenario.assumptions if _is_node_size(each)]
    if varied or sizes:
        strongest = sorted(deciding or varied, key=relieved.__getitem__)[:MAX_NAMED_GUESSES]
        named = [
            name_estimate(scenario, each) for each in (*strongest[:1], *sizes[:1], *strongest[1:])
        ]
        yield Doubt(named, {x: x.low for x in varied} | {x: x.high for x in sizes})


def _is_node_size(guess: Assumption) -> bool:
    return guess.path[0] == "nodes" and guess.path[-1] in ("count", "cores")


def name_estimate(scenario: Scenario, guess: Assumption) -> NamedGuess:
    """Describe a guessed CPU time, rate, round trip or size of the nodes."""
    name = name_subject(scenario, guess)
    if _is_node_size(guess):
        claim = message("guess.nodes", count=len(scenario.node_names()))
        option = "--nodes"
    elif is_rate(guess):
        rps = compute_guessed_rps(scenario, guess)
        claim = message("guess.about", service=name, value=rps, is_rate=True)
        option = f"--load {name}=N/s"
    elif guess.is_round_trip:
        claim = message("guess.round_trip", time_s=parse_duration(guess.value) / PS_PER_S)
        option = "--set outside.rtt=TIME"
    else:
        time_s = parse_duration(guess.value) / PS_PER_S
        claim = message("guess.about", service=name, value=time_s, is_rate=False)
        option = f"--cpu {name}=TIME"
    return NamedGuess(claim, option, find_assumed_key(scenario, guess.path))


def _name_choice(scenario: Scenario, path: PathTuple, value: str) -> NamedGuess:
    key = format_key_path(path)
    claim = message("guess.choice", key=key, value=value)
    return NamedGuess(claim, f"--set {key}=VALUE", find_assumed_key(scenario, path))


def explain_doubt(guesses: Sequence[NamedGuess], *, is_pass: bool, is_tried: bool) -> Message:
    """Return the reason of an inconclusive check that rests on these guesses."""
    named = guesses[:MAX_NAMED_GUESSES]
    return message(
        "implicit.rests_on_guess",
        conditions=[each.claim for each in named],
        options=[f"`{each.option}`" for each in named],
        entries=[f"`{each.entry}`" for each in named if each.entry],
        is_pass=is_pass,
        is_tried=is_tried,
    )
