"""The channel through which the control plane sends commands to the data plane."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence

import numpy as np

from netsim.core.cause import Cause
from netsim.network.build import TaskAddedDuringRun
from netsim.network.traffic import LossClass
from netsim.scenario.call_graph import get_call_graph
from netsim.scenario.schema.root import Scenario
from netsim.simulation.controlplane.managers.store import StoredTask, TaskState
from netsim.simulation.controlplane.network.underlay import Underlay
from netsim.simulation.dataplane.commands import (
    FROZEN_STEAL_PPM,
    CommandKind,
    DataPlaneCommand,
    LinkState,
)
from netsim.simulation.environment import PicosecondEnvironment

CommandSink = Callable[[DataPlaneCommand], None]


class CommandChannel:
    """Delivers the control plane's commands, such as "task exited", to the data plane.

    Each command is passed to all subscribers at the moment when it is issued.

    Attributes:
        runtime_tasks: The tasks that were started during the run.
        task_names: The data plane's name for each task that has been started.
        tasks_by_node: The tasks that have been started on each node.
        on_task_start: Callbacks that receive each task that starts during the run.
    """

    def __init__(self, env: PicosecondEnvironment, underlay: Underlay, scenario: Scenario) -> None:
        self.env = env
        self.underlay = underlay
        self._subscribers: dict[CommandKind, list[CommandSink]] = {}
        self._start_ps = env.now_ps
        self._initial_commands: list[DataPlaneCommand] = []
        self.runtime_tasks: list[TaskAddedDuringRun] = []
        self.task_names: dict[StoredTask, str] = {}
        #: Why a task or container was killed, by its name in the data plane.
        self.exit_causes: dict[str, Cause] = {}
        self.tasks_by_node: dict[int, list[StoredTask]] = {}
        self.on_task_start: list[Callable[[StoredTask, TaskAddedDuringRun], object]] = []
        self._on_listening: dict[StoredTask, list[Callable[[], object]]] = {}
        self._last_vip_holder = ""
        self._external_rtt_ps = scenario.outside.rtt
        self._live_tasks_by_slot: dict[tuple[str, int], set[StoredTask]] = {}
        self._removed_slots: set[tuple[str, int]] = set()
        self._link_states: dict[tuple[int, str], LinkState] = {}
        self._partition: tuple[tuple[str, ...], ...] = ()
        self._drop_rules = tuple(underlay.drop_rules)
        self._background_bps: dict[int, dict[str, int]] = {}  # By transmitter group and source.
        has_discovery = any(x.spec.discovery is not None for x in get_call_graph(scenario).calls)
        # The tasks that the Swarm API lists as running; None if no client queries the API.
        self._listed: set[StoredTask] | None = set() if has_discovery else None

    def subscribe(self, sink: CommandSink, *kinds: CommandKind) -> None:
        """Call `sink` with every command of the given kinds, or of any kind if none is given.

        The sink first receives the commands that set up the initial state, because components issue
        them while the control plane is still being built. No other commands are stored.
        """
        for kind in kinds or CommandKind:
            self._subscribers.setdefault(kind, []).append(sink)
        for command in self._initial_commands.copy():
            if not kinds or command.kind in kinds:
                sink(command)

    def send(self, command: DataPlaneCommand) -> None:
        """Pass a data plane command to its subscribers. Its time must not be in the past."""
        assert command.at_ps >= self.env.now_ps, "a command cannot change the past"
        if self.env.now_ps == self._start_ps:
            self._initial_commands.append(command)
        for sink in self._subscribers.get(command.kind, ()):
            sink(command)

    def adopt_initial_tasks(self, tasks: Sequence[StoredTask], names: Iterable[str]) -> None:
        """Register tasks that are already running when the simulation starts.

        `names` has each task's name in the data plane, in the same order.
        """
        for task, name in zip(tasks, names, strict=True):
            self._register_task(task, name)
            self.record_api_task_listing(task, is_running=True)

    def find_task(self, name: str) -> StoredTask:
        """Return the task that has this name in the data plane."""
        return next(task for task, known in self.task_names.items() if known == name)

    def record_task_start(self, task: StoredTask, addresses: dict[str, str]) -> None:
        """Record for the data plane that a task's container has started.

        The container does not accept connections yet. `addresses` maps each of its networks to
        its IP address.
        """
        assert task.node is not None
        name = f"{task.name}.{task.id}"
        node = self.underlay.names[task.node]
        self._register_task(task, name)
        added = TaskAddedDuringRun(task.service, name, task.slot, node, task.spec, addresses)
        self.runtime_tasks.append(added)
        self.send(DataPlaneCommand(CommandKind.TASK_CREATED, name, self.env.now_ps, task=added))
        for callback in self.on_task_start:
            callback(task, added)

    def call_when_listening(self, task: StoredTask, callback: Callable[[], object]) -> None:
        """Call a function once a starting task accepts connections, if it ever does."""
        self._on_listening.setdefault(task, []).append(callback)

    def record_open_port(self, task: StoredTask) -> None:
        """Record that a task accepts connections although it is still starting."""
        self._record_listening(CommandKind.TASK_PORT_OPENED, task)

    def record_task_ready(self, task: StoredTask) -> None:
        """Record that a task has finished its startup and serves requests."""
        self._record_listening(CommandKind.TASK_LISTENING, task)

    def _record_listening(self, kind: CommandKind, task: StoredTask) -> None:
        self.record_task_event(kind, task)
        for callback in self._on_listening.pop(task, ()):
            callback()

    def _register_task(self, task: StoredTask, name: str) -> None:
        assert task.node is not None
        self.task_names[task] = name
        self.tasks_by_node.setdefault(task.node, []).append(task)
        self._live_tasks_by_slot.setdefault((task.service, task.slot), set()).add(task)
        if task.desired_state <= TaskState.RUNNING:
            self._removed_slots.discard((task.service, task.slot))

    def record_api_task_listing(self, task: StoredTask, *, is_running: bool) -> None:
        """Record whether the Swarm API lists a task as running, for clients that poll the API."""
        listed = self._listed
        if listed is None or task not in self.task_names or (task in listed) == is_running:
            return
        (listed.add if is_running else listed.remove)(task)
        kind = (
            CommandKind.DISCOVERED_BACKEND_ADD
            if is_running
            else CommandKind.DISCOVERED_BACKEND_REMOVE
        )
        name = self.task_names[task]
        self.send(DataPlaneCommand(kind, name, self.env.now_ps, value=int(is_running)))

    def record_task_event(self, kind: CommandKind, task: StoredTask) -> None:
        """Record a data plane command, such as an exit, for a task that has been started."""
        if task in self.task_names:
            self.record_container_event(kind, self.task_names[task])
            if kind in (CommandKind.TASK_EXITED, CommandKind.SANDBOX_REMOVED):
                self._record_exit(task)

    def record_container_event(self, kind: CommandKind, name: str, value: int = 0) -> None:
        """Record a data plane command, such as an exit, for the container called `name`.

        `CommandKind` explains what `value` means.
        """
        self.send(DataPlaneCommand(kind, name, self.env.now_ps, int(value)))

    def record_slot_removal(self, service: str, slot: int) -> None:
        """Record that scaling down has removed replica number `slot` of a service.

        The replica stops sending its own requests once its last process has exited.
        """
        self._removed_slots.add((service, slot))
        self._emit_slot_removal_if_no_live_tasks(service, slot)

    def _record_exit(self, task: StoredTask) -> None:
        self._live_tasks_by_slot[task.service, task.slot].discard(task)
        self._emit_slot_removal_if_no_live_tasks(task.service, task.slot)

    def _emit_slot_removal_if_no_live_tasks(self, service: str, slot: int) -> None:
        key = service, slot
        if key in self._removed_slots and not self._live_tasks_by_slot.get(key):
            self.send(
                DataPlaneCommand(CommandKind.SLOT_REMOVED, service, self.env.now_ps, value=slot)
            )

    def record_node_event(
        self, kind: CommandKind, node: int, value: int = 0, link: LinkState | None = None
    ) -> None:
        """Record a data plane command for a node, such as a power loss or a link change.

        `link` is the new state of a link that has changed. `value` depends on `kind`: for example,
        it is CPU time (ps) for `DOCKERD_WORK`, and parts per million for `CPU_STEAL`.
        """
        name = self.underlay.names[node]
        self.send(DataPlaneCommand(kind, name, self.env.now_ps, value=value, link=link))
        if kind == CommandKind.NODE_DOWN:
            for task in self.tasks_by_node.get(node, ()):
                self._record_exit(task)

    def record_cpu_steal(self, node: int, fraction: float) -> None:
        """Record the fraction of a node's CPU time that its hypervisor takes from now on."""
        self.record_node_event(
            CommandKind.CPU_STEAL, node, min(FROZEN_STEAL_PPM, round(fraction * 1e6))
        )

    def record_background_traffic_rate(self, source: str, group: int, rate_bps: int) -> None:
        """Record the bandwidth that image pulls or gossip now use on a group of parallel links.

        `source` is "pulls" or "gossip". `group` is the index of the links in `ParallelLinkGroups`.
        """
        rates_bps = self._background_bps.setdefault(group, {})
        rates_bps[source] = rate_bps
        for command in self.underlay.transmitters.build_background_traffic_commands(
            group, sum(rates_bps.values()), self.env.now_ps
        ):
            self.send(command)

    def record_floating_vip_move(self, holder: str) -> None:
        """Record that the VRRP address has moved to the node `holder`, or to no node if it is "".

        In reality, the router picks the node when a packet arrives. The data plane picks it when
        the client sends, half a round trip earlier. The nodes therefore see the move half a round
        trip after the clients, so that no packet in flight is lost to the wrong node.
        """
        now_ps = self.env.now_ps
        previous = self._last_vip_holder
        delay_ps = 0 if now_ps == self._start_ps else self._external_rtt_ps // 2
        self.send(DataPlaneCommand(CommandKind.FLOATING_VIP_MOVED, holder, now_ps + delay_ps))
        if holder and holder != previous:
            self._last_vip_holder = holder
            self.send(DataPlaneCommand(CommandKind.EXTERNAL_LB_ADD, holder, now_ps))
            for other in [previous] if previous else self.underlay.names:
                if other != holder:
                    self.send(DataPlaneCommand(CommandKind.EXTERNAL_LB_REMOVE, other, now_ps))

    def record_topology_changes(self) -> None:
        """Tell the data plane about changed link states, partitions and drop rules."""
        underlay = self.underlay
        for node in range(len(underlay.names)):
            for row, direction in enumerate(("sends", "receives")):
                is_up = (underlay.tx_up, underlay.rx_up)[row][node]
                state = LinkState(
                    bool(underlay.fabric.switch_up and is_up),
                    float(underlay.loss_rate[row, node]),
                    int(underlay.link_delay_ps[row, node]),
                    int(underlay.rate_limit_bps[row, node]) or None,
                    direction,
                    int(underlay.link_jitter_ps[row, node]),
                    float(underlay.selective_loss_rate[LossClass.VXLAN, row, node]),
                    float(underlay.selective_loss_rate[LossClass.ESP, row, node]),
                )
                previous = self._link_states.get((node, direction), LinkState(direction=direction))
                if state != previous:
                    self._link_states[node, direction] = state
                    self.record_node_event(CommandKind.LINK_STATE, node, link=state)
        if (rules := tuple(underlay.drop_rules)) != self._drop_rules:
            self._drop_rules = rules
            self.send(
                DataPlaneCommand(CommandKind.DROP_RULES, "", self.env.now_ps, drop_rules=rules)
            )
        sides = underlay.partition_side
        groups = tuple(
            tuple(underlay.names[node] for node in np.flatnonzero(sides == side).tolist())
            for side in sorted(set(sides.tolist()))
        )
        partition = groups if len(groups) > 1 else ()
        if partition != self._partition:
            self._partition = partition
            self.send(
                DataPlaneCommand(CommandKind.PARTITION, "", self.env.now_ps, groups=partition)
            )
