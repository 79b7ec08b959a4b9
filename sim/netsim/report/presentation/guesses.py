"""Report text about the discrete facts that netsim had to guess."""

from __future__ import annotations

from netsim.core.formatting import format_duration, join_with_conjunction
from netsim.core.grouping import group_by_key
from netsim.core.portability import quote_arguments
from netsim.core.time_units import PS_PER_S
from netsim.core.units import parse_duration
from netsim.results.schema.summary import GuessedFact
from netsim.scenario.assumptions import CALL_GUESS_KINDS
from netsim.scenario.key_paths import parse_key_path

#: For each kind: the start of a clause, and its end for some values and for any other.
_PHRASES = {
    "stop": (
        "{}",
        {"never": "ignores SIGTERM", "0s": "exits at once on SIGTERM"},
        "finishes its requests on SIGTERM",
    ),
    "startup": ("{}", {}, "starts in {}"),
    "check": ("the health check of {}", {"true": "calls the server"}, "passes without the server"),
    "needs": ("{}", {"[]": "starts without its database"}, "cannot start without its database"),
    "check_needs": (
        "the health check of {}",
        {"[]": "does not ask its database"},
        "asks its database",
    ),
    "role": ("{}", {}, "has the role {}"),
    "label": ("the label {}", {}, "is {} on the nodes"),
    "proxy": ("the outer proxy", {"traefik": "polls the tasks like Traefik"}, "calls the VIP"),
    "client": ("new connections carry", {}, "{} of the requests"),
    "protocol": ("the calls of {}", {"null": "do not use gRPC"}, "use gRPC"),
    "balancing": ("each gRPC channel of {}", {"pick_first": "uses one task"}, "uses all tasks"),
}


def state_fact(fact: GuessedFact, value: str) -> str:
    """Return a clause such as "web ignores SIGTERM"."""
    if fact.nodes_by_service and value == fact.values[0].value:
        return _state_placement(fact)
    subject = fact.subject
    if fact.kind in CALL_GUESS_KINDS:  # One guess stands for all calls with the same choices.
        callers = dict.fromkeys(str(parse_key_path(key)[1]) for key in fact.values[0].set)
        subject = join_with_conjunction(list(callers), limit=3)
    return _state(fact.kind, subject, value)


def _state_placement(fact: GuessedFact) -> str:
    clauses = []
    groups = group_by_key((nodes, name) for name, nodes in fact.nodes_by_service.items())
    for nodes, services in groups.items():
        subject = join_with_conjunction(services, limit=3)
        verb = "run" if services[1:] else "runs"
        clauses.append(f"{subject} {verb} on {join_with_conjunction(nodes, 'or', limit=3)}")
    return "; ".join(clauses)


def state_stop_behavior(subject: str, shutdown_time: str) -> str:
    """Return a clause that says what the stop signal does to a service."""
    return _state("stop", subject, shutdown_time)


def _state(kind: str, subject: str, value: str) -> str:
    start, ends, default = _PHRASES[kind]
    return f"{start.format(subject)} {ends.get(value, default).format(value)}"


def format_confirmation(fact: GuessedFact, value: str) -> str:
    """Return the options that give a fact one of its values."""
    values = next(each.set for each in fact.values if each.value == value)
    return " ".join(f"--set {quote_arguments(f'{key}={text}')}" for key, text in values.items())


def describe_fact(fact: GuessedFact) -> str:
    """Return a sentence with a guess, the options that confirm it, and its alternatives."""
    if fact.nodes_by_service:
        keys = ", ".join(fact.values[0].set)
        return f"Guessed that {_state_placement(fact)} ({keys})."
    value, *others = (each.value for each in fact.values)
    options = format_confirmation(fact, value).replace("--set ", "--set=")  # No line break there.
    if fact.kind in ("stop", "startup"):
        others = [
            format_duration(parse_duration(x) / PS_PER_S) if x[0].isdigit() else x for x in others
        ]
    alternatives = " or ".join(others)
    return f"Guessed that {state_fact(fact, value)}: `{options}` (the alternative: {alternatives})."
