"""The changes that a user is trying. The page's address holds them, and the server holds none.

Each change remembers what the file said about its key when it was made. It is dropped as soon as
the file says something else: then the file has either taken the change, or an edit overrules it.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Annotated, Self

from pydantic import AfterValidator, BaseModel, ConfigDict, Field

from netsim.analysis.inputs.loading import InputFiles, load
from netsim.analysis.what_if.changes import InvalidChangeError, build_overrides
from netsim.analysis.what_if.controls import (
    MAX_LOAD_FACTOR,
    MIN_COUNT_LIMIT,
    Control,
    find_total_rps,
    list_controls,
)
from netsim.analysis.what_if.stages import Action
from netsim.scenario.key_paths import parse_key_path
from netsim.scenario.overrides import Overrides
from netsim.scenario.schema.root import Scenario

MAX_TYPED_LENGTH = 100
MAX_APPLIED = 20
#: Anyone can write an address, so a recommendation may not change the input files or the runs.
_SECTIONS_OF_RECOMMENDATIONS = (
    "containers",
    "external",
    "fabric",
    "hypervisors",
    "load",
    "networks",
    "nodes",
    "operations",
    "outside",
    "queues",
    "replica_sets",
    "services",
    "swarm",
    "underlay",
)
#: What the user has typed or chosen, by the path of the control.
Typed = dict[str, Annotated[str, AfterValidator(lambda text: text[:MAX_TYPED_LENGTH])]]


class AppliedRecommendation(BaseModel):
    """A recommendation that the user has applied.

    Attributes:
        title: The change, as an instruction.
        typed: The fields that it was made for, apart from the load. They come before `values`.
        values: Its `--set` options.
    """

    model_config = ConfigDict(extra="forbid")

    title: str
    typed: Typed = {}
    values: dict[str, str]


class WhatIfState(BaseModel):
    """All that the user has changed.

    Attributes:
        applied: The recommendations, in the order in which they were applied.
        typed: The fields that were changed after the last of them, and the load.
        was: A digest of what the file said about each changed key when it was first changed.
        action: A crash, drain or deploy to play.
    """

    model_config = ConfigDict(extra="forbid")

    applied: Annotated[list[AppliedRecommendation], Field(max_length=MAX_APPLIED)] = []
    typed: Typed = {}
    was: dict[str, str] = {}
    action: Action | None = None

    def follow_file(self, original: Scenario) -> Self:
        """Return the state without the changes whose keys have been edited in the file since."""
        paths = list(self.typed)
        controls = list_controls(original)
        for step in self.applied:
            paths += [*step.typed, *step.values]
        now = {path: _digest(original, controls.get(path), path) for path in paths}
        kept = {path: each for path, each in now.items() if self.was.get(path, each) == each}
        applied = []
        typed: dict[str, str] = {}
        for step in self.applied:
            typed |= _select(step.typed, kept)
            if values := _select(step.values, kept):
                applied.append(AppliedRecommendation(title=step.title, typed=typed, values=values))
                typed = {}
        typed |= _select(self.typed, kept)
        return self.model_copy(update={"applied": applied, "typed": typed, "was": kept})

    def to_overrides(self, files: InputFiles, original: Scenario) -> Overrides:
        """Return the overrides of all changes, apart from the action.

        Raises:
            ScenarioError: A field cannot take its text, or a recommendation no longer fits.
            InvalidChangeError: A recommendation has a value that none of netsim's could have.
        """
        overrides = Overrides()
        scenario = original
        for step in self.applied:
            if any(parse_key_path(x)[0] not in _SECTIONS_OF_RECOMMENDATIONS for x in step.values):
                raise InvalidChangeError("a recommendation cannot change this key")
            overrides = overrides.merge(build_overrides(scenario, step.typed))
            overrides = overrides.with_values(step.values)
            # Like the values of a sweep file, these can name no file outside the repository.
            overrides = replace(overrides, from_file=tuple(overrides.set))
            scenario = load(files, overrides)
            _check_size(original, scenario)
        return overrides.merge(build_overrides(scenario, self.typed))


def _select(texts: Mapping[str, str], paths: Collection[str]) -> dict[str, str]:
    return {path: text for path, text in texts.items() if path in paths}


def _digest(scenario: Scenario, control: Control | None, path: str) -> str:
    """Return a short text that changes if the file is given another value for a key."""
    if control is None:
        value = scenario.get_input_at(parse_key_path(path))
    elif control.is_assumed:  # A guess can change with other keys, which is no edit of this one.
        return "assumed"
    elif control.kind == "load":
        clients = [(each.users, each.sessions) for each in scenario.load.values()]
        value = [control.text, sum(count or 0 for pair in clients for count in pair)]
    else:
        value = control.text
    text = json.dumps(value, sort_keys=True, default=str)
    return hashlib.blake2b(text.encode(), digest_size=4).hexdigest()


def _check_size(original: Scenario, changed: Scenario) -> None:
    """Refuse a scenario that is larger than even the highest load of the page could need."""
    for old, new in zip(_measure_size(original), _measure_size(changed), strict=True):
        if new > MAX_LOAD_FACTOR * max(old, MIN_COUNT_LIMIT):
            raise InvalidChangeError("the changes make the scenario too large for this page")


def _measure_size(scenario: Scenario) -> tuple[float, ...]:
    nodes = sum(group.count for group in scenario.nodes.values())
    tasks = sum(service.replicas for service in scenario.services.values())
    return nodes, tasks, find_total_rps(scenario) or 0
