"""Docker Engine versions and the behavior that differs between them (`data/engines.yaml`)."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass
from functools import cache
from typing import Any, NamedTuple

from netsim.core.data_files import load_data_table
from netsim.core.units import UnitError
from netsim.scenario.problems import suggest_valid_names

#: Sorts after every real version part. A version without a patch level means its latest patch.
_LATEST_PATCH_SENTINEL = 10**6
_RELEASE_PATTERN = re.compile(r"([0-9]{1,4}\.[0-9]{1,4})(\.[0-9]{1,4})?")


@dataclass(frozen=True, slots=True)
class EngineBehaviorSinceVersion:
    """The behavior of Docker Engine from one version until the next change.

    Attributes:
        since: The first version with this behavior.
        value: The behavior as a flag, number or keyword that the simulation reads.
        text: The behavior in English. It completes a sentence that starts with the subject.
        evidence: How it is known: "measured", "read" (in the source code) or "reported".
        source: The measurement, source file or commit.
        confidence: "high", "medium" or "low".
    """

    since: str
    value: Any
    text: str
    evidence: str
    source: str
    confidence: str


class VersionDependentBehavior(NamedTuple):
    """An aspect of Docker Engine that differs between versions.

    Attributes:
        name: The key in `data/engines.yaml`.
        subject: The subject of the behavior, as a noun phrase.
        relevant_to: The condition under which the behavior is relevant to a scenario.
        steps: The behavior over time, oldest first.
        harmful_value: The value with which requests fail that another version would serve.
    """

    name: str
    subject: str
    relevant_to: str
    steps: tuple[EngineBehaviorSinceVersion, ...]
    harmful_value: Any = None

    def get_behavior_in_release(self, release: str) -> EngineBehaviorSinceVersion:
        """Return how this aspect of Docker Engine behaves in the given release."""
        return next(
            step
            for step in reversed(self.steps)
            if get_release_sort_key(step.since, default_patch=0) <= get_release_sort_key(release)
        )

    def get_next_change_after(self, release: str) -> EngineBehaviorSinceVersion | None:
        """Return how this behavior next changes in a Docker Engine version newer than `release`.

        Returns None if it stays the same in all newer versions.
        """
        return next(
            (
                step
                for step in self.steps
                if get_release_sort_key(step.since, default_patch=0) > get_release_sort_key(release)
            ),
            None,
        )


@cache
def list_releases() -> tuple[str, ...]:
    """Return the known release series, oldest first. The last is `next`, which is unreleased."""
    return tuple(str(name) for name in load_data_table("engines.yaml")["releases"])


@cache
def load_engine_behaviors() -> dict[str, VersionDependentBehavior]:
    """Load the Docker Engine behaviors that differ between versions, from `data/engines.yaml`.

    The result is keyed by name, with the most important behavior first.
    """
    return {
        name: VersionDependentBehavior(
            name,
            row["subject"],
            row["relevant_to"],
            tuple(EngineBehaviorSinceVersion(**step) for step in row["steps"]),
            row.get("harmful_value"),
        )
        for name, row in load_data_table("engines.yaml")["behaviors"].items()
    }


@cache
def load_benchmarked_engine_versions() -> dict[str, str]:
    """Map each benchmarked Docker Engine release series to the exact version that was measured."""
    return {
        str(name): str(exact) for name, exact in load_data_table("engines.yaml")["measured"].items()
    }


def get_default_release() -> str:
    """Return the default Docker Engine version: the newest release for which measurements exist."""
    return list(load_benchmarked_engine_versions())[-1]


def get_engine_behavior_value(name: str, release: str) -> Any:
    """Look up a version-dependent property of Docker Engine for the version `release`.

    `name` is a key in `data/engines.yaml`, such as "start_interval". The result is a boolean, a
    number or a keyword.
    """
    return load_engine_behaviors()[name].get_behavior_in_release(release).value


def get_newest_known_release() -> str:
    """Return the newest release series in `data/engines.yaml`."""
    return list_releases()[-2]


def is_newer_than_known(release: str) -> bool:
    """Return whether a version is beyond the known series, and so behaves like the newest one."""
    return get_release_sort_key(release) > get_release_sort_key(get_newest_known_release())


def is_valid_release(text: str) -> bool:
    """Return whether the text is `next`, or a version of a known or a newer release series."""
    if match := _RELEASE_PATTERN.fullmatch(text):
        return match[1] in list_releases() or is_newer_than_known(text)
    return text in list_releases()


def parse_release(value: Any) -> str:
    """Validate a Docker Engine version such as `"29.10"` or `"29.1.4"` and return it.

    Raises:
        UnitError: The version is malformed, too old, or of a series that never existed.
    """
    known = list_releases()
    expected = (
        f"a Docker Engine version such as {get_newest_known_release()}, from {known[0]} on "
        f'(or "{known[-1]}" for the development branch)'
    )
    value = str(value) if type(value) is int else value
    if not isinstance(value, str):
        raise UnitError("WRONG_TYPE", expected)
    if not is_valid_release(value):
        help = _suggest_known_release(value) or suggest_valid_names(value, known)
        raise UnitError("BAD_VALUE", expected, help)
    return value


def _suggest_known_release(value: str) -> str | None:
    """Suggest a valid Docker Engine version in place of an invalid one.

    This is the version without a prefix or suffix, or else the newest series that is not newer than
    it, or else the oldest series.
    """
    number = re.search(r"[0-9]{1,4}(\.[0-9]{1,4}){0,2}", value)
    if number is None:
        return None
    parts = number[0].split(".")
    if is_valid_release(number[0]):
        return f"write {number[0]}"
    if is_newer_than_known(number[0]):
        return f"write {number[0]}.0"
    wanted = (*map(int, parts), _LATEST_PATCH_SENTINEL)
    before = [name for name in list_releases()[:-1] if tuple(map(int, name.split("."))) <= wanted]
    return f"the closest known version is {(before or list_releases())[-1 if before else 0]}"


def get_release_sort_key(
    release: str, default_patch: int = _LATEST_PATCH_SENTINEL
) -> tuple[int, ...]:
    """Return a key that sorts versions by age. By default, `29.1` comes after every `29.1.N`.

    Text without a number, such as `next`, comes last.
    """
    parts = [int(part) for part in re.findall(r"[0-9]{1,9}", release)]
    return (*parts, *(_LATEST_PATCH_SENTINEL, 0, default_patch)[len(parts) :])


def sort_releases(releases: Iterable[str]) -> list[str]:
    """Return versions sorted by age, so that 29.9 comes before 29.10."""
    return sorted(releases, key=get_release_sort_key)
