"""Removes the differences between two scenarios that mean nothing in a real swarm."""

from __future__ import annotations

import dataclasses
from collections.abc import Mapping
from typing import Any

from pydantic import BaseModel

from netsim.analysis.compare.matching import NAMED_SECTIONS, Renames
from netsim.scenario.problems import PathTuple
from netsim.scenario.replace import replace_values
from netsim.scenario.schema.root import Scenario
from netsim.scenario.unknowns import list_unknowns
from netsim.simulation.runner.fingerprint import list_run_inputs

#: The fields that name, describe or locate a scenario. Both sides get the same seed.
_UNSIMULATED_FIELDS = ("name", "description", "stack", "seed", "assumed")


def find_renames(before: Scenario, after: Scenario) -> Renames:
    """Match the services, node groups and other entries of two scenarios."""
    return Renames.find(before.to_input_data() or {}, after.to_input_data() or {})


def align(before: Scenario, after: Scenario) -> tuple[Scenario, Scenario]:
    """Give two versions the same order of entries, and the same clients if those are assumed."""
    renames = find_renames(before, after)
    return _align_assumed_clients(_reorder(before, after, renames), after)


def _reorder(before: Scenario, after: Scenario, renames: Renames) -> Scenario:
    """Put entries in the new order, which decides the simulated placement but not a real one."""
    update = {}
    for section in NAMED_SECTIONS:
        old = getattr(before, section)
        old_names = {renames.get(section, name): name for name in old}
        kept = [old_names[name] for name in getattr(after, section) if name in old_names]
        ordered = iter(kept)
        names = [next(ordered) if name in kept else name for name in old]
        if names != list(old):
            update[section] = {name: old[name] for name in names}
    return before.model_copy(update=update) if update else before


def _align_assumed_clients(first: Scenario, second: Scenario) -> tuple[Scenario, Scenario]:
    """Give two versions of a stack the same clients, which the importer fits to each one.

    Both get the first one's rate and the smaller pool. Clients that the user set are left alone.
    """
    for side in (first, second):
        is_set = side.overrides.load != 1 or any(k.startswith("load") for k in side.overrides.set)
        if is_set or not (side.is_generated and side.is_load_assumed):
            return first, second
    values: dict[PathTuple, object] = {}
    for name in first.load.keys() & second.load.keys():
        pools = (side.load[name].connection for side in (first, second))
        values["load", name, "connection"] = min(pools, key=lambda each: (each.max_pool, each.size))
        values["load", name, "rate"] = first.load[name].rate
        fitted = replace_values(first, values).load[name].fit_pool_to_rate()
        values["load", name, "connection"] = fitted.connection
    return replace_values(first, values), replace_values(second, values)


def is_same_system(before: Scenario, after: Scenario) -> bool:
    """Return whether two scenarios differ at most in names, and in the order of their entries."""
    renames = find_renames(before, after)
    if _list_problems(before, renames) != _list_problems(after, Renames({})):
        return False
    return are_equivalent(_list_sections(before), _list_sections(after), renames)


def _list_problems(scenario: Scenario, renames: Renames) -> set[tuple[object, ...]]:
    return {
        (finding.rank, code, renames.translate(subject))
        for finding in scenario.findings
        for code, subject in finding.keys
    }


def _list_sections(scenario: Scenario) -> list[Any]:
    """Return what the run cache hashes, and what only the judgment of the runs depends on."""
    inputs = list_run_inputs(scenario) | dict(scenario)
    sections = [value for key, value in inputs.items() if key not in _UNSIMULATED_FIELDS]
    return [*sections, list_unknowns(scenario)]


def are_equivalent(old: Any, new: Any, renames: Renames) -> bool:
    """Return whether two parts of scenarios are equal, apart from renames and the order of keys."""
    if isinstance(old, str) and isinstance(new, str):
        return new in renames.list_spellings(old)
    if isinstance(old, Mapping) and isinstance(new, Mapping):
        old = renames.align_keys(old, new)
        return old.keys() == new.keys() and all(
            are_equivalent(old[k], new[k], renames) for k in new
        )
    if isinstance(old, tuple | list) and isinstance(new, tuple | list):
        pairs = zip(old, new, strict=False)
        return len(old) == len(new) and all(are_equivalent(x, y, renames) for x, y in pairs)
    if type(old) is type(new) and (isinstance(old, BaseModel) or dataclasses.is_dataclass(old)):
        return are_equivalent(_list_fields(old), _list_fields(new), renames)
    return bool(old == new)


def _list_fields(value: Any) -> list[Any]:
    if isinstance(value, BaseModel):
        # A preset fills in a key only if it is not written, so that is a difference too.
        return [sorted(value.model_fields_set), *(item for _, item in value)]
    return [getattr(value, field.name) for field in dataclasses.fields(value)]
