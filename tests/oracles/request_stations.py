"""Where requests wait, for the simulator in request_oracle.py: links, cores, and pools of workers and connections, with a clock
that runs processes. Written from docs/model.md (Where stations queue; What is simplified), not from the product's data plane.
"""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Callable, Generator
from dataclasses import dataclass
from functools import partial
from heapq import heappop, heappush
from itertools import count
from typing import Any

from netsim.network.path.stage import LinkSpec

S = 10**12

#: A process: it yields how long it waits (ps), or a function to which it gives what wakes it up.
Steps = Generator[Any, Any, Any]


class Clock:
    """Runs processes in the order of time."""

    def __init__(self, now: int) -> None:
        self.now = now
        self.events: list[tuple[int, bool, int, Callable[..., None], tuple[Any, ...]]] = []
        self.order = count()

    def at(self, time: int, what: Callable[..., None], *given: Any, last: bool = False) -> None:
        """``last``: after all else of that time."""
        heappush(self.events, (time, last, next(self.order), what, given))

    def go(self, steps: Steps, value: Any = None) -> None:
        """Run a process until it waits."""
        try:
            wait = steps.send(value)
        except StopIteration:
            return
        if isinstance(wait, int):
            self.at(self.now + wait, self.go, steps)
        else:
            wait(partial(self.go, steps))

    def run(self, until: float) -> None:
        """Up to a time, or until nothing is left to do."""
        while self.events and self.events[0][0] < until:
            self.now, _, _, what, given = heappop(self.events)
            what(*given)
        self.now = self.now if until == math.inf else int(until)


