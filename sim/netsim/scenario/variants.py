"""Lets the variants of a scenario share what is calculated from the keys that they have in common.

An answer simulates dozens of copies of a scenario, most of which differ only in their load, length
or events. Each copy has three *reductions*, in which those keys are missing:

1. `strip_run` leaves out the length, the events and the thresholds.
2. `strip_load` also leaves out how much each workload sends.
3. `strip_workloads` also leaves out which workloads there are.

Copies with equal reductions get the same object, and results are kept with that. A function gets
the smallest reduction that it can work with: reading a missing key raises `MissingKey`, and it is
then called with the next larger one. So a shared result cannot depend on a key that differs.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Hashable, Sequence
from contextlib import suppress
from functools import wraps
from typing import Any, Concatenate, ParamSpec, TypeVar, cast
from weakref import WeakValueDictionary

from netsim.core.missing_parts import count_contained_errors
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.types import MissingKey, SchemaModel

#: Building a model does not read these keys.
RUN_KEYS = ("duration", "warmup", "runs", "thresholds", "faults", "operations")
#: The keys of a workload that say how much it sends.
RATE_KEYS = ("rate", "users", "think_time")
_PRIVATE_RUN_KEYS = (
    "_overrides",
    "_sha256",
    "_stated_load_rps",
    "_assumed_load_rps",
    "_ignores_limits",
)
#: Takes the place of a result that needs a key which a reduction lacks.
_NEEDS_MORE = object()

_Args = ParamSpec("_Args")
_OwnerT = TypeVar("_OwnerT", bound=Any)
_SpecT = TypeVar("_SpecT", bound=SchemaModel)
_ValueT = TypeVar("_ValueT")

#: A reduction lasts as long as a scenario that has it.
_reductions = WeakValueDictionary[Hashable, Scenario]()


def strip_run(scenario: Scenario) -> Scenario:
    """Return the reduction that is the same for any length, events and thresholds."""
    return _reduce(scenario, _copy_without_run)


def strip_load(scenario: Scenario) -> Scenario:
    """Return the reduction that is also the same for any rates."""
    return _reduce(strip_run(scenario), _copy_without_rates)


def strip_workloads(scenario: Scenario) -> Scenario:
    """Return the reduction that is also the same for any workloads."""
    return _reduce(strip_run(scenario), _copy_without_workloads)


def _reduce(scenario: Scenario, create: Callable[[Scenario], Scenario]) -> Scenario:
    known = scenario.reductions
    if create not in known:
        copy = create(scenario)
        values = vars(copy) | (copy.__pydantic_private__ or {})
        shared = _reductions.setdefault(_identify(values), copy)
        known[create] = None if shared is scenario else shared  # It would keep itself alive.
    return known[create] or scenario


def _copy_without_run(scenario: Scenario) -> Scenario:
    return _copy_without(scenario, (*RUN_KEYS, *_PRIVATE_RUN_KEYS))


def _copy_without_rates(scenario: Scenario) -> Scenario:
    copy = _copy_without_run(scenario)
    if "load" in vars(copy):
        for workloads in (copy.load, copy.sessions):
            workloads |= {name: _copy_without(spec, RATE_KEYS) for name, spec in workloads.items()}
    return copy


def _copy_without_workloads(scenario: Scenario) -> Scenario:
    return _copy_without(scenario, ("load", "_sessions"))


def _copy_without(spec: _SpecT, keys: Collection[str]) -> _SpecT:
    """Return a copy that lacks some keys. It has its own dicts, which no other scenario shares."""
    copy = spec.model_copy()
    for values in (vars(copy), copy.__pydantic_private__ or {}):
        for key, value in list(values.items()):
            if key in keys:
                del values[key]
            elif type(value) is dict and isinstance(spec, Scenario):
                values[key] = dict(value)
    return copy


def _identify(value: object) -> Hashable:
    """Return a key that is equal for values which consist of the same objects and equal rates."""
    if type(value) is dict:
        return *value, *map(_identify, value.values())
    if type(value) is tuple:
        return tuple(map(id, value))
    if type(value) is WorkloadSpec:
        return tuple(x if key in RATE_KEYS else id(x) for key, x in vars(value).items())
    return id(value)


def share_results(
    compute: Callable[Concatenate[_OwnerT, _Args], _ValueT],
    strips: Sequence[Callable[[_OwnerT], _OwnerT]],
) -> Callable[Concatenate[_OwnerT, _Args], _ValueT]:
    """Wrap a pure function of a scenario or a model, so that it keeps its results.

    Args:
        compute: The function. Its other arguments must be hashable.
        strips: The reductions to try, the smallest first.
    """

    @wraps(compute)
    def cached(owner: _OwnerT, /, *args: _Args.args, **kwargs: _Args.kwargs) -> _ValueT:
        key = compute, args, *kwargs.items()
        value = owner.derived.get(key, _NEEDS_MORE)
        if value is not _NEEDS_MORE:
            return cast("_ValueT", value)
        errors = count_contained_errors()
        holders = [owner]
        for reduction in (strip(owner) for strip in strips):
            if key not in reduction.derived:
                with suppress(MissingKey):
                    value = compute(reduction, *args, **kwargs)
            value = reduction.derived.get(key, value)
            if value is not _NEEDS_MORE:
                holders.append(reduction)
                break
            reduction.derived[key] = _NEEDS_MORE
        else:
            value = compute(owner, *args, **kwargs)
        if count_contained_errors() == errors:  # A later caller must learn what is missing.
            for holder in holders:
                holder.derived[key] = value
        return cast("_ValueT", value)

    return cached


def cached_per_scenario(
    compute: Callable[Concatenate[Scenario, _Args], _ValueT],
) -> Callable[Concatenate[Scenario, _Args], _ValueT]:
    """Decorate a pure function, so that it runs once for each load and further arguments."""
    return share_results(compute, [strip_run])


def cached_for_any_load(
    compute: Callable[Concatenate[Scenario, _Args], _ValueT],
) -> Callable[Concatenate[Scenario, _Args], _ValueT]:
    """Like `cached_per_scenario`, but once for all loads. The result must not hold a workload."""
    return share_results(compute, [strip_workloads, strip_load, strip_run])
