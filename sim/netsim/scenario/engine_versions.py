"""Releases of Docker Engine, and what differs between them: ``data/engines.yaml``."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache
from typing import Any, NamedTuple

from netsim.core.data_files import load_data_table
from netsim.core.units import UnitError
from netsim.scenario.problems import suggest

#: A release without a patch stands for its newest one.
NEWEST = 10**6


@dataclass(frozen=True, slots=True)
class EngineBehaviorStep:
    """How something is from a release on: its value, and in words; ``how`` that is known (measured, read), and from where."""

    since: str
    value: Any
    text: str
    how: str
    source: str
    confidence: str


class EngineBehavior(NamedTuple):
    """Something that is not the same in all releases. ``matters``: to whom; ``hurts``: the value that costs requests, if one does."""

    name: str
    what: str
    matters: str
    steps: tuple[EngineBehaviorStep, ...]
    hurts: Any = None

    def at(self, release: str) -> EngineBehaviorStep:
        """How it is in a release."""
        return next(step for step in reversed(self.steps) if _order(step.since) <= _order(release))

    def after(self, release: str) -> EngineBehaviorStep | None:
        """How it is next, in a later release; None if it stays so."""
        return next((step for step in self.steps if _order(step.since) > _order(release)), None)


@cache
def list_releases() -> tuple[str, ...]:
    """Those that are known, in order; the last one is in no release yet."""
    return tuple(str(name) for name in load_data_table("engines.yaml")["releases"])


@cache
def load_engine_behaviors() -> dict[str, EngineBehavior]:
    """What differs, by name; the first change the most."""
    return {
        name: EngineBehavior(
            name,
            row["what"],
            row["matters"],
            tuple(EngineBehaviorStep(**step) for step in row["steps"]),
            row.get("hurts"),
        )
        for name, row in load_data_table("engines.yaml")["facts"].items()
    }


@cache
def load_measured_releases() -> dict[str, str]:
    """Releases that were run, with what exactly was."""
    return {str(name): str(what) for name, what in load_data_table("engines.yaml")["run"].items()}


def get_default_release() -> str:
    """The newest release that was run: the default."""
    return [name for name in load_measured_releases() if name != list_releases()[-1]][-1]


def get_engine_value(name: str, release: str) -> Any:
    """The value of something in a release."""
    return load_engine_behaviors()[name].at(release).value


def restore_release(value: Any) -> Any:
    """A release without quotes is a number in YAML, which drops the last zero of 20.10."""
    return {"20.1": "20.10"}.get(str(value), str(value)) if isinstance(value, float) else value


def restore_release_at(path: str, value: Any) -> Any:
    """The same for the value, or the values, that are put at a path of a scenario, like ``swarm.engine``."""
    if path.rpartition(".")[2] != "engine":
        return value
    return (
        [restore_release(one) for one in value]
        if isinstance(value, list)
        else restore_release(value)
    )


def parse_release(value: Any) -> str:
    """A release as a scenario writes it, like ``"29.7"`` or ``29.1.4``. Raises ``UnitError``."""
    known = list_releases()
    expected = f"a release of Docker Engine from {known[0]} to {known[-2]}, or {known[-1]}"
    value = str(value) if type(value) is int else restore_release(value)
    if not isinstance(value, str):
        raise UnitError("WRONG_TYPE", expected)
    series, patch = ".".join(value.split(".")[:2]), value.split(".")[2:]
    if (
        series not in known
        or len(patch) > 1
        or not all(part.isascii() and part.isdigit() for part in patch)
    ):
        raise UnitError("BAD_VALUE", expected, help=_nearest(value) or suggest(series, known))
    return value


def _nearest(value: str) -> str | None:
    """Which release to write in place of a number that is none: the newest that is known and not newer, or else the oldest."""
    parts = value.split(".")
    if not all(part.isascii() and part.isdigit() for part in parts):
        return None
    wanted = (*map(int, parts), NEWEST)
    before = [name for name in list_releases()[:-1] if tuple(map(int, name.split("."))) <= wanted]
    return f"the nearest that is known is {(before or list_releases())[-1 if before else 0]}"


def _order(release: str) -> tuple[int, ...]:
    if release == list_releases()[-1]:
        return (NEWEST,)
    parts = tuple(int(part) for part in release.split("."))
    return parts if len(parts) == 3 else (*parts, NEWEST)
