"""Decides what corresponds to what in two versions of a scenario, also across a rename.

A service, node group, workload or network with a new name is the old one if they share half of
their settings. The crash of a node matches by the services that it takes down, its Raft role, its
group and its tasks.
"""

from __future__ import annotations

import math
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property, partial
from typing import Any

from netsim.core.grouping import group_by_key
from netsim.results.schema.failure_matrix import LEADER_TARGET, FailureImpact

#: The sections of a scenario whose entries have names.
NAMED_SECTIONS = ("nodes", "networks", "external", "containers", "queues", "load", "services")
#: An entry with a new name is an old one if they share this fraction of their settings.
MIN_RENAME_SIMILARITY = 0.5

RowPair = tuple[FailureImpact, FailureImpact]


@dataclass(frozen=True)
class Renames:
    """The new name of each entry that both versions have, by section and old name."""

    names: Mapping[str, Mapping[str, str]]

    @classmethod
    def find(cls, before: Mapping[str, Any], after: Mapping[str, Any]) -> Renames:
        """Match the entries of two scenarios, given as their input data."""
        names = {}
        for section in NAMED_SECTIONS:
            old, new = (side.get(section) for side in (before, after))
            if isinstance(old, dict) and isinstance(new, dict):
                names[section] = _match_entries(old, new, is_workload=section == "load")
        return cls(names)

    @cached_property
    def changed(self) -> dict[str, str]:
        """The new name by the old one, for the entries whose name differs."""
        pairs = (pair for section in self.names.values() for pair in section.items())
        return {old: new for old, new in pairs if old != new}

    def invert(self) -> Renames:
        """Return the renames that lead back to the old names."""
        return Renames({k: {new: old for old, new in v.items()} for k, v in self.names.items()})

    def get(self, section: str, name: str) -> str:
        """Return the new name of an entry, or the same name if it was not renamed."""
        return self.names.get(section, {}).get(name, name)

    def translate(self, text: str) -> str:
        """Replace the old names in a text, such as `db:5432`, `app-1` or a threshold."""
        if not self.changed:
            return text
        names = "|".join(map(re.escape, sorted(self.changed, key=len, reverse=True)))
        pattern = rf"(?<![\w-])(?:{names})(?!\w|-[^\d*])"
        return re.sub(pattern, lambda name: self.changed[name[0]], text)

    def list_spellings(self, text: str) -> set[str]:
        """Return what an old text can have become. A word such as `manager` may not be a name."""
        return {text, self.translate(text)}

    def align_keys(self, before: Mapping[Any, Any], after: Collection[Any]) -> dict[Any, Any]:
        """Return an old mapping with the keys that the new one has for the same entries."""
        aligned = {}
        for key, value in before.items():
            new_key = self.translate(key) if isinstance(key, str) and key not in after else key
            aligned[new_key if new_key in after and new_key not in before else key] = value
        return aligned


def _match_entries(
    before: Mapping[str, Any], after: Mapping[str, Any], *, is_workload: bool
) -> dict[str, str]:
    matched = {name: name for name in before if name in after}
    gone = {name: set(_flatten(before[name])) for name in before if name not in after}
    added = {name: set(_flatten(after[name])) for name in after if name not in before}
    # The only workload that is left on each side is the same, whatever else has changed.
    is_only_pair = is_workload and len(gone) == len(added) == 1
    equal = group_by_key((frozenset(settings), name) for name, settings in added.items())
    for old, settings in list(gone.items()):  # Most renamed entries keep all their settings.
        if twins := equal.get(frozenset(settings)):
            matched[old] = twins.pop(0)
            del gone[old], added[matched[old]]
    scores = {(old, new): _measure_overlap(gone[old], added[new]) for old in gone for new in added}
    for old, new in sorted(scores, key=scores.__getitem__, reverse=True):
        is_free = old not in matched and new in added
        if is_free and (is_only_pair or scores[old, new] >= MIN_RENAME_SIMILARITY):
            matched[old] = new
            del added[new]
    return matched


def _flatten(value: Any, path: str = "") -> Iterator[str]:
    if isinstance(value, dict):
        for key, item in value.items():
            yield from _flatten(item, f"{path}.{key}")
    elif isinstance(value, list):
        for item in value:
            yield from _flatten(item, path)
    else:
        yield f"{path}={value}"


def _measure_overlap(a: set[str], b: set[str]) -> float:
    """Return the Jaccard index of two sets."""
    return len(a & b) / len(a | b) if a or b else 1.0


def pair_rows(
    before: Sequence[FailureImpact], after: Sequence[FailureImpact], renames: Renames
) -> list[RowPair]:
    """Return each new row of a failure matrix with the old one that stands for the same event.

    An edit can move tasks, so the rows of nodes do not match by the node's number. They match by
    its Raft role, its group and the services that it loses. An old row can match several new ones.
    """
    pairs = []
    for row in after:
        candidates = [old for old in before if _is_same_kind(old, row, renames)]
        old = max(candidates, key=partial(_rate_match, row, renames), default=None)
        if old and not _lacks_leader_row(old, row, before):
            pairs.append((old, row))
    return pairs


def _lacks_leader_row(
    old: FailureImpact, new: FailureImpact, before: Sequence[FailureImpact]
) -> bool:
    """Return whether the old nodes could have led as the new ones do, but have no row for that.

    An election makes any crash worse. Earlier releases tried it only for the worst manager.
    """
    if old.has_leader or not new.has_leader:
        return False
    leading = [row for row in before if row.has_leader and row.kind == old.kind]
    if old.kind == "zone":
        return bool(leading)
    return any(_get_group(row) == _get_group(old) for row in leading)


def _is_same_kind(old: FailureImpact, new: FailureImpact, renames: Renames) -> bool:
    if (old.kind, old.is_by_service) != (new.kind, new.is_by_service):
        return False
    if old.kind == "update" or old.is_by_service:
        names = (old.target, *old.equivalent) if old.kind == "update" else (old.target,)
        return any(renames.get("services", name) == new.target for name in names)
    return old.kind != "external" or renames.get("external", old.target) == new.target


def _rate_match(new: FailureImpact, renames: Renames, old: FailureImpact) -> tuple[float, ...]:
    """Return a key that is highest for the old row that is most like the new one."""

    def rename(services: Collection[str]) -> set[str]:
        return {renames.get("services", name) for name in services}

    old_risk, new_risk = (
        1 + (x.screening.requests_at_risk if x.screening else 0) for x in (old, new)
    )
    return (
        _measure_overlap(rename(_list_lost_services(old)), set(_list_lost_services(new))),
        old.has_leader == new.has_leader,
        renames.get("nodes", _get_group(old)) == _get_group(new),
        _measure_overlap(rename(old.services), set(new.services)),
        -round(abs(math.log(old_risk / new_risk)), 6),
        new.target in renames.list_spellings(old.target),
    )


def _list_lost_services(row: FailureImpact) -> Collection[str]:
    return row.screening.services_down if row.screening else ()


def _get_group(row: FailureImpact) -> str:
    node = row.equivalent[0] if row.target == LEADER_TARGET and row.equivalent else row.target
    return node.rpartition("-")[0] if row.kind == "node" else ""