class Link:
    """A transmitter, first come first served; what finds no room before it is lost."""

    def __init__(self, spec: LinkSpec) -> None:
        self.rate, self.room, self.places = spec.rate_bps, spec.buffer_bytes, spec.ring_packets
        self.free = self.bytes = self.packets = 0
        self.waiting: deque[tuple[int, int, int]] = (
            deque()
        )  # when each unit has left, its bytes and packets

    def send(self, now: int, late: int, sizes: tuple[int, int, int, int]) -> tuple[int, int] | None:
        """A unit comes, whose last packet is ``late`` behind its first: how long until the first one has left, and how far the
        last one is behind it then; None if it is lost. ``sizes``: bytes of all, of the first and of the last packet, and how many."""
        if not self.rate:
            return 0, late
        total, first, last, packets = sizes
        while self.waiting and self.waiting[0][0] <= now:
            _, left, number = self.waiting.popleft()
            self.bytes, self.packets = self.bytes - left, self.packets - number
        if (
            self.room
            and self.bytes + total > self.room
            or self.places
            and self.packets + packets > self.places
        ):
            return None
        start = max(now, self.free)
        one, rest, end = (size * 8 * S // self.rate for size in (first, total, last))
        self.free = max(start + rest, now + late + end)
        self.waiting.append((self.free, total, packets))
        self.bytes, self.packets = self.bytes + total, self.packets + packets
        return start + one - now, self.free - start - one


@dataclass(eq=False)
class Thread:
    """``had``: processor time, as its core counts it; ``until``: how much that will be when its turn is over; ``left``: what it
    still wants; ``lacks``: by how much it had less than its share as it fell asleep; ``rest``: where, and after how many rests of that core."""

    core: Core | None = None
    had: int = 0
    until: int = 0
    left: int = 0
    lacks: int = 0
    rest: tuple[Core, int] | None = None
    done: Callable[[], None] | None = None


class Core:
    """Softirq first come first served and before all threads; threads by turns of a slice, fairly (EEVDF)."""

    def __init__(self, clock: Clock, slice_ps: int) -> None:
        self.clock, self.slice = clock, slice_ps
        self.threads: list[Thread] = []  # that want it, with the running one
        self.running: Thread | None = None
        self.since = clock.now  # up to when the running thread's time is booked
        self.quiet = clock.now  # when softirq will have nothing more to do
        self.alarm = -1
        self.busy = self.rests = 0
        self.raised = clock.now - S  # the last interrupt of its receive queue

    def softirq(self, work: int) -> int:
        """Do this before all threads; how long until it is done."""
        self.book()
        self.quiet = self.since = max(self.clock.now, self.quiet) + work
        self.busy += work
        self.wind()
        return self.quiet - self.clock.now

    def woken(self, costs: int, moderation: int) -> int:
        """What begins anew where the core is quiet and the card may raise an interrupt."""
        if self.quiet > self.clock.now or self.clock.now < self.raised + moderation:
            return 0
        self.raised = self.clock.now
        return costs

    def run(self, thread: Thread, work: int, done: Callable[[], None]) -> None:
        """Give a thread work. One whose last work ends now goes on with it, any other wakes up."""
        self.book()
        thread.left, thread.done = work, done
        if thread not in self.threads:
            others = len(self.threads)
            if others:  # it comes in such that it lacks as much as when it slept; what it had too much the others may have by now
                mean = sum(t.had for t in self.threads) // others
                ahead = thread.had > mean and thread.rest == (self, self.rests)
                thread.had = thread.had if ahead else mean - thread.lacks * (others + 1) // others
            thread.until = thread.had + self.slice
            self.threads.append(thread)
            now = self.running
            if now is None or now.left and not self.fair(now) and self.next() is thread:
                self.running, self.since = thread, max(self.clock.now, self.quiet)
        self.wind()

    def fair(self, thread: Thread) -> bool:
        """Whether it had no more than its share."""
        return thread.had * len(self.threads) <= sum(t.had for t in self.threads)

    def next(self) -> Thread:
        """Of those who had no more than their share, the one whose turn would end first."""
        return min(filter(self.fair, self.threads), key=lambda t: t.until)

    def book(self) -> None:
        """What the running thread had up to now."""
        if self.running is not None and self.clock.now > self.since:
            ran = self.clock.now - self.since
            self.running.had += ran
            self.running.left -= ran
            self.busy += ran
            self.since = self.clock.now

    def worked(self) -> int:
        """Processor time up to now, without what softirq has before it."""
        self.book()
        return self.busy - max(0, self.quiet - self.clock.now)

    def wind(self) -> None:
        """Look again when the running thread's work or turn ends."""
        if self.running is not None:
            ends = self.since + min(
                self.running.left, max(0, self.running.until - self.running.had)
            )
            if ends != self.alarm:
                self.alarm = ends
                self.clock.at(ends, self.look, ends)

    def look(self, ends: int) -> None:
        """A work or a turn ends, unless softirq or another thread came in between."""
        if ends != self.alarm:
            return
        self.alarm = -1
        self.book()
        thread = self.running
        if thread is not None and not thread.left and thread.done is not None:
            done, thread.done = thread.done, None
            done()
        self.clock.at(self.clock.now, self.choose, last=True)

    def choose(self) -> None:
        """Who has nothing more to do sleeps; whose turn is over begins another; the next one runs."""
        self.book()
        for thread in [t for t in self.threads if t.done is None]:
            lacks = sum(t.had for t in self.threads) // len(self.threads) - thread.had
            thread.lacks, thread.rest = min(max(0, lacks), 2 * self.slice), (self, self.rests)
            self.threads.remove(thread)
            self.running = None if thread is self.running else self.running
        if self.running is not None and self.running.had >= self.running.until:
            self.running.until = self.running.had + self.slice
            self.running = None
        self.rests += not self.threads
        if self.running is None and self.threads:
            self.running, self.since = self.next(), max(self.clock.now, self.quiet)
        self.wind()


class Pool:
    """So many of something. Who finds none waits, first come first served. Connections are taken in turn; a worker is made only when
    no other is free, and who worked last works next."""

    def __init__(self, make: Callable[[], Any], size: int, in_turn: bool) -> None:
        self.make, self.left, self.in_turn = make, size, in_turn
        self.free, self.waiting = deque[Any](), deque[Callable[[Any], None]]()

    def get(self, take: Callable[[Any], None]) -> None:
        if self.left and (self.in_turn or not self.free):
            self.left -= 1
            take(self.make())
        elif self.free:
            take(self.free.popleft() if self.in_turn else self.free.pop())
        else:
            self.waiting.append(take)

    def put(self, thing: Any) -> None:
        if self.waiting:
            self.waiting.popleft()(thing)
        else:
            self.free.append(thing)
