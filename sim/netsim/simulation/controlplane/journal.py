"""What the control plane's events mean for a data plane: changes of its border, each node's rows at its own time."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING

import numpy as np

from netsim.core.arrays import Ints
from netsim.network.build import RuntimeTask
from netsim.scenario.call_graph import has_task_discovery
from netsim.simulation.controlplane.backend_views import forget, learn, task_rows
from netsim.simulation.controlplane.gossip.traffic import taken
from netsim.simulation.controlplane.gossip.views import attached
from netsim.simulation.controlplane.managers.store import State, TaskRow
from netsim.simulation.controlplane.reachability import Bools
from netsim.simulation.dataplane.commands import NEVER_PS, Change, LinkState, Times, What

if TYPE_CHECKING:
    from netsim.simulation.controlplane.swarm import Swarm

MAX_STOLEN = 999_999  # millionths: something is left
DIRECTIONS = ("sends", "receives")
PROCESS_ENDS = (What.TASK_GONE, What.SANDBOX_GONE)


class Journal:
    """Changes in the order in which they happened. ``later``: tasks that the scenario did not place.

    A row's change is noted when its owner makes it; its times fill up as the other nodes hear of it.
    """

    def __init__(self, swarm: Swarm) -> None:
        self.swarm = swarm
        self.changes: list[Change] = []
        self.later: list[RuntimeTask] = []
        self._names: dict[TaskRow, str] = {}
        self._rows: dict[int, TaskRow] = {}
        self.rows = task_rows(2 * len(swarm.model.tasks), len(swarm.underlay.names))
        self.backends: dict[str, Ints] = {}  # of each service, how many tasks each node has,
        self._backends_at: dict[str, int] = {}  # and where these numbers begin
        self._on: dict[int, list[TaskRow]] = {}  # by node
        self._stopping: set[TaskRow] = set()
        self._live: dict[
            tuple[str, int], set[TaskRow]
        ] = {}  # by service and slot, those whose process has not ended
        self._away: set[tuple[str, int]] = set()  # slots that scaling has taken away
        self._spreading: dict[int, tuple[What, Times]] = {}
        self._quiet_ps: dict[int, int] = {}
        self._told: dict[tuple[What, TaskRow], Times] = {}
        self._links: dict[tuple[int, str], LinkState] = {}
        #: Of calls that ask managers for tasks: those that these show as running; None if nobody asks.
        self._shown: set[TaskRow] | None = set() if has_task_discovery(swarm.scenario) else None
        self._groups: tuple[tuple[str, ...], ...] = ()
        self._taken: dict[int, dict[str, int]] = {}  # of transmitters, who takes how much (bit/s)
        self.addresses: list[
            tuple[int, str]
        ] = []  # since when which node has the entry's address; "": none

    # Tasks and nodes.

    def adopt(self, tasks: Sequence[TaskRow], names: Iterable[str]) -> None:
        """Tasks of a service run when the clock starts, and everybody has their rows."""
        self._enter(tasks, names)
        if self._shown is not None:
            for task in tasks:
                self.shown(task, True)
        self.backends[tasks[0].service] += sum(task.bound for task in tasks)

    def shown(self, task: TaskRow, running: bool) -> None:
        """The managers show a task as running and wanted from now on, or do so no more."""
        if self._shown is None or task not in self._names or (task in self._shown) == running:
            return
        (self._shown.add if running else self._shown.remove)(task)
        what = What.SHOWN_ADD if running else What.SHOWN_REMOVE
        self.changes.append(Change(what, self._names[task], self.swarm.env.now, value=int(running)))

    def name(self, task: TaskRow) -> str:
        """What a data plane calls a task that has been started."""
        return self._names[task]

    def listens(self, task: TaskRow, at_ps: int) -> None:
        """A new container's process accepts connections from then on."""
        assert task.node is not None
        name = f"{self.swarm.label(task)}.{task.number}"
        self._enter([task], [name])
        node, addresses = self.swarm.underlay.names[task.node], self.swarm.allocator.addresses(task)
        self.later.append(RuntimeTask(task.service, name, task.slot, node, task.spec, addresses))
        self.changes.append(Change(What.TASK_LISTENS, name, at_ps))

    def _enter(self, tasks: Sequence[TaskRow], names: Iterable[str]) -> None:
        """Tasks of a service, which have nodes, and what a data plane calls them."""
        numbers, service = [task.number for task in tasks], tasks[0].service
        self._names.update(zip(tasks, names, strict=True))
        self._rows.update(zip(numbers, tasks, strict=True))
        if max(numbers) >= len(self.rows.odd):
            self.rows = task_rows(2 * max(numbers), len(self.swarm.underlay.names), self.rows)
        if service not in self.backends:
            counts = self.backends[service] = np.zeros(len(self.swarm.underlay.names), np.int64)
            self._backends_at[service] = counts.ctypes.data
        self.rows.node[numbers] = [task.node for task in tasks if task.node is not None]
        self.rows.backends[numbers] = self._backends_at[service]
        self.rows.lacks[[task.number for task in tasks if not task.bound]] = True
        for task in tasks:
            assert task.node is not None
            self._on.setdefault(task.node, []).append(task)
            self._live.setdefault((service, task.slot), set()).add(task)
            if task.desired <= State.RUNNING:
                self._away.discard((service, task.slot))

    def task(self, what: What, task: TaskRow) -> None:
        """Something happens to a task that has been started; of others a data plane knows nothing."""
        if task in self._names:
            self.changes.append(Change(what, self._names[task], self.swarm.env.now))
            if what in PROCESS_ENDS:
                self._ended([task])

    def slot_gone(self, service: str, slot: int) -> None:
        """Scaling has taken a slot away: its share of the service's loads ends with its last process."""
        self._away.add((service, slot))
        self._unshare(service, slot)

    def _ended(self, tasks: Iterable[TaskRow]) -> None:
        """Processes have ended."""
        for task in tasks:
            self._live[task.service, task.slot].discard(task)
            self._unshare(task.service, task.slot)

    def _unshare(self, service: str, slot: int) -> None:
        if (service, slot) in self._away and not self._live.get((service, slot)):
            self.changes.append(Change(What.SLOT_GONE, service, self.swarm.env.now, value=slot))

    def alone(self, what: What, container: str, late_ps: int = 0) -> None:
        """Something happens to a container outside any service, now or so much later."""
        self.changes.append(Change(what, container, self.swarm.env.now + late_ps))

    def node(self, what: What, node: int) -> None:
        """Something happens to a node."""
        self.changes.append(Change(what, self.swarm.underlay.names[node], self.swarm.env.now))
        if what == What.NODE_DOWN:
            self._ended(self._on.get(node, ()))

    def address(self, holder: int | None) -> None:
        """The outside reaches the entry's virtual address at a node from now on, or nowhere."""
        name = "" if holder is None else self.swarm.underlay.names[holder]
        self.addresses.append((self.swarm.env.now, name))

    def cable(self, node: int, cable: int, there: bool) -> None:
        """A cable of a bond is pulled or plugged in."""
        name, now = self.swarm.underlay.names[node], self.swarm.env.now
        self.changes.append(Change(What.CABLE, name, now, value=cable, link=LinkState(there)))

    def lanes(self, node: int, used: list[int]) -> None:
        """A bond uses these cables from now on (from 1)."""
        value = sum(1 << (cable - 1) for cable in used)
        self.changes.append(
            Change(What.LANES, self.swarm.underlay.names[node], self.swarm.env.now, value=value)
        )

    def background(self, who: str, row: int, rate_bps: int) -> None:
        """Image pulls or gossip take so much of a row of transmitters (`netsim.simulation.controlplane.link_feedback`) from now on."""
        shares = self._taken.setdefault(row, {})
        shares[who] = rate_bps
        underlay = self.swarm.underlay
        self.changes += taken(
            underlay.lines, underlay.names, row, sum(shares.values()), self.swarm.env.now
        )

    def steals(self, node: int, share: float) -> None:
        """A hypervisor takes a share of the node's processor time from now on."""
        value = min(MAX_STOLEN, round(share * 1e6))
        self.changes.append(
            Change(What.STEAL, self.swarm.underlay.names[node], self.swarm.env.now, value=value)
        )

    def daemon_works(self, node: int, amount_ps: int) -> None:
        """dockerd begins a work of so much processor time."""
        name = self.swarm.underlay.names[node]
        self.changes.append(Change(What.DAEMON_WORK, name, self.swarm.env.now, value=amount_ps))

    # Rows.

    def row(self, what: What, task: TaskRow) -> None:
        """The owner writes the row of a task; `heard` says who follows, and when."""
        assert task.node is not None
        times = self._never()
        self._spreading[task.number] = what, times
        if what == What.BACKEND_WEIGHT:
            self._stopping.add(task)
        if task in self._names:
            value = int(what == What.BACKEND_ADD)
            self.changes.append(Change(what, self._names[task], value=value, times_ps=times))
            self.rows.added[task.number], self.rows.times[task.number] = value, times.ctypes.data
        self.heard(task.number, [task.node])

    def endpoint(self, container: str, network: str, node: int, number: int, present: bool) -> None:
        """A container joins or leaves a network; ``number``: that of the row with its name, which its node has at once."""
        now, times = self.swarm.env.now, self._never()
        self.changes.append(
            Change(What.ATTACH if present else What.DETACH, container, now, network=network)
        )
        what = What.NAME_ADD if present else What.NAME_REMOVE
        self._spreading[number] = what, times
        self.changes.append(Change(what, container, times_ps=times, network=network))
        self.heard(number, [node])

    def forward(self, container: str, network: str, node: int, number: int, quiet_ps: int) -> None:
        """A container has a new address on an overlay without swarm mode, which the other nodes do not know yet; who hears
        of it by an event knows it ``quiet_ps`` later. Its own node knows it."""
        gone = np.full(len(self.swarm.underlay.names), self.swarm.env.now, np.int64)
        gone[node] = NEVER_PS
        self.changes.append(Change(What.FORWARD_REMOVE, container, times_ps=gone, network=network))
        times = self._never()
        self._spreading[number], self._quiet_ps[number] = (What.FORWARD_ADD, times), quiet_ps
        self.changes.append(Change(What.FORWARD_ADD, container, times_ps=times, network=network))

    def spread(self, numbers: Ints, nodes: Ints) -> None:
        """Nodes learn the latest rows of tasks from others: pairs, those of one task together."""
        gossip, k = self.swarm.members.gossip, 0
        while (k := learn(self.rows, gossip, numbers, nodes, k, self.swarm.env.now)) < len(nodes):
            end = k + int((numbers[k:] == numbers[k]).sum())
            if not self.knows(int(numbers[k]), nodes[k:end].tolist()):
                self.heard(int(numbers[k]), nodes[k:end])
            k = end

    def heard(self, number: int, nodes: Sequence[int] | Ints, asked: bool = False) -> None:
        """Nodes learn the latest row of a task. Of a node that they hold for dead, or do not know on the networks, they take none.
        ``asked``: by an answer, which no quiet time holds back."""
        what, times = self._spreading[number]
        task, gossip = self._rows.get(number), self.swarm.members.gossip
        to = np.asarray(nodes, np.int64)
        if task is not None and what == What.BACKEND_ADD:
            assert task.node is not None
            takes = np.array([attached(gossip, node, task.node) for node in to.tolist()], np.bool_)
            if np.count_nonzero(takes) < len(to):
                self.swarm.attachments.refused(to[~takes], task.node)
                to = to[takes]
            to = self.swarm.bindings.ready(task, to)
            if len(to) < len(nodes):
                self.rows.odd[number] = True
        late_ps = 0 if asked else self._quiet_ps.get(number, 0)
        times[to] = np.minimum(times[to], self.swarm.env.now + late_ps)
        if task is not None and what != What.BACKEND_WEIGHT:
            self._know(task, to, what == What.BACKEND_ADD)
            if what == What.BACKEND_REMOVE:
                for node in to.tolist():
                    self.swarm.clock.dropped(node, task)

    def knows(self, number: int, nodes: Iterable[int]) -> bool:
        """Whether all of these nodes have heard the latest row of a task: once more changes nothing."""
        what, times = self._spreading[number]
        task, now = self._rows.get(number), self.swarm.env.now
        if task is None or what == What.BACKEND_WEIGHT:
            return all(times[node] <= now for node in nodes)
        lacks, there = self.rows.lacks[number], what == What.BACKEND_ADD
        return all(times[node] <= now and lacks[node] != there for node in nodes)

    def odd(self, numbers: Ints) -> Bools:
        """Of which rows some node may not have the latest though it has heard of it; only those of tasks can be."""
        odd: Bools = self.rows.odd[numbers.clip(0)]  # no task has the number 0
        return odd

    def has(self, task: TaskRow, node: int) -> bool:
        """Whether a node's view has the task's row."""
        return task in self._names and not self.rows.lacks[task.number, node]

    def buried(self, observers: Ints, node: int) -> None:
        """The observers drop all rows of a node that they hold for dead."""
        tasks, k = self._on.get(node, []), 0
        numbers = np.array([task.number for task in tasks], np.int64)
        while (k := forget(self.rows, numbers, observers, k, self.swarm.env.now)) < len(tasks):
            dropping = observers[~self.rows.lacks[numbers[k], observers]]
            self._tell(What.BACKEND_REMOVE, tasks[k], dropping)
            k += 1

    def unburied(self, observer: int, node: int) -> None:
        """The observer has the rows of a node again that it held for dead."""
        for task in self._on.get(node, ()):
            if self.rows.lacks[task.number, observer] and self._stands(task):
                self._tell(What.BACKEND_ADD, task, observer)

    def restarted(self, node: int) -> None:
        """The daemon of a node starts anew: it gets the rows of all others, and they drop those of what it ran before
        (MB networkdb/event_delegate.go purgeReincarnation), unless they are told of its end by gossip anyway."""
        for task in self._names:
            lacks = self.rows.lacks[task.number]
            if task.node == node and not task.bound:
                if self._spreading.get(task.number, (None,))[0] == What.BACKEND_REMOVE:
                    continue
                for observer in np.flatnonzero(~lacks).tolist():
                    self._tell(What.BACKEND_REMOVE, task, observer)
            elif self._stands(task) == lacks[node]:
                self._tell(What.BACKEND_ADD if lacks[node] else What.BACKEND_REMOVE, task, node)

    def hides(self, task: TaskRow, node: int) -> None:
        """A node has the row of a task, and cannot send there yet."""
        self._tell(What.BACKEND_REMOVE, task, node)

    def shows(self, task: TaskRow, node: int) -> None:
        """Now it can, if the task still takes connections."""
        if not self.rows.lacks[task.number, node] or not self._stands(task):
            return
        what, times = self._spreading.get(task.number, (None, None))
        if what == What.BACKEND_ADD and times is not None and times[node] == NEVER_PS:
            times[node] = self.swarm.env.now
            self._know(task, node, True)
        else:
            self._tell(What.BACKEND_ADD, task, node)

    def serves(self, node: int) -> bool:
        """Whether a node has tasks that others should know."""
        return any(self._stands(task) for task in self._on.get(node, ()))

    def _stands(self, task: TaskRow) -> bool:
        """Whether a task's row says that new connections may go there."""
        if task.node is None or not task.bound or task in self._stopping:
            return False
        return self.swarm.underlay.lives(task.node)

    def _tell(self, what: What, task: TaskRow, observers: int | Ints) -> None:
        """Rows of nodes change now; changes of one kind share their times as long as each node is in them once."""
        times = self._told.get((what, task))
        if times is None or (times[observers] != NEVER_PS).any():
            times = self._told[what, task] = self._never()
            value = int(what == What.BACKEND_ADD)
            self.changes.append(Change(what, self._names[task], value=value, times_ps=times))
            if not value:
                self.rows.lost[task.number] = times.ctypes.data
        times[observers] = self.swarm.env.now
        self.rows.odd[task.number] = True
        self._know(task, observers, what == What.BACKEND_ADD)

    def _know(self, task: TaskRow, nodes: int | Ints, there: bool) -> None:
        """Nodes have the row of a task from now on, or do not."""
        lacks, some = self.rows.lacks[task.number], np.asarray(nodes, np.int64)
        new = some[lacks[some] == there]
        lacks[new] = not there
        self.backends[task.service][new] += 1 if there else -1

    def _never(self) -> Times:
        return np.full(len(self.swarm.underlay.names), NEVER_PS, np.int64)

    # Links.

    def wires(self) -> None:
        """Cables, links, the switch or a partition have changed: what is new is noted."""
        underlay, now = self.swarm.underlay, self.swarm.env.now
        for node, name in enumerate(underlay.names):
            for row, direction in enumerate(DIRECTIONS):
                plugged = (underlay.sends, underlay.receives)[row][node]
                state = LinkState(
                    bool(underlay.switch and plugged),
                    float(underlay.loss[row, node]),
                    int(underlay.delay_ps[row, node]),
                    int(underlay.rate_bps[row, node]) or None,
                    direction,
                )
                if state != self._links.get((node, direction), LinkState(direction=direction)):
                    self._links[node, direction] = state
                    self.changes.append(Change(What.LINK, name, now, link=state))
        sides = sorted(set(underlay.group.tolist()))
        groups = tuple(
            tuple(underlay.names[k] for k in np.flatnonzero(underlay.group == side).tolist())
            for side in sides
        )
        groups = groups if len(groups) > 1 else ()
        if groups != self._groups:
            self._groups = groups
            self.changes.append(Change(What.PART, "", now, groups=groups))
