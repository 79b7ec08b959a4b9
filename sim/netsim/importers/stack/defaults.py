"""What a scenario needs and a stack does not say, guessed: machines, what a request costs, who calls whom, and the load.

Each guess has a range and a reason, so that it can be replaced by what is known, and varied to see whether it matters.
"""

from __future__ import annotations

import os
from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from netsim.core.units import format_exact_duration, parse_duration
from netsim.importers.stack.call_graph import StackCall
from netsim.importers.stack.entry_points import CallTree, Entrance, call_tree
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.nodes import machines_for
from netsim.importers.stack.roles import role_of
from netsim.importers.stack.translate import Translation, network_name
from netsim.scenario.images import image_facts

#: Requests per second where nobody says how many, and where language models answer them.
USUAL_LOAD, LOAD_OF_MODELS = 50.0, 1.0
#: A user waits so long for an answer, and for that of a language model.
PATIENCE, OF_MODELS = "10s", "2m"
#: The proxy of another stack in front of this one.
OUTER = "outer-proxy"


@dataclass(frozen=True, slots=True)
class Guess:
    """A value that no file says. ``low`` and ``high``: where the real one surely is; equal where it is a choice and not a number."""

    path: str
    value: str
    low: str
    high: str
    why: str

    @property
    def comment(self) -> str:
        """As it stands behind the value."""
        span = f" ({self.low} to {self.high})" if self.low != self.high else ""
        return f"guess {self.value}{span}: {self.why}"

    def to_dict(self) -> dict[str, str]:
        """As JSON has it."""
        return {
            "path": self.path,
            "value": self.value,
            "low": self.low,
            "high": self.high,
            "why": self.why,
        }


@dataclass(slots=True)
class Sketch:
    """Words of a scenario beside a stack, and the guesses among them. ``calls``: of each service, with what shows them. ``networks`` and
    ``swarm`` are filled where there is no stack file that the scenario could refer to; ``measured``: comments at values, by path."""

    nodes: dict[str, dict[str, object]]
    services: dict[str, dict[str, object]] = field(default_factory=dict)
    calls: dict[str, list[StackCall]] = field(default_factory=dict)
    load: dict[str, dict[str, object]] = field(default_factory=dict)
    guesses: list[Guess] = field(default_factory=list)
    remarks: list[str] = field(default_factory=list)
    networks: dict[str, object] = field(default_factory=dict)
    swarm: dict[str, object] = field(default_factory=dict)
    measured: dict[str, str] = field(default_factory=dict)


def sketch(
    stack: Stack,
    translation: Translation,
    graph: Sequence[StackCall],
    size: tuple[int, int] | None = None,
    load: float | None = None,
) -> Sketch:
    """Guess the rest of a scenario. ``size``: nodes and cores of each; ``load``: requests per second of all users."""
    machines = machines_for(stack, size)
    draft = Sketch(machines.groups)
    why = "; ".join(["no stack file says which machines there are", *machines.why])
    for group, words in machines.groups.items() if size is None else ():
        count, cores = str(words["count"]), str(words["cores"])
        draft.guesses.append(Guess(f"nodes.{group}.count", count, count, count, why))
        draft.guesses.append(
            Guess(f"nodes.{group}.cores", cores, "2", str(max(16, int(cores))), why)
        )
    ways = call_tree(stack, graph)
    _services(draft, stack, translation, ways)
    for name in machines.lost:
        draft.services.setdefault(translation.names[name], {})["replicas"] = 0
        draft.remarks.append(f"{name} runs nowhere: no node can meet its constraints")
    models = any(role_of(stack.services[name]) == "model" for name in ways.calls)
    _load(draft, stack, translation, ways, load, LOAD_OF_MODELS if models else USUAL_LOAD)
    if models:
        for words in draft.load.values():
            words["timeout"] = OF_MODELS
    _remarks(draft, stack, ways)
    return draft


def _services(draft: Sketch, stack: Stack, translation: Translation, ways: CallTree) -> None:
    """What requests cost at each service that gets some, and whom it calls for them."""
    for name, service in stack.services.items():
        words = draft.services.setdefault(translation.names[name], {})
        if name in ways.calls and not any(
            one.alone and one.service == name for one in ways.entrances
        ):
            role = role_of(service)
            low, value, high = image_facts()["roles"][role]["cpu"]
            words["work"] = {"cpu": {"exponential": {"mean": value}}}
            path = f"services.{translation.names[name]}.work.cpu.exponential.mean"
            why = f"processor time of a request at {image_facts()['roles'][role]['what']}"
            draft.guesses.append(Guess(path, value, low, high, why))
            calls = [replace(call, to=translation.names[call.to]) for call in ways.calls[name]]
            if len(calls) < 2 or role != "proxy":
                draft.calls[translation.names[name]] = calls
            else:
                words["routes"] = _routes(draft, name, [call.to for call in calls])
        if service.mode.endswith("-job"):
            words["image"] = {"job_duration": "30s"}
            path = f"services.{translation.names[name]}.image.job_duration"
            draft.guesses.append(Guess(path, "30s", "1s", "1h", "how long a task of this job runs"))


