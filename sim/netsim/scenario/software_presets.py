"""Habits of well-known programs: what a service does that says no more than its program, by name or by its image.

Each program is a file in ``data/software``, whose values say how they are known. They stand in for words that the scenario leaves out, and
only for those.
"""

from __future__ import annotations

import re
from functools import cache
from importlib.resources import files
from typing import TYPE_CHECKING, Any, NamedTuple, TypeVar

import yaml

from netsim.core.time_units import PS_PER_S
from netsim.scenario.call_graph import RequestFanOut, iter_calls, resolve_endpoint
from netsim.scenario.schema.services import ContainerSpec, Image, ServiceSpec
from netsim.scenario.schema.software import UNKNOWN
from netsim.scenario.schema.work import TASKS_PREFIX, CallSpec, WorkSpec

if TYPE_CHECKING:
    from netsim.scenario.schema.root import Scenario

Spec = TypeVar("Spec", ServiceSpec, ContainerSpec)
#: Of processes that finish what they serve: so many times its mean work, which holds all but 1 of 20,000 if it is exponential, and this
#: at least (ps).
LONGEST, MIN_PS = 10, PS_PER_S


class PresetValue(NamedTuple):
    """One value of a program that a service has taken on: the word, as it is written, and how it is known."""

    word: str
    value: str
    how: str


class AppliedPreset(NamedTuple):
    """What a service has taken on. ``said``: the scenario names the program; else it is known by its image."""

    party: str
    what: str
    said: bool
    values: tuple[PresetValue, ...]


@cache
def _text(name: str) -> str:
    return (files("netsim") / "data" / "software" / f"{name}.yaml").read_text(encoding="utf-8")


@cache
def load_preset(name: str) -> dict[str, Any]:
    """What is known of a program."""
    habits: dict[str, Any] = yaml.load(_text(name), getattr(yaml, "CSafeLoader", yaml.SafeLoader))
    return habits


@cache
def find_preset_for_image(image: str) -> str | None:
    """The program of an image: by its name without registry, owner, tag and digest; ``php:fpm`` is one whose tag has fpm in it."""
    from netsim.scenario.schema.software import list_presets

    short, _, tag = image.partition("@")[0].rpartition("/")[2].lower().partition(":")
    names = {short, *(f"{short}:{part}" for part in re.split(r"[-_.]", tag) if part)}
    if not short:
        return None
    # Most images are of no program that is known, which its text tells without being read as YAML.
    near = (name for name in list_presets() if any(one in _text(name) for one in names))
    return next((name for name in near if names & set(load_preset(name)["images"])), None)


def apply_presets(scenario: Scenario) -> tuple[Scenario, tuple[AppliedPreset, ...]]:
    """The scenario with the habits of known programs where it says nothing itself."""
    taken: list[AppliedPreset] = []
    services = {name: _of(scenario, name, spec, taken) for name, spec in scenario.services.items()}
    containers = {
        name: _of(scenario, name, spec, taken) for name, spec in scenario.containers.items()
    }
    if not taken:
        return scenario, ()
    return scenario.model_copy(update={"services": services, "containers": containers}), tuple(
        taken
    )


def _of(scenario: Scenario, party: str, spec: Spec, taken: list[AppliedPreset]) -> Spec:
    name = spec.software or find_preset_for_image(spec.image.name)
    if name is None or name == UNKNOWN:
        return spec
    known = load_preset(name)
    habits = {word: fact for word, fact in known.items() if "." in word}
    if "alpine" in spec.image.name:  # musl takes addresses as they come
        habits.pop("calls.dns", None)
    new, values = spec, list[PresetValue]()
    for group, model in (("image", Image), ("work", WorkSpec)):
        part = getattr(spec, group)
        given = {
            word.partition(".")[2]: fact
            for word, fact in habits.items()
            if word.startswith(f"{group}.")
            and word.partition(".")[2] not in part.model_fields_set
            and (word != "work.connections" or _pools_are_written(scenario, party))
        }
        if given:
            update = {key: _value(scenario, party, model, key, fact) for key, fact in given.items()}
            new = new.model_copy(update={group: part.model_copy(update=update)})
            values += [habit(f"{group}.{key}", fact) for key, fact in given.items()]
    asks = {
        word.partition(".")[2]: fact for word, fact in habits.items() if word.startswith("calls.")
    }
    if asks:
        new, used = _with_calls(scenario, new, asks)
        values += [habit(f"calls.{key}", asks[key]) for key in asks if key in used]
    if values:
        taken.append(
            AppliedPreset(party, str(known["what"]), spec.software is not None, tuple(values))
        )
    return new


