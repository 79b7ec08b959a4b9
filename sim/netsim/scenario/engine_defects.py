"""The known defects of Docker Engine releases (`data/engine_defects.yaml`)."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import cache
from typing import Literal, NamedTuple

from netsim.core.data_files import load_data_table
from netsim.scenario.engine_versions import get_release_sort_key

#: Stands for the first fixed release, while there is none.
UNRELEASED = "next"


class EngineDefect(NamedTuple):
    """A known bug in some Docker Engine releases, from `data/engine_defects.yaml`.

    Attributes:
        code: The code of the finding that reports the bug.
        title: A short name.
        affected: Pairs of the first affected release and the first fixed release.
        condition: What a scenario must use for the bug to matter, such as "encrypted overlays".
        effect: What goes wrong.
        severity: The finding's severity. It is "note" if the bug needs a race or a rare event.
        source: The upstream commits and pull requests.
        drops: The traffic, such as "esp", that is lost between a node with an affected release and
            a node with another release. None if the bug does not depend on mixed releases.
        on_other_port: Whether any affected node loses that traffic instead, if the data path port
            is not the default.
        worsens_moves: Whether it can strike when tasks move to other nodes, and is not simulated.
    """

    code: str
    title: str
    affected: Sequence[tuple[str, str]]
    condition: str
    effect: str
    severity: Literal["error", "warning", "note"]
    source: str
    drops: str | None = None
    on_other_port: bool = False
    worsens_moves: bool = False

    def find_release_with_fix(self, release: str) -> str | None:
        """Return the next release without the defect, or None if `release` does not have it.

        A release without a patch level, such as `29.1`, stands for its latest patch.
        """
        key = get_release_sort_key(release)
        for first, fixed in self.affected:
            if get_release_sort_key(first) <= key < get_release_sort_key(fixed):
                return fixed
        return None

    def affects_swarm_with_releases(self, releases: Iterable[str]) -> bool:
        """Return whether the bug affects a swarm whose nodes run these Docker Engine releases.

        A bug that drops traffic between different releases needs both an affected and an
        unaffected release. Any other bug needs only an affected one.
        """
        are_affected = {self.find_release_with_fix(release) is not None for release in releases}
        return len(are_affected) == 2 if self.needs_mixed_releases else True in are_affected

    @property
    def needs_mixed_releases(self) -> bool:
        """Whether it strikes only between an affected and an unaffected release."""
        return bool(self.drops) and not self.on_other_port

    def drops_traffic_with(self, releases: Iterable[str], *, has_other_port: bool) -> bool:
        """Return whether nodes with these releases lose the traffic that `drops` names."""
        if not self.drops or (self.on_other_port and not has_other_port):
            return False
        return self.affects_swarm_with_releases(releases)


def find_safe_upgrade(current: str, minimum: str) -> str:
    """Return a Docker Engine release, `minimum` or later, to upgrade to from `current`.

    Releases are skipped if they have a known bug that `current` lacks. Bugs that occur only rarely
    (severity "note") are ignored.
    """
    for defect in load_engine_defects():
        is_new = defect.severity != "note" and defect.find_release_with_fix(current) is None
        if not is_new:
            continue
        if fixed := defect.find_release_with_fix(minimum):
            return find_safe_upgrade(current, fixed)
    return minimum


@cache
def load_engine_defects() -> tuple[EngineDefect, ...]:
    """Load the known Docker Engine bugs from `data/engine_defects.yaml`, in file order."""
    table = load_data_table("engine_defects.yaml")
    return tuple(EngineDefect(code, **row) for code, row in table.items())