def _load(
    draft: Sketch,
    stack: Stack,
    translation: Translation,
    ways: CallTree,
    load: float | None,
    usual: float,
) -> None:
    """Users at each entrance."""
    if not ways.entrances:
        return
    if ways.entrances[0].alone:
        _by_themselves(draft, translation, ways, load, usual)
        return
    outer = [one for one in ways.entrances if one.port is None]
    rate = (load or usual) / (1 if outer else len(ways.entrances))
    why = "" if load else "no stack file says how many users there are"
    entrances = ways.entrances
    if outer:
        _outer_proxy(draft, stack, translation, outer)
        first = outer[0]
        entrances = [Entrance(OUTER, 80, first.line, f"{first.service}: {first.why}")]
    for entrance in entrances:
        name = "users" if len(entrances) == 1 else f"users-of-{translation.names[entrance.service]}"
        target = translation.names.get(entrance.service, entrance.service)
        _workload(
            draft,
            name,
            "outside",
            f"{target}:{entrance.port}",
            rate,
            why and f"{why}; {entrance.why}",
        )


def _routes(draft: Sketch, proxy: str, targets: Sequence[str]) -> dict[str, object]:
    """A proxy with several services behind it asks one of them for each request: equal parts, since no file says which."""
    draft.remarks.append(
        f"which part of the requests at {proxy} is for which service no file says: equal parts are taken (share: 70% in a route says another one)"
    )
    return {f"/{target}": {"calls": [{"to": target}]} for target in targets}


def _by_themselves(
    draft: Sketch, translation: Translation, ways: CallTree, load: float | None, usual: float
) -> None:
    """Workers that nobody asks: each asks others, together as often as users would."""
    pairs = [(one.service, call.to) for one in ways.entrances for call in ways.calls[one.service]]
    for source, target in pairs:
        name = f"{translation.names[source]}-to-{translation.names[target]}"
        why = f"how often {source} asks {target} no file says"
        _workload(
            draft,
            name,
            translation.names[source],
            translation.names[target],
            (load or usual) / len(pairs),
            why,
        )


def _workload(draft: Sketch, name: str, source: str, target: str, rate: float, why: str) -> None:
    value = f"{rate:.4g}/s"
    draft.load[name] = {
        "from": source,
        "to": target,
        "rate": value,
        "connection": {"pool": 1000 if source == "outside" else 200},
        "timeout": PATIENCE,
    }
    if why:
        draft.guesses.append(Guess(f"load.{name}.rate", value, value, value, why))


def _outer_proxy(
    draft: Sketch, stack: Stack, translation: Translation, entrances: Sequence[Entrance]
) -> None:
    """The proxy of another stack, which brings users over a network that both are on."""
    networks: list[str] = []
    for one in entrances:
        service = stack.services[one.service]
        shared = [name for name in service.networks if stack.is_external("networks", name)] or list(
            service.networks
        )
        networks += (
            [network_name(shared[0])]
            if not set(map(network_name, service.networks)) & set(networks)
            else []
        )
    low, value, high = image_facts()["roles"]["proxy"]["cpu"]
    words: dict[str, object] = {
        "networks": networks,
        "ports": ["80:80"],
        "work": {"cpu": {"exponential": {"mean": value}}},
    }
    if len(entrances) > 1:
        words["routes"] = _routes(
            draft, OUTER, [translation.names[one.service] for one in entrances]
        )
    draft.services[OUTER] = words
    path = f"services.{OUTER}.work.cpu.exponential.mean"
    draft.guesses.append(Guess(path, value, low, high, "processor time of a request at a proxy"))
    if len(entrances) == 1:
        first = entrances[0]
        call = StackCall(
            OUTER,
            translation.names[first.service],
            first.why,
            stack.services[first.service].place[0],
            first.line,
            "judged",
            "request",
        )
        draft.calls[OUTER] = [call]


def _remarks(draft: Sketch, stack: Stack, ways: CallTree) -> None:
    for call in ways.circles:
        draft.remarks.append(
            f"{call.source} also calls {call.to} ({place_of(call.file, call.line)}), a circle that is left out here"
        )
    idle = [
        name for name, service in stack.services.items() if name not in ways.calls and service.count
    ]
    if idle and ways.entrances:
        names = ", ".join(idle[:8]) + (" ..." if len(idle) > 8 else "")
        draft.remarks.append(
            f"no user's request leads to {names}: what they do by themselves takes no time here"
        )


def place_of(file: str, line: int) -> str:
    """``docker-stack.yml:12``."""
    return f"{os.path.basename(file)}:{line}" if line else os.path.basename(file)


def between(guess: Guess) -> tuple[str, str] | None:
    """Both ends of a guess that is worth varying: a duration or a number that is no choice."""
    return None if guess.low == guess.high else (guess.low, guess.high)


def dearer(guess: Guess, factor: float) -> str:
    """A duration that is so many times as long."""
    return format_exact_duration(round(parse_duration(guess.value) * factor))