def _pools_are_written(scenario: Scenario, party: str) -> bool:
    """Whether the scenario says how many connections each caller of a service keeps: a limit of connections means nothing beside a number that
    nobody wrote."""
    callers: list[ServiceSpec | ContainerSpec] = [
        *scenario.services.values(),
        *scenario.containers.values(),
    ]
    calls = [
        call
        for one in callers
        for _, call in iter_calls(one)
        if resolve_endpoint(scenario, call.to) == party
    ]
    return all("connection" in call.model_fields_set for call in calls)


def habit(word: str, fact: dict[str, Any]) -> PresetValue:
    if "after" in fact:
        return PresetValue(word, f"{fact['after']} after its last request", str(fact["how"]))
    if "per_core" in fact:
        return PresetValue(
            word, f"{fact['per_core']} for each core and {fact['more']} more", str(fact["how"])
        )
    value = fact["value"]
    shown = (
        ", ".join(f"{k}: {v}" for k, v in value.items())
        if isinstance(value, dict)
        else str(value).lower()
    )
    return PresetValue(word, f"{{{shown}}}" if isinstance(value, dict) else shown, str(fact["how"]))


def _value(scenario: Scenario, party: str, model: Any, key: str, fact: dict[str, Any]) -> Any:
    """A value as the scenario holds it."""
    if "after" in fact:
        longest = max(MIN_PS, round(LONGEST * RequestFanOut(scenario, party).work_ps()))
        return longest + (Image.model_validate({"shutdown_time": fact["after"]}).shutdown_time or 0)
    if "per_core" in fact:
        return (
            int(fact["per_core"] * max(group.cores for group in scenario.nodes.values()))
            + fact["more"]
        )
    return (
        None
        if fact["value"] == "never"
        else getattr(model.model_validate({key: fact["value"]}), key)
    )


def _with_calls(scenario: Scenario, spec: Spec, asks: dict[str, Any]) -> tuple[Spec, set[str]]:
    """The service with its calls as the program makes them, and which habits that took."""
    used: set[str] = set()

    def of(calls: tuple[CallSpec, ...]) -> tuple[CallSpec, ...]:
        return tuple(_call(scenario, call, asks, used) for call in calls)

    more: dict[str, Any] = {"calls": of(spec.calls)}
    if isinstance(spec, ServiceSpec):
        more["routes"] = {
            name: route
            if route.calls is None
            else route.model_copy(update={"calls": of(route.calls)})
            for name, route in spec.routes.items()
        }
    return spec.model_copy(update=more), used


def _call(scenario: Scenario, call: CallSpec, asks: dict[str, Any], used: set[str]) -> CallSpec:
    if call.publish is not None:
        return call
    update: dict[str, Any] = {}
    service = scenario.services.get(call.to.partition(":")[0])
    several = service is not None and ("tasks" in asks or service.endpoint_mode == "dnsrr")
    for key, fact in asks.items():
        if key == "tasks" and service is None:
            continue
        if key != "tasks":
            if key in call.model_fields_set or (
                _among_several(key, fact["value"])
                and not several
                and not call.to.startswith(TASKS_PREFIX)
            ):
                continue
            update[key] = getattr(CallSpec.model_validate({"to": "it", key: fact["value"]}), key)
        used.add(key)
    if several and "discovery" in used:
        update["to"] = f"{TASKS_PREFIX}{call.to}"
    return call.model_copy(update=update)


def _among_several(key: str, value: Any) -> bool:
    """Whether a habit means something only where a name has several addresses."""
    return key in ("discovery", "passive_check", "dns") or (
        key == "retries" and "try_all_backends" in value
    )
