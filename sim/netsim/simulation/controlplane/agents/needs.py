"""Whether a task can reach the services that its start or its health check needs.

An attempt takes the way of a call. The name resolves only while the task's node has a backend of
the service, which is once a task is healthy and gossip has brought the news. The node picks one of
them, the packets must get there and back, and its process must serve. Queues at that process and
random packet loss are left out, because the attempt is not part of the data plane's load.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable, Sequence
from typing import NamedTuple

import simpy

from netsim.core.time_units import NEVER_PS
from netsim.network.traffic import TrafficKind
from netsim.scenario.needs import list_providers
from netsim.simulation.controlplane.agents.container import TaskContainer
from netsim.simulation.controlplane.agents.process import Phase
from netsim.simulation.controlplane.gossip.backend_views import PerNodeLoadBalancerBackends
from netsim.simulation.controlplane.managers.store import StoredTask
from netsim.simulation.controlplane.recovery.member_groups import MemberGroup
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand, Degradation


class Miss(NamedTuple):
    """A service that a task did not reach. If it `is_silent`, only a timeout ends the attempt."""

    need: str
    is_silent: bool = False


class Needs(SwarmComponent):
    """Makes the attempts of tasks to reach their needs.

    Attributes:
        replica_sets: The groups of members of all replica sets.
    """

    def __init__(
        self,
        context: SwarmContext,
        views: PerNodeLoadBalancerBackends,
        get_container: Callable[[StoredTask], TaskContainer | None],
    ) -> None:
        super().__init__(context)
        self.views = views
        self.replica_sets: Sequence[MemberGroup] = ()
        self._get_container = get_container
        self._degradations: dict[str, Degradation] = {}
        self.channel.subscribe(self._note_degradation, CommandKind.TASK_DEGRADED)

    def _note_degradation(self, command: DataPlaneCommand) -> None:
        self._degradations[command.subject] = command.degradation or Degradation()

    def find_miss(self, task: StoredTask, needs: Iterable[str], timeout_ps: int) -> Miss | None:
        """Try each of some needs once, and return the first that does not answer in time."""
        misses = (self._try_need(task, need, timeout_ps) for need in needs)
        return next(filter(None, misses), None)

    def reach_at_start(
        self, task: StoredTask, on_miss: Callable[[str], None]
    ) -> Generator[simpy.Event, object, bool]:
        """Try the needs of a starting process until it has them, or gives up and returns False."""
        image = task.spec.image
        timeout_ps = self.constants.need_timeout_ps
        waits = image.if_unavailable == "wait"
        until_ps = self.env.now_ps + ((image.max_wait or NEVER_PS) if waits else timeout_ps)
        for need in image.needs:
            while miss := self._try_need(task, need, timeout_ps):
                on_miss(need)
                if self.env.now_ps >= until_ps or not (waits or miss.is_silent):
                    return False
                yield self.env.timeout_ps(self.constants.need_retry_ps)
        return True

    def _try_need(self, task: StoredTask, need: str, timeout_ps: int) -> Miss | None:
        node = task.node
        assert node is not None
        if hosts := self.scenario.list_external_hosts(need):
            if not self.underlay.has_bidirectional_link(node):
                return Miss(need, is_silent=True)
            host = self.rng.choice(task.name, "need", hosts)
            return self._ask(task, need, host, timeout_ps)
        backends = [
            each
            for name in list_providers(self.scenario, need)
            for each in self.store.services[name].tasks
            if self.views.is_scheduled_to(node, each)
        ]
        groups = [each for each in self.replica_sets if each.name == need]
        has_primary = all(each.has_primary for each in groups)
        if not (backends and has_primary and self.underlay.is_daemon_up(node)):
            return Miss(need)
        if not groups:  # Only the client of a replica set tries several members.
            backends = [self.rng.choice(task.name, "need", backends)]
        misses = [self._try_backend(task, need, each, timeout_ps) for each in backends]
        return misses[0] if all(misses) else None

    def _try_backend(
        self, task: StoredTask, need: str, backend: StoredTask, timeout_ps: int
    ) -> Miss | None:
        container = self._get_container(backend)
        if container is None or container.process is None or not self._has_path(task, backend):
            return Miss(need, is_silent=True)
        phase = container.process.phase
        if phase != Phase.READY:
            return Miss(need, is_silent=phase == Phase.LISTENING)
        return self._ask(task, need, self.channel.task_names[backend], timeout_ps)

    def _has_path(self, task: StoredTask, backend: StoredTask) -> bool:
        assert task.node is not None
        assert backend.node is not None
        shared = (name for name in task.spec.networks if name in backend.spec.networks)
        is_encrypted = any(self.model.networks[name].spec.encrypted for name in shared)
        traffic = TrafficKind.ESP if is_encrypted else TrafficKind.VXLAN
        ways = ((task.node, backend.node), (backend.node, task.node))
        return all(self.underlay.can_deliver(*way, traffic) for way in ways)

    def _ask(self, task: StoredTask, need: str, server: str, timeout_ps: int) -> Miss | None:
        """Return the miss that a `degrade_task` fault of a running server causes, if any."""
        state = self._degradations.get(server, Degradation())
        if state.refuses:
            return Miss(need)
        if state.delay_ps >= timeout_ps:
            return Miss(need, is_silent=True)
        has_error = state.errors and self.rng.uniform(task.name, "need error") < state.errors
        return Miss(need) if has_error else None
