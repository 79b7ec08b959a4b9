"""What a suspect is: something that can run out and hold a load back."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple

from netsim.scenario.problems import PathTuple, format_key_path

if TYPE_CHECKING:
    from netsim.analysis.advice.trial import Trial


#: What people read a use in per cent of: below this share nobody would call it full, though requests queue there for too long.
QUEUED, FULL = ("cpu", "cpu_limit", "link"), 0.95


class Change(NamedTuple):
    """What a person can change: ``values`` by path as the scenario holds them, ``words`` by path as ``--set`` takes them,
    and the same in a sentence: ``6 replicas of api (now 4)``."""

    values: Mapping[PathTuple, Any]
    words: Mapping[str, str]
    text: str

    @classmethod
    def to(cls, path: PathTuple, value: Any, text: str, word: str | None = None) -> Change:
        """Of one value; ``word``: as ``--set`` takes it, where that is not the value as text."""
        return cls(
            {path: value}, {format_key_path(path): str(value) if word is None else word}, text
        )

    def plus(self, other: Change) -> Change:
        """Both; where they touch the same value, the other's."""
        return Change(
            {**self.values, **other.values},
            {**self.words, **other.words},
            f"{self.text} and {other.text}",
        )


@dataclass(frozen=True, slots=True)
class Suspect:
    """Something that can run out.

    ``code``: of the cause, as in ``result.json``; ``where``: the service, node group or workload that it belongs to, as the
    scenario names it; ``text``: it in words, as the subject of a sentence (``plural``: of several). ``share``: how much of it
    is in use (1: all). ``relief``: values by path with which there is far more of it, and of nothing else. ``changes``: what a
    person would do about it. ``counted``: a table that fills over minutes, which no short run shows: known by arithmetic.
    ``short`` and ``lost``: what is wrong with it, if it is not full.
    """

    code: str
    where: str
    text: str
    share: float
    relief: Mapping[PathTuple, Any]
    changes: tuple[Change, ...] = ()
    counted: bool = False
    plural: bool = True
    short: bool = False
    lost: bool = False

    @property
    def full(self) -> str:
        """``the workers of web are full``: the cause as a sentence."""
        full = "too busy" if self.code in QUEUED and self.share < FULL else "full"
        how = (
            "used up"
            if self.counted
            else "too short"
            if self.short
            else "lost"
            if self.lost
            else full
        )
        return f"{self.text} {'are' if self.plural else 'is'} {how}"


#: Finds the suspects of one kind in what a trial did.
Finder = Callable[["Trial"], Iterator[Suspect]]
FINDERS: list[Finder] = []


def suspects(finder: Finder) -> Finder:
    """Registers a finder; its module has to be imported by `netsim.analysis.advice.bottlenecks`."""
    FINDERS.append(finder)
    return finder


def odd(managers: int) -> int:
    """So many managers or one more: an even number bears no more losses than one less."""
    return managers + (managers + 1) % 2


def a_node(group: str) -> str:
    """``worker node`` for the group ``worker``; ``node`` where that is its name."""
    return "node" if group in ("node", "nodes") else f"{group} node"
