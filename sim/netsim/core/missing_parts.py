"""Keeps an internal error in one part of an answer from costing the other parts.

A command that can say what its result lacks opens `collect_missing_parts`, and code that computes
a part runs in `contain_errors`. Without a collector, the error is raised, so none goes unnoticed.
"""

from __future__ import annotations

import traceback
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from typing import Literal

from pydantic import BaseModel, ConfigDict, Field

from netsim.core.errors import EngineError, WorkerDiedError, summarize_error

PartKind = Literal["limit", "step"]


class MissingPart(BaseModel):
    """A part of a result that an internal error has left out, in whole or in part."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    kind: PartKind = Field(description="A calculated limit, or a step of the analysis.")
    name: str = Field(description="The rule that calculates the limit, or the name of the step.")
    error: str = Field(description="The type of the exception, and the first line of its text.")
    traceback: str = Field(
        default="", exclude=True, repr=False, description="Where it was raised. It is not saved."
    )

    @classmethod
    def from_error(cls, kind: PartKind, name: str, error: BaseException) -> MissingPart:
        """Describe the part that an exception has ended."""
        text = "".join(traceback.format_exception(error)).rstrip()
        return cls(kind=kind, name=name, error=summarize_error(error), traceback=text)

    @property
    def affects_verdict(self) -> bool:
        """Whether the part could have failed the scenario, so that nothing passes without it."""
        return self.kind == "limit" or self.name == "thresholds"


class _Collector:
    """The parts that are missing so far.

    Attributes:
        parts: Each part once, with its first error.
        errors: The number of errors, including those that repeat.
    """

    def __init__(self) -> None:
        self.parts: tuple[MissingPart, ...] = ()
        self.errors = 0

    def add(self, kind: PartKind, name: str, error: Exception) -> None:
        """Record that an exception has ended a part."""
        self.errors += 1
        if all((part.kind, part.name) != (kind, name) for part in self.parts):
            self.parts += (MissingPart.from_error(kind, name, error),)


_collector = ContextVar[_Collector | None]("collector", default=None)


@contextmanager
def collect_missing_parts() -> Iterator[None]:
    """Collect the errors of a block or a function. A nested one shares the outer one's list."""
    token = _collector.set(_collector.get() or _Collector())
    try:
        yield
    finally:
        _collector.reset(token)


@contextmanager
def contain_errors(kind: PartKind, name: str) -> Iterator[None]:
    """End only this block if it raises an exception, and record that its part is missing.

    The user's input has been accepted by then, so even a validation error is netsim's own. An
    invalid option, Ctrl-C and any error outside of `collect_missing_parts` are raised.
    """
    try:
        yield
    except Exception as error:
        collector = _collector.get()
        is_invalid_option = isinstance(error, EngineError) and not isinstance(
            error, WorkerDiedError
        )
        if collector is None or is_invalid_option:
            raise
        collector.add(kind, name, error)


@contextmanager
def discard_errors() -> Iterator[None]:
    """End a block at its first exception, and record nothing. No result may need that block."""
    token = _collector.set(None)
    try:
        with suppress(Exception):
            yield
    finally:
        _collector.reset(token)


def list_missing_parts() -> tuple[MissingPart, ...]:
    """Return the parts that are missing so far in the current `collect_missing_parts`."""
    collector = _collector.get()
    return collector.parts if collector else ()


def count_contained_errors() -> int:
    """Return the number of errors so far. A value is incomplete if computing it has added one."""
    collector = _collector.get()
    return collector.errors if collector else 0
