"""Lists the discrete facts about an imported system that none of its files states."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import product

from netsim.core.grouping import group_by_key
from netsim.core.units import format_exact_duration, parse_duration
from netsim.scenario.assumptions import CALL_GUESS_KINDS, Guess
from netsim.scenario.call_graph import get_call_graph
from netsim.scenario.fan_out import list_unreached_services
from netsim.scenario.problems import format_key_path
from netsim.scenario.programs import identify_endpoint, identify_program
from netsim.scenario.safety import is_assumed_service
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import estimate_startup_ps

#: The values of `image.shutdown_time` that a program can have, the guessed one first. A program
#: that exits without a handler is not protected as PID 1, so it does not ignore the signal.
STOP_VALUES = {
    "never": ("never", "drain", "0s"),
    "drain": ("drain", "never", "0s"),
    "0s": ("0s", "drain"),
}
#: The kinds of guesses that matter only while the tasks of their service are replaced.
REPLACEMENT_KINDS = ("stop", "startup", "check")
_JOINT_KINDS = ("client", *CALL_GUESS_KINDS)
#: Other values for some guesses, each with the index of its guess.
Choice = tuple[tuple[int, str], ...]


def list_guesses(scenario: Scenario, imported: Sequence[Guess]) -> tuple[Guess, ...]:
    """Return the importer's guesses, and those that the presets of the services have made.

    All clients count as one guess, and so do the calls with the same choices. How a service without
    requests starts and stops is left out.
    """
    unreached = list_unreached_services(scenario)
    guesses = [each for each in imported if each.kind not in (*_JOINT_KINDS, "check")]
    checks = {each.subject: each for each in imported if each.kind == "check"}
    for name in scenario.services:
        if not is_assumed_service(name):
            guesses += _guess_role(scenario, name)
            guesses += _guess_stop_and_startup(scenario, name, checks.get(name))
            guesses += _guess_needs(scenario, name)
    joint = (x for x in imported if x.kind in _JOINT_KINDS and not _is_stated(scenario, x))
    for alike in group_by_key((_identify_joint_guess(x), x) for x in joint).values():
        guesses.append(alike[0]._replace(paths=tuple(each.paths[0] for each in alike)))
    return tuple(
        each
        for each in {each.paths: each for each in guesses}.values()
        if each.kind not in REPLACEMENT_KINDS or each.subject not in unreached
    )


def _identify_joint_guess(guess: Guess) -> tuple[str, ...]:
    return (guess.kind,) if guess.kind == "client" else (guess.kind, *guess.values)


def _is_stated(scenario: Scenario, guess: Guess) -> bool:
    """Return whether an option confirms a guess. With `null`, the input does not show that."""
    path = format_key_path(guess.paths[0])
    return guess.values[0] == "null" and path in scenario.overrides.set


def list_choices(guesses: Mapping[int, Guess]) -> list[Choice]:
    """Return each alternative of some guesses alone, and then choices in which all are wrong.

    As in pairwise testing, any two values of guesses of different kinds then occur together.
    Guesses of one kind change in step, so that more services need no more combinations.
    """
    others = {index: each.values[1:] for index, each in guesses.items() if each.values[1:]}
    choices: list[Choice] = [((i, value),) for i, values in others.items() for value in values]
    if len(others) <= 1:
        return choices
    counts = dict(sorted((guesses[i].kind, len(values)) for i, values in others.items()))
    for ranks in product(*map(range, counts.values())):
        rank_by_kind = dict(zip(counts, ranks, strict=True))
        all_wrong = []
        for index, values in others.items():
            rank = rank_by_kind[guesses[index].kind]
            all_wrong.append((index, values[rank % len(values)]))
        choices.append(tuple(all_wrong))
    return choices


def _guess_role(scenario: Scenario, name: str) -> Iterator[Guess]:
    spec = scenario.services[name]
    role = identify_endpoint(scenario, name).role
    unnamed = identify_program(spec.image.name, "", spec.software)
    if not spec.role and role != unnamed.role:
        cpu = unnamed.facts["cost"]["cpu"][1]
        implied = tuple(
            (format_key_path(each.path), cpu)
            for each in scenario.assumptions
            if each.path[1:4] == (name, "work", "cpu") and each.value != cpu
        )
        yield Guess("role", (("services", name, "role"),), (role, unnamed.role), implied)


def _guess_stop_and_startup(scenario: Scenario, name: str, check: Guess | None) -> Iterator[Guess]:
    spec = scenario.services[name]
    program = identify_endpoint(scenario, name)
    path = ("services", name, "image")
    image = scenario.get_input_at(path)
    explicit = image if isinstance(image, dict) else {}
    if "shutdown_time" not in explicit and program.is_stop_guessed(spec.software_options):
        value = {None: "never", 0: "0s"}.get(spec.image.shutdown_time, "drain")
        yield Guess("stop", ((*path, "shutdown_time"),), STOP_VALUES[value])
    has_explicit_startup = not explicit.keys().isdisjoint({"startup_time", "startup_cpu"})
    is_startup_guessed = not (has_explicit_startup or program.is_stateful or spec.consume)
    slow_ps = estimate_startup_ps(spec) + parse_duration(program.facts["slow_startup"]["value"])
    values = tuple(map(format_exact_duration, (estimate_startup_ps(spec), slow_ps)))
    startup = Guess("startup", ((*path, "startup_time"),), values)
    # With a readiness check, a slower start only delays the task's first request.
    if not spec.readiness_check:
        if is_startup_guessed:
            yield startup
    elif check and not spec.readiness_check.test:
        slow = startup.to_overrides(values[1]).items() if is_startup_guessed else ()
        yield check._replace(implied=(*check.implied, *slow))


def _guess_needs(scenario: Scenario, name: str) -> Iterator[Guess]:
    """Yield the needs that only an imported application's code could show.

    They are left out if Swarm restarts it without a limit, because they then only add a delay.
    """
    spec = scenario.services[name]
    policy = spec.restart_policy
    is_limited = policy.condition == "none" or policy.max_attempts > 0
    may_give_up = is_limited or policy.condition == "on-failure"
    if not (scenario.stack and may_give_up) or identify_endpoint(scenario, name).role != "app":
        return
    databases = dict.fromkeys(
        callee
        for call in get_call_graph(scenario).calls_by_caller[name]
        for callee in call.callees
        if len(call.callees) == 1 and callee in scenario.services
        if identify_endpoint(scenario, callee).role == "database"
    )
    if not databases:
        return
    values = ("[]", f"[{', '.join(databases)}]")
    if is_limited and "needs" not in spec.image.model_fields_set:
        yield Guess("needs", (("services", name, "image", "needs"),), values)
    check = spec.enabled_healthcheck
    if check and check.is_request and "needs" not in check.model_fields_set:
        yield Guess("check_needs", (("services", name, "healthcheck", "needs"),), values)
