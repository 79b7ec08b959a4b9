"""A SimPy environment that counts time in integer picoseconds."""

from __future__ import annotations

from collections.abc import Callable, Generator
from heapq import heappop

import simpy
from simpy.core import EmptySchedule

#: The generator of a SimPy process that returns no value.
SimpyProcessGenerator = Generator[simpy.Event, object, None]


class PicosecondEnvironment(simpy.Environment):
    """A SimPy environment in which all times and delays are integer picoseconds."""

    # A plain attribute is faster than SimPy's property, and it is read for every message.
    now: int = 0

    def __init__(self, initial_time: int = 0) -> None:
        self.now = initial_time
        super().__init__(initial_time)
        # SimPy binds these factories early for speed, but not in subclasses.
        for name in ("process", "timeout", "event"):
            setattr(self, name, getattr(self, name))

    def step(self) -> None:
        """Process the next event."""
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
        """Process all events before the time `until` (ps). Other arguments work as in SimPy."""
        if not isinstance(until, int):
            return super().run(until)
        while self._queue and self._queue[0][0] < until:
            self.step()
        self.now = self._now = until
        return None

    def call_later(self, delay_ps: int, callback: Callable[[], None]) -> None:
        """Call a function after a simulated delay, which is cheaper than a SimPy process."""
        event = simpy.Timeout(self, delay_ps)
        assert event.callbacks is not None
        event.callbacks.append(lambda _: callback())
