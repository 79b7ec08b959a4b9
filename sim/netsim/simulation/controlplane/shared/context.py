"""The passive state that all components of the control plane share."""

from __future__ import annotations

from collections.abc import Callable

from netsim.core.messages import Message
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.network.model.swarm_constants import SwarmConstants, get_dockerd_behavior
from netsim.results.records.recovery_steps import Repair
from netsim.simulation.controlplane.managers.store import SwarmStore
from netsim.simulation.controlplane.network.transport import Transport
from netsim.simulation.controlplane.network.underlay import Underlay
from netsim.simulation.controlplane.random_streams import SwarmRandomStreams
from netsim.simulation.controlplane.shared.channel import CommandChannel
from netsim.simulation.environment import PicosecondEnvironment, SimpyProcessGenerator


class SwarmContext:
    """The state that all control plane components share: clock, network, Swarm store and logs.

    Nothing in the context runs a process or refers to a component. A component that needs another
    component receives it, or a callback, as a constructor argument.

    Attributes:
        engines: The behavior of each node's Docker Engine release.
        timeline: The events to report, with the keys `t_s`, `what`, `who` and `detail`.
        repairs: The finished repairs that are not the replacement of a task.
        faults: The scenario's faults, and those that were added during the run.
        timeline_listeners: Functions that receive the `what` and `who` of each new event.
        raft_group: The name of the Raft group in results: "managers", or the kind of the external
            key-value store.
        kv_nodes: The nodes of the external key-value store, which run no containers.
    """

    def __init__(
        self,
        model: Model,
        constants: SwarmConstants,
        seed: int,
        replication: int,
        env: PicosecondEnvironment,
    ) -> None:
        scenario = model.scenario
        nodes = model.nodes.values()
        self.model = model
        self.constants = constants
        self.env = env
        self.rng = SwarmRandomStreams(seed, replication)
        self.underlay = Underlay(model)
        self.transport = Transport(self.env, self.underlay, self.rng, constants)
        self.engines = [get_dockerd_behavior(scenario.release(node.group)) for node in nodes]
        self.store = SwarmStore(model)
        self.channel = CommandChannel(self.env, self.underlay, scenario)
        self.timeline: list[dict[str, object]] = []
        self.repairs: list[Repair] = []
        self.faults = list(scenario.faults)
        self.timeline_listeners: list[Callable[[str, str], None]] = []
        self._store_changed = env.event()
        kv_store = scenario.cluster_store
        self.raft_group = "managers" if kv_store is None else kv_store.kind
        kv_names = () if kv_store is None else scenario.list_cluster_store_nodes()
        self.kv_nodes = frozenset(model.nodes[name].index for name in kv_names)

    def notify_store_change(self) -> None:
        """Signal that a task, node or service spec has changed in the managers' store.

        This wakes the SimPy processes that wait for such a change, such as rolling updates.
        """
        if self._store_changed.callbacks:
            self._store_changed.succeed()
            self._store_changed = self.env.event()

    def wait_for_poll_after_store_change(self, interval_ps: int) -> SimpyProcessGenerator:
        """Wait until the managers' store changes, and then until the next poll would see it.

        This acts like polling every `interval_ps`, but skips the polls that would find nothing new,
        because each of them would pause the data plane.
        """
        start_ps = self.env.now_ps
        yield self._store_changed
        yield self.env.timeout_ps(interval_ps - (self.env.now_ps - start_ps) % interval_ps)

    def log(self, event: str, subject: str, detail: Message | None = None) -> None:
        """Add an event to the run's timeline at the current simulated time.

        `event` is a stable identifier, such as "node down". `subject` names the node, task or
        service that the event concerns.
        """
        self.timeline.append(
            {"t_s": self.env.now_ps / PS_PER_S, "what": event, "who": subject, "detail": detail}
        )
        for listener in self.timeline_listeners:
            listener(event, subject)


class SwarmComponent:
    """Base class of control plane components, with shortcuts to the shared `SwarmContext`."""

    def __init__(self, context: SwarmContext) -> None:
        self.context = context
        self.model = context.model
        self.scenario = context.model.scenario
        self.constants = context.constants
        self.env = context.env
        self.rng = context.rng
        self.underlay = context.underlay
        self.store = context.store
        self.channel = context.channel
        self.log = context.log
