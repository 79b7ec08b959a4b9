"""Lists the other plausible values of the guesses that could change a verdict.

- A choice that an import has made has its alternatives: a role, a node's label, the proxy in front,
  the clients' connections, whether a call uses gRPC, and how a task starts and stops.
- Against a failure, an estimate has the best value of its range, and a provider's limit of low
  confidence does not apply. A guessed call to a service without tasks is not made.
- Against a pass, an estimate has the worst value of its range, up to `get_max_error_factor` times
  the guess. A pass names what the rest of a wider range would do as a condition.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

from netsim.analysis.answer.defaults.table import DefaultUse
from netsim.analysis.capacity.assumption_ranges import name_subject, predict_max_utilization
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.new_values import load_changed_values
from netsim.core.criteria import BUSY_UTILIZATION
from netsim.core.data_files import load_data_table
from netsim.core.grouping import group_by_key
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.core.units import format_exact_duration, parse_duration
from netsim.results.schema.thresholds import ThresholdResult
from netsim.scenario.assumed_values import find_assumed_key, replace_assumed_values
from netsim.scenario.assumptions import CALL_GUESS_KINDS, Assumption, GuessKind
from netsim.scenario.fan_out import list_unreached_services
from netsim.scenario.instance_types import get_uncapped_rate, is_guessed
from netsim.scenario.problems import PathTuple, format_key_path
from netsim.scenario.schema.root import Scenario
from netsim.scenario.service_loads import compute_service_rps

#: A guess has a part in a failure if its best value relieves the busiest resource by this factor.
MIN_RELIEF_RATIO = 1.1
#: A verdict names at most this many guesses.
MAX_NAMED_GUESSES = 2
#: The guesses that shape every run, so that no sign has to show that they matter.
_SYSTEM_KINDS: tuple[GuessKind, ...] = ("label", "role", "proxy", "client")


class NamedGuess(NamedTuple):
    """A guess, as a verdict names it.

    Attributes:
        claim: What netsim has guessed.
        option: The option that states it.
        entry: Its entry under `assumed`, if any.
        subject: For a choice, the service, node group or workload that has the key.
    """

    claim: Message
    option: str
    entry: str | None = None
    subject: str = ""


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

    def apply_to(self, experiment: Experiment) -> Experiment:
        """Return an experiment with the other values."""
        scenario = experiment.system
        varied = experiment.with_system(vary(scenario, self.estimates))
        return varied.with_values(load_changed_values(scenario, self.options))


def get_max_error_factor() -> float:
    """Return by which factor an estimate may be too low without changing a pass."""
    return float(load_data_table("stack_conventions.yaml")["max_error_factor"]["value"])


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
    """Return the values with which failed checks could pass: each kind alone, and then together."""
    scenario = worst.experiment.system
    doubts = [
        *_iter_unmade_calls(scenario),
        *_iter_met_choices(scenario, uses),
        *_iter_higher_limits(scenario),
        *_iter_best_estimates(scenario),
    ]
    if any(check.kind == "latency" for check in worst.missed):
        trips = (x for x in scenario.assumptions if x.is_round_trip and x.low != x.value)
        doubts += (Doubt([name_estimate(scenario, x)], {x: x.low}) for x in trips)
    together = [_join(doubts)] if doubts[1:] else []
    # These alternatives are as likely to harm as to help, so they could hide the gain of the rest.
    return [*doubts, *_iter_choices(scenario, _SYSTEM_KINDS), *together]


def _join(doubts: Sequence[Doubt]) -> Doubt:
    # For an estimate, the first value is the best. For a choice, the last is the most harmless.
    estimates = {key: value for each in reversed(doubts) for key, value in each.estimates.items()}
    options = {key: value for each in doubts for key, value in each.options.items()}
    named = list(dict.fromkeys(each.guesses[0] for each in doubts))
    return Doubt(named, estimates, options)


def iter_doubts_about_pass(original: Evidence, uses: Sequence[DefaultUse]) -> Iterator[Doubt]:
    """Yield the values with which runs that pass could fail, apart from estimates that overload."""
    scenario = original.experiment.system
    # The default checks allow an event's harm, so only a lasting one can fail them.
    kinds = (*CALL_GUESS_KINDS, "needs", "check_needs")
    yield from _iter_met_choices(
        scenario, [x for x in uses if scenario.thresholds or x.default.name in kinds]
    )
    stated = [x for x in original.checks if not (x.implicit or x.relative or x.margin is None)]
    for kind in _SYSTEM_KINDS:
        meets_events = scenario.has_planned_events and (scenario.thresholds or kind != "client")
        doubts = _iter_choices(scenario, [kind])
        yield from (x for x in doubts if meets_events or _could_fail(original, stated, x))
    times = _list_cpu_times(scenario) if stated else []
    trips = [x for x in scenario.assumptions if x.is_round_trip and x.high != x.value]
    latencies = [check for check in stated if check.kind == "latency"]
    for checks, guesses in (stated, times), (latencies, trips if latencies else []):
        doubts = _iter_worse_estimates(scenario, guesses)
        yield from (each for each in doubts if _could_fail(original, checks, each))


def iter_doubts_about_survival(scenario: Scenario, uses: Sequence[DefaultUse]) -> Iterator[Doubt]:
    """Yield the values with which thresholds on simulated failures that pass could fail."""
    yield from _iter_met_choices(scenario, uses)
    yield from _iter_choices(scenario, ("check", *_SYSTEM_KINDS))
    if not scenario.is_load_assumed:  # An assumed load was chosen to fit the guessed CPU times.
        yield from _iter_worse_estimates(scenario, _list_cpu_times(scenario))


def _could_fail(original: Evidence, checks: Sequence[ThresholdResult], doubt: Doubt) -> bool:
    """Return whether a calculation leaves it open that other values break some of these checks."""
    utilization = predict_max_utilization(doubt.apply_to(original.experiment).system)
    if utilization >= BUSY_UTILIZATION:
        return True
    # Queueing multiplies a longer service time once more, as in an M/M/1 queue.
    growth = get_max_error_factor() / (1 - utilization)
    return any((check.margin or 0) < 1 - 1 / growth for check in checks)


def _list_cpu_times(scenario: Scenario) -> list[Assumption]:
    times = [each for each in list_estimates(scenario) if each.is_cpu_time]
    return sorted(times, key=lambda each: parse_duration(each.value), reverse=True)


def _iter_worse_estimates(scenario: Scenario, times: Sequence[Assumption]) -> Iterator[Doubt]:
    if times:
        named = [name_estimate(scenario, each) for each in times]
        yield Doubt(named, {each: _prolong(each) for each in times})


def _prolong(guess: Assumption) -> str:
    time_ps = round(get_max_error_factor() * parse_duration(guess.value))
    return format_exact_duration(min(time_ps, parse_duration(guess.high)))


def _iter_choices(scenario: Scenario, kinds: Collection[GuessKind]) -> Iterator[Doubt]:
    """Yield each alternative of the guesses of some kinds.

    Guesses with the same values change in step, so that more services need no more trials.
    """
    unreached = list_unreached_services(scenario)
    guesses = (x for x in scenario.guesses if x.kind in kinds)
    reached = (x for x in guesses if x.paths[0][0] != "services" or x.subject not in unreached)
    for alike in group_by_key(((x.kind, x.values), x) for x in reached).values():
        chosen, *others = alike[0].values
        named = [_name_choice(scenario, path, chosen) for each in alike for path in each.paths]
        for value in others:
            options = {k: v for each in alike for k, v in each.to_overrides(value).items()}
            yield Doubt(named, options=options)


def _iter_met_choices(scenario: Scenario, uses: Sequence[DefaultUse]) -> Iterator[Doubt]:
    """Yield each alternative of the choices that an import has made, and that the runs have met."""
    guessed = {path for each in scenario.guesses for path in each.paths}
    guessed.update(each.path for each in scenario.assumptions if each.is_fallback)
    for use in uses:
        paths = [key.path for key in use.keys if key.path in guessed]
        if use.decides == "max_load" or not paths:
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


def name_guessed_rates(scenario: Scenario) -> dict[PathTuple, NamedGuess]:
    """Return by key path the rates that neither the provider nor the user has stated."""
    named: dict[PathTuple, NamedGuess] = {}
    for name, group in scenario.nodes.items():
        path = ("nodes", name, "nic", "rate")
        if is_guessed(group.machine, "rate") and scenario.get_input_at(path) is None:
            claim = message("guess.rate", machine=group.machine, rate_bps=group.nic.rate)
            named[path] = NamedGuess(claim, f"--set {format_key_path(path)}=RATE")
    return named


def _iter_higher_limits(scenario: Scenario) -> Iterator[Doubt]:
    if named := name_guessed_rates(scenario):
        keys = map(format_key_path, named)
        yield Doubt(list(named.values()), options=dict.fromkeys(keys, get_uncapped_rate()))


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
    return NamedGuess(claim, f"--set {key}=VALUE", find_assumed_key(scenario, path), str(path[1]))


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
