"""The table in `data/changes.yaml`: what each change sets and costs."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from typing import Any, NamedTuple

from netsim.core.cause import get_cause_kind
from netsim.core.data_files import load_data_table
from netsim.core.messages import Message, message
from netsim.core.units import parse_duration
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.safety import can_add_copies, find_known_storage
from netsim.scenario.schema.root import Scenario

COSTS = ("free", "resources", "hardware")


class ChangeKind(NamedTuple):
    """An entry of `changes`. The data file describes the fields."""

    cost: str = "free"
    side_effects: Sequence[str] = ()
    manual: str | None = None
    is_workaround: bool = False
    scope: str | None = None
    requires: Sequence[str] = ()
    unless: Sequence[str] = ()
    set: Mapping[str, Any] = {}
    at_least: Mapping[str, Any] = {}
    at_most: Mapping[str, Any] = {}


@cache
def load_change_catalog() -> dict[str, ChangeKind]:
    """Return the kinds of change by the code of their message."""
    rows = load_data_table("changes.yaml")["changes"]
    return {code: ChangeKind(**row) for code, row in rows.items()}


def get_proposed_max_age_ps() -> int:
    """Return the age at which a change has kept connections replaced."""
    return parse_duration(load_change_catalog()["change.max_age"].at_most["connection.max_age"])


def _has_state(scenario: Scenario, name: str) -> bool:
    """Return whether a second replica would be a service of its own, as with a broker."""
    if name not in scenario.services:
        return False
    return identify_endpoint(scenario, name).is_stateful or not can_add_copies(scenario, name)


def explain_lack_of_change(
    scenario: Scenario, causes: Iterable[tuple[str, str]], tried: Iterable[Message] = ()
) -> Message:
    """Return why no change was found.

    That is the reason for the first code and place among `causes` that has one, or else the titles
    of the changes that were `tried`.
    """
    for code, where in causes:
        if reason := get_cause_kind(code).reason:
            storage = find_known_storage(scenario, where)
            if (
                reason == "no_change.one_task"
                and storage != "local"
                and _has_state(scenario, where)
            ):
                return message("no_change.one_copy", where=where)
            return Message(code=reason, params={"where": where, "storage": storage})
    return message("no_change.none_helped", tried=list(dict.fromkeys(tried)))
