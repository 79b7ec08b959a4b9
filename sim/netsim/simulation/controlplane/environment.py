"""SimPy's clock in whole picoseconds."""

from __future__ import annotations

from collections.abc import Callable
from heapq import heappop

import simpy
from simpy.core import EmptySchedule


class Environment(simpy.Environment):
    """An environment whose times are integers; every delay given to it must be one. ``now``: picoseconds on the scenario's clock."""

    now: int = 0  # SimPy's is a property, and this is asked with every message

    def __init__(self, initial_time: int = 0) -> None:
        self.now = initial_time
        super().__init__(initial_time)
        for name in (
            "process",
            "timeout",
            "event",
        ):  # SimPy does this for what stands in the class itself alone
            setattr(self, name, getattr(self, name))

    def step(self) -> None:
        """The next event."""
        if not self._queue:
            raise EmptySchedule
        now, _, _, event = heappop(self._queue)
        self.now = self._now = now  # type: ignore[assignment]
        callbacks, event.callbacks = event.callbacks, None  # type: ignore[assignment]
        for callback in callbacks:
            callback(event)
        if not event._ok and not hasattr(event, "_defused"):
            raise event._value

    def run(self, until: int | simpy.Event | None = None) -> object:  # type: ignore[override]
        """All that happens before a time (ps), or as SimPy says."""
        if not isinstance(until, int):
            return super().run(until)
        while self._queue and self._queue[0][0] < until:
            self.step()
        self.now = self._now = until
        return None

    def later(self, delay_ps: int, act: Callable[[], None]) -> None:
        """Something is done after a time: one event, where a process would take three."""
        event = simpy.Timeout(self, delay_ps)
        assert event.callbacks is not None
        event.callbacks.append(lambda _: act())
