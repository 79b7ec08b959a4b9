"""Writes to the managers' store, which makes one at a time (updateLock in store/memory.go).

Each component of the leader is a loop that waits for its own write. It then puts the changes that
have come up in the meantime into the next one. All other writes, such as an API call or the end of
a restart delay, queue up one by one.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable
from dataclasses import dataclass
from typing import Literal

import simpy

from netsim.simulation.controlplane.managers.store import WriteTimes
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.environment import SimpyProcessGenerator

Component = Literal["allocator", "dispatcher", "orchestrator", "scheduler"]


@dataclass(eq=False, slots=True)
class Write:
    """One transaction, which is one entry of the Raft log.

    Attributes:
        done: Occurs with the commit.
        times: How long it has taken.
        component: The loop that waits for it, if any.
        node: For a write that concerns only one node's record, that node.
        change_count: The number of changes in it.
        queued_ps: When it began to wait for the store, after which it takes no further changes.
        started_ps: When it got the store.
    """

    done: simpy.Event
    times: WriteTimes
    component: Component | None
    node: int | None
    change_count: int = 1
    queued_ps: int | None = None
    started_ps: int | None = None

    def then(self, callback: Callable[[], None]) -> None:
        """Call a function after the commit."""
        self.done.callbacks.append(lambda _: callback())


class StoreWrites(SwarmComponent):
    """The queue of writes. `replicate` commits one Raft entry.

    Attributes:
        queue: The writes that wait for the store, after the one that has it.
    """

    def __init__(
        self, context: SwarmContext, replicate: Callable[[], SimpyProcessGenerator]
    ) -> None:
        super().__init__(context)
        self.queue: deque[Write] = deque()
        self._replicate = replicate
        # The unfinished writes of each component. Only the first is in the queue.
        self._backlogs: dict[Component, deque[Write]] = defaultdict(deque)
        self._newest: dict[tuple[Component, int | None], Write] = {}

    def submit(self, component: Component | None = None, node: int | None = None) -> Write:
        """Return the write that makes a change. See `Write` for the arguments."""
        if component is None:
            write = self._create(None, None)
            self._enqueue(write)
            return write
        newest = self._newest.get((component, node))
        if newest and self._takes_changes(newest):
            newest.change_count += 1
            return newest
        write = self._newest[component, node] = self._create(component, node)
        self._backlogs[component].append(write)
        if len(self._backlogs[component]) == 1:
            self._enqueue(write)
        return write

    def _create(self, component: Component | None, node: int | None) -> Write:
        return Write(self.env.event(), WriteTimes(self.env.now_ps), component, node)

    def _takes_changes(self, write: Write) -> bool:
        has_room = write.change_count < self.constants.changes_per_write
        return has_room and write.started_ps is None and write.queued_ps in (None, self.env.now_ps)

    def _enqueue(self, write: Write) -> None:
        write.queued_ps = self.env.now_ps
        self.queue.append(write)
        if len(self.queue) == 1:
            self.env.process(self._work())

    def _work(self) -> SimpyProcessGenerator:
        while self.queue:
            write = self.queue[0]
            write.started_ps = self.env.now_ps
            yield from self._replicate()
            if write.component is not None:
                backlog = self._backlogs[write.component]
                backlog.popleft()
                if backlog:
                    self._enqueue(backlog[0])
            self.queue.popleft()
            write.times.committed_ps = self.env.now_ps
            write.done.succeed()
