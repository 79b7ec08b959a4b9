"""The event loop and the resources of the request oracle: links, CPU cores and pools.

They are written from docs/model.md, not from the data plane's code. Times are in picoseconds.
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

from netsim.network.stage import LinkSpec

SECOND_PS = 10**12

#: A process yields either a delay in ps or a function that it passes its resume callback to.
ProcessGenerator = Generator[Any, Any, Any]


class EventLoop:
    """An event loop that runs callbacks and generator processes in time order."""

    def __init__(self, now_ps: int) -> None:
        self.now_ps = now_ps
        self.events: list[tuple[int, bool, int, Callable[..., None], tuple[Any, ...]]] = []
        self.order = count()

    def schedule(
        self, time_ps: int, callback: Callable[..., None], *args: Any, last: bool = False
    ) -> None:
        """Schedule a callback; with `last`, it runs after all others of the same time."""
        heappush(self.events, (time_ps, last, next(self.order), callback, args))

    def resume(self, steps: ProcessGenerator, value: Any = None) -> None:
        """Run a process until it waits."""
        try:
            wait = steps.send(value)
        except StopIteration:
            return
        if isinstance(wait, int):
            self.schedule(self.now_ps + wait, self.resume, steps)
        else:
            wait(partial(self.resume, steps))

    def run(self, until_ps: float) -> None:
        """Process events until the given time, or until none is left."""
        while self.events and self.events[0][0] < until_ps:
            self.now_ps, _, _, callback, args = heappop(self.events)
            callback(*args)
        self.now_ps = self.now_ps if until_ps == math.inf else int(until_ps)


class FifoLink:
    """A FIFO transmitter with a tail-drop queue."""

    def __init__(self, spec: LinkSpec) -> None:
        self.rate_bps = spec.rate_bps
        self.buffer_bytes = spec.buffer_bytes
        self.limit_skbs = spec.limit_skbs
        self.busy_until_ps = self.bytes = 0
        self.waiting: deque[tuple[int, int]] = deque()  # The departure time and bytes of each skb.

    def occupy(self, now_ps: int, size_bytes: int) -> None:
        """Spend the time that sending some bytes takes."""
        if self.rate_bps:
            start = max(now_ps, self.busy_until_ps)
            self.busy_until_ps = start + size_bytes * 8 * SECOND_PS // self.rate_bps

    def send(
        self, now_ps: int, lag_ps: int, sizes: tuple[int, int, int, int]
    ) -> tuple[int, int] | None:
        """Enqueue an skb.

        Args:
            now_ps: Arrival time of the first packet.
            lag_ps: How much later the last packet arrives.
            sizes: Total bytes, bytes of the first packet, bytes of the last packet, packet count.

        Returns:
            The time until the first packet has left and the new lag, or None if the skb is dropped.
        """
        if not self.rate_bps:
            return 0, lag_ps
        total, first, last, _ = sizes
        while self.waiting and self.waiting[0][0] <= now_ps:
            self.bytes -= self.waiting.popleft()[1]
        is_full = self.buffer_bytes and self.bytes + total > self.buffer_bytes
        if is_full or len(self.waiting) == self.limit_skbs:
            return None
        start = max(now_ps, self.busy_until_ps)
        first_ps, total_ps, last_ps = (
            size * 8 * SECOND_PS // self.rate_bps for size in (first, total, last)
        )
        self.occupy(now_ps, total)
        self.waiting.append((self.busy_until_ps, total))
        self.bytes += total
        end = max(start + total_ps, now_ps + lag_ps + last_ps)
        return start + first_ps - now_ps, end - start - first_ps


@dataclass(eq=False)
class EevdfThread:
    """A thread's scheduling state under EEVDF.

    Attributes:
        core: The core on which the thread last ran.
        vruntime_ps: Virtual run time on that core.
        deadline_ps: The virtual run time at which the current time slice ends.
        remaining_ps: CPU time that the current piece of work still needs.
        lag_ps: How far the thread was behind its fair share when it went to sleep.
        slept_at: The core and its count of idle periods when the thread went to sleep.
        on_done: Called when the current piece of work is complete.
    """

    core: EevdfCore | None = None
    vruntime_ps: int = 0
    deadline_ps: int = 0
    remaining_ps: int = 0
    lag_ps: int = 0
    slept_at: tuple[EevdfCore, int] | None = None
    on_done: Callable[[], None] | None = None


class EevdfCore:
    """A CPU core that runs softirq work first (FIFO) and schedules threads with EEVDF."""

    def __init__(self, clock: EventLoop, slice_ps: int) -> None:
        self.clock, self.slice_ps = clock, slice_ps
        self.threads: list[EevdfThread] = []  # Runnable threads, including the running one.
        self.running: EevdfThread | None = None
        self.charged_until_ps = clock.now_ps  # The running thread is charged up to this time.
        self.softirq_until_ps = clock.now_ps  # When the queued softirq work ends.
        self.siblings: list[EevdfCore] = []  # All cores of its node.
        self.timer_at_ps = -1
        self.busy_ps = self.idle_periods = 0
        self.last_interrupt_ps = clock.now_ps - SECOND_PS

    def run_softirq(self, work_ps: int) -> int:
        """Queue softirq work, which preempts threads, and return the time until it ends."""
        self.charge_running()
        self.softirq_until_ps = self.charged_until_ps = (
            max(self.clock.now_ps, self.softirq_until_ps) + work_ps
        )
        self.busy_ps += work_ps
        self.set_timer()
        return self.softirq_until_ps - self.clock.now_ps

    def try_interrupt(self, cold_start_ps: int, interrupt_moderation_ps: int) -> int:
        """Return the cold start cost if an interrupt is raised now, and otherwise 0."""
        if (
            self.softirq_until_ps > self.clock.now_ps
            or self.clock.now_ps < self.last_interrupt_ps + interrupt_moderation_ps
        ):
            return 0
        self.last_interrupt_ps = self.clock.now_ps
        return cold_start_ps

    def run(self, thread: EevdfThread, work_ps: int, on_done: Callable[[], None]) -> None:
        """Give a thread work, waking it unless it has only just finished its previous work."""
        self.charge_running()
        thread.remaining_ps, thread.on_done = work_ps, on_done
        if thread not in self.threads:
            others = len(self.threads)
            if others:
                # The thread keeps its lag. A lead is forgotten once the core has been idle.
                mean = sum(t.vruntime_ps for t in self.threads) // others
                ahead = thread.vruntime_ps > mean and thread.slept_at == (self, self.idle_periods)
                thread.vruntime_ps = (
                    thread.vruntime_ps if ahead else mean - thread.lag_ps * (others + 1) // others
                )
            thread.deadline_ps = thread.vruntime_ps + self.slice_ps
            self.threads.append(thread)
            current = self.running
            if (
                current is None
                or current.remaining_ps
                and not self.is_eligible(current)
                and self.pick_next() is thread
            ):
                self.running = thread
                self.charged_until_ps = max(self.clock.now_ps, self.softirq_until_ps)
        self.set_timer()

    def is_eligible(self, thread: EevdfThread) -> bool:
        """Return whether the thread has had no more than its fair share."""
        return thread.vruntime_ps * len(self.threads) <= sum(t.vruntime_ps for t in self.threads)

    def pick_next(self) -> EevdfThread:
        """Return the eligible thread with the earliest virtual deadline."""
        return min(filter(self.is_eligible, self.threads), key=lambda t: t.deadline_ps)

    def charge_running(self) -> None:
        """Charge the running thread for the time up to now."""
        if self.running is not None and self.clock.now_ps > self.charged_until_ps:
            ran = self.clock.now_ps - self.charged_until_ps
            self.running.vruntime_ps += ran
            self.running.remaining_ps -= ran
            self.busy_ps += ran
            self.charged_until_ps = self.clock.now_ps

    def get_busy_ps(self) -> int:
        """Return the CPU time used so far, excluding softirq work that is still queued."""
        self.charge_running()
        return self.busy_ps - max(0, self.softirq_until_ps - self.clock.now_ps)

    def set_timer(self) -> None:
        """Set the timer for the end of the running thread's work or time slice."""
        if self.running is not None:
            ends_at_ps = self.charged_until_ps + min(
                self.running.remaining_ps,
                max(0, self.running.deadline_ps - self.running.vruntime_ps),
            )
            if ends_at_ps != self.timer_at_ps:
                self.timer_at_ps = ends_at_ps
                self.clock.schedule(ends_at_ps, self.on_timer, ends_at_ps)

    def on_timer(self, ends_at_ps: int) -> None:
        """Handle the end of work or of a time slice, unless the timer has been superseded."""
        if ends_at_ps != self.timer_at_ps:
            return
        self.timer_at_ps = -1
        self.charge_running()
        thread = self.running
        if thread is not None and not thread.remaining_ps and thread.on_done is not None:
            on_done, thread.on_done = thread.on_done, None
            on_done()
        self.clock.schedule(self.clock.now_ps, self.reschedule, last=True)

    def reschedule(self) -> None:
        """Put finished threads to sleep, renew an expired slice and pick the next thread."""
        self.charge_running()
        for thread in [t for t in self.threads if t.on_done is None]:
            lag_ps = (
                sum(t.vruntime_ps for t in self.threads) // len(self.threads) - thread.vruntime_ps
            )
            thread.lag_ps = min(max(0, lag_ps), 2 * self.slice_ps)
            thread.slept_at = (self, self.idle_periods)
            self.threads.remove(thread)
            self.running = None if thread is self.running else self.running
        if self.running is not None and self.running.vruntime_ps >= self.running.deadline_ps:
            self.running.deadline_ps = self.running.vruntime_ps + self.slice_ps
            self.running = None
        self.idle_periods += not self.threads
        if self.running is None and self.threads:
            self.running = self.pick_next()
            self.charged_until_ps = max(self.clock.now_ps, self.softirq_until_ps)
        self.set_timer()
        if not self.threads and self.softirq_until_ps <= self.clock.now_ps:
            self.pull_thread()

    def pull_thread(self) -> None:
        """Take the waiting thread with the earliest deadline from the busiest core, if any."""
        busiest = max(self.siblings, key=lambda core: len(core.threads), default=self)
        if waiting := [t for t in busiest.threads if t is not busiest.running and t.on_done]:
            thread = min(waiting, key=lambda t: t.deadline_ps)
            busiest.threads.remove(thread)
            thread.core = self
            assert thread.on_done is not None
            self.run(thread, thread.remaining_ps, thread.on_done)


class BoundedPool:
    """A bounded pool of workers or connections with a FIFO queue of waiters.

    With `round_robin` (connections), all items are used in turn. Otherwise (workers), the most
    recently released item is reused, and a new one is created only if none is free.
    """

    def __init__(self, make: Callable[[], Any], size: int, *, round_robin: bool) -> None:
        self.make, self.uncreated, self.round_robin = make, size, round_robin
        self.free = deque[Any]()
        self.waiting = deque[Callable[[Any], None]]()

    def get(self, on_acquired: Callable[[Any], None]) -> None:
        if self.uncreated and (self.round_robin or not self.free):
            self.uncreated -= 1
            on_acquired(self.make())
        elif self.free:
            on_acquired(self.free.popleft() if self.round_robin else self.free.pop())
        else:
            self.waiting.append(on_acquired)

    def put(self, item: Any) -> None:
        if self.waiting:
            self.waiting.popleft()(item)
        else:
            self.free.append(item)
