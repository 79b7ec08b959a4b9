"""The goal options, such as `--n-plus`, and the thresholds for which they are short."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from netsim.scenario.thresholds import Threshold

_FAILED_IN_UPDATES = "failure_matrix.update.failed_requests"


class Goals(NamedTuple):
    """The values of the goal options.

    Attributes:
        zero_downtime: Whether no request may fail in a rolling update.
        n_plus: The number of nodes that may be down.
        accept: The services whose outage the goals on updates, nodes and zones accept.
        spine_down: Whether a spine may be down.
        zone_down: Whether a zone may be down.
    """

    zero_downtime: bool = False
    n_plus: int = 0
    accept: Sequence[str] = ()
    spine_down: bool = False
    zone_down: bool = False

    def list_thresholds(self) -> list[str]:
        """Return the thresholds that state these goals.

        Example:
            >>> Goals(n_plus=1, accept=["db"]).list_thresholds()
            ['redundancy.nodes >= 1 except db']
        """
        exceptions = f" except {' '.join(self.accept)}" if self.accept else ""
        texts = []
        if self.zero_downtime:
            texts.append(f"{_FAILED_IN_UPDATES} <= 0{exceptions}")
        if self.n_plus:
            texts.append(f"redundancy.nodes >= {self.n_plus}{exceptions}")
        if self.zone_down:
            texts.append(f"redundancy.zones >= 1{exceptions}")
        if self.spine_down:
            texts.append("redundancy.spines >= 1")
        return texts

    def list_options(self) -> list[str]:
        """Return the command-line arguments that state these goals."""
        flags = {
            "--zero-downtime": self.zero_downtime,
            f"--n-plus={self.n_plus}": self.n_plus,
            "--zone-down": self.zone_down,
            "--spine-down": self.spine_down,
        }
        options = [flag for flag, is_set in flags.items() if is_set]
        return options and options + [f"--accept={name}" for name in self.accept]

    def include(self, thresholds: Sequence[Threshold]) -> Goals:
        """Return goals that also meet those of `thresholds` for which an option is short.

        An outage stays accepted only if every goal accepts it.
        """
        goals = [self, *filter(None, map(read_goals, thresholds))]
        lists = [
            each.accept for each in goals if each.zero_downtime or each.n_plus or each.zone_down
        ]
        first, *others = lists or [self.accept]
        return Goals(
            zero_downtime=any(each.zero_downtime for each in goals),
            n_plus=max(each.n_plus for each in goals),
            accept=tuple(name for name in first if all(name in other for other in others)),
            spine_down=any(each.spine_down for each in goals),
            zone_down=any(each.zone_down for each in goals),
        )


def read_goals(threshold: Threshold) -> Goals | None:
    """Return the options that are short for a threshold, or None if there are none."""
    if threshold.path == _FAILED_IN_UPDATES and threshold.limit == 0:
        return Goals(zero_downtime=True, accept=threshold.accepted)
    if threshold.kind != "redundancy":
        return None
    if threshold.metric == "spines":
        return Goals(spine_down=True)
    if threshold.metric == "zones":
        return Goals(accept=threshold.accepted, zone_down=True)
    return Goals(n_plus=round(threshold.limit), accept=threshold.accepted)


def is_about_failures(threshold: str) -> bool:
    """Return whether a threshold limits what a failure does, and so not the max load."""
    return threshold.startswith(("failure_matrix.", "redundancy."))
