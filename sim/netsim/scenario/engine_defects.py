"""The known defects of Docker Engine releases (`data/engine_defects.yaml`)."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import cache
from typing import Literal, NamedTuple

from netsim.core.data_files import load_data_table
from netsim.scenario.engine_versions import get_release_sort_key


class EngineDefect(NamedTuple):
    """A defect of some Docker Engine releases. The data file explains the attributes."""

    code: str
    title: str
    affected: Sequence[tuple[str, str]]
    condition: str
    effect: str
    severity: Literal["error", "warning", "note"]
    source: str
    drops: str | None = None

    def find_fixed_release(self, release: str) -> str | None:
        """Return the next release without the defect, or None if `release` does not have it.

        A release without a patch level, such as `29.1`, stands for its latest patch.
        """
        key = get_release_sort_key(release)
        for first, fixed in self.affected:
            if get_release_sort_key(first) <= key < get_release_sort_key(fixed):
                return fixed
        return None

    def occurs_with(self, releases: Iterable[str]) -> bool:
        """Return whether a swarm whose nodes run these releases has the defect.

        A defect of pairs needs both an affected release and an unaffected one.
        """
        are_affected = {self.find_fixed_release(release) is not None for release in releases}
        return len(are_affected) == 2 if self.drops else True in are_affected


def find_safe_upgrade(current: str, minimum: str) -> str:
    """Return the first release from `minimum` on that adds no reliable defect to `current`."""
    for defect in load_engine_defects():
        is_new = defect.severity != "note" and defect.find_fixed_release(current) is None
        if is_new and (fixed := defect.find_fixed_release(minimum)):
            return find_safe_upgrade(current, fixed)
    return minimum


@cache
def load_engine_defects() -> tuple[EngineDefect, ...]:
    """Load the known defects, those that occur most reliably first."""
    table = load_data_table("engine_defects.yaml")
    return tuple(EngineDefect(code, **row) for code, row in table.items())
