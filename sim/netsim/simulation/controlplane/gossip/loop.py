"""The SimPy process that runs memberlist while there is something to detect or to spread.

Probes between healthy members change nothing, so the process sleeps while all nodes agree.
"""

from __future__ import annotations

from collections.abc import Callable

import numpy as np

from netsim.core.arrays import Int64Array
from netsim.simulation.controlplane.gossip.memberlist import (
    STEP_HAS_STATE_CHANGES,
    STEP_HAS_SYNC_REQUESTS,
)
from netsim.simulation.controlplane.gossip.networkdb import NetworkDB
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.environment import SimpyProcessGenerator


class MembershipLoop(SwarmComponent):
    """Runs the memberlist gossip protocol step by step, and passes its results to NetworkDB.

    When nodes declare another node dead, the `on_member_dead` callback receives the declaring nodes
    and the dead node. After each step, `on_deaths` receives all declaring nodes at once.
    """

    def __init__(
        self,
        context: SwarmContext,
        networkdb: NetworkDB,
        on_member_dead: Callable[[Int64Array, int], None],
        on_deaths: Callable[[Int64Array], None],
    ) -> None:
        super().__init__(context)
        self.networkdb = networkdb
        self.members = networkdb.members
        self.on_member_dead = on_member_dead
        self.on_deaths = on_deaths
        self.is_running = False
        self._sleep_count = 0
        self._asleep_since_ps = self.env.now_ps

    def resume_gossip(self) -> None:
        """Resume the memberlist simulation, which runs until all nodes agree on who is alive."""
        if self.scenario.has_cluster and not self.is_running:
            self.is_running = True
            self.members.fast_forward_timers(self.env.now_ps - self._asleep_since_ps)
            self.env.process(self._run())

    def _run(self) -> SimpyProcessGenerator:
        while True:
            yield self.members.ticks.wait_for_next_step()
            due_nodes, is_first_step = self.members.ticks.get_current_step()
            if is_first_step and self.underlay.is_ideal and self.members.is_quiescent():
                break
            self._run_step(due_nodes)
            if is_first_step and not self.networkdb.is_running:
                self.networkdb.run_due_bulk_syncs()
        self.is_running = False
        self._asleep_since_ps = self.env.now_ps
        self._sleep_count += 1
        self.members.drop_messages_and_connections()
        yield from self._run_periodic_syncs_while_idle(self._sleep_count)

    def _run_periodic_syncs_while_idle(self, sleep_count: int) -> SimpyProcessGenerator:
        """Run the periodic state exchanges until every node has all NetworkDB entries again.

        Probes and gossip are not simulated meanwhile, because all nodes agree on who is alive.

        `sleep_count` is the number of the current idle period. The process exits if gossip has
        resumed since that period began.
        """
        live = self.underlay.live
        push_pull_ps = self.members.nodes["push_pull"]["next_start_ps"]
        while self.networkdb.attachments.has_any_node_lost_networkdb_state(live):
            due_ps = int(min(push_pull_ps[live].min(), self.networkdb.next_sync_ps[live].min()))
            yield self.env.timeout_ps(max(1, due_ps - self.env.now_ps))
            if self.is_running or self._sleep_count != sleep_count:
                return
            self._run_step(np.flatnonzero(live & (push_pull_ps <= self.env.now_ps)))
            self.networkdb.run_due_bulk_syncs()
            if not self.members.is_quiescent():
                self.resume_gossip()
                return

    def _run_step(self, due_nodes: Int64Array) -> None:
        flags = self.members.run_step(due_nodes)
        self.networkdb.traffic.on_packets_sent()
        if flags & STEP_HAS_STATE_CHANGES:
            self._report_liveness_changes()
        if flags & STEP_HAS_SYNC_REQUESTS:
            for node, peer in self.members.pop_bulk_sync_requests():
                self.networkdb.run_bulk_sync(node, peer)

    def _report_liveness_changes(self) -> None:
        observers = []
        for member, declared_dead_by, revived_by in self.members.pop_member_liveness_changes():
            if len(declared_dead_by):
                observers.append(declared_dead_by)
                self.on_member_dead(declared_dead_by, member)
            for observer in revived_by.tolist():
                self.networkdb.on_member_alive(observer, member)
        if observers:
            self.on_deaths(np.unique(np.concatenate(observers)))
