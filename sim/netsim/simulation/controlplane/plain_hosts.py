"""Docker hosts without a swarm or a key-value store. Nothing watches them, and nothing moves."""

from __future__ import annotations

import numpy as np

from netsim.network.model.entities import Model
from netsim.simulation.controlplane.managers.dispatcher import NoAgents, SessionTracker
from netsim.simulation.controlplane.swarm import SwarmCluster
from netsim.simulation.environment import PicosecondEnvironment


class NoSessions(NoAgents):
    """The `SessionTracker` of hosts that send no heartbeats."""

    def on_daemon_start(self, node: int) -> None:
        """Do nothing."""

    def on_daemon_stop(self, node: int) -> None:
        """Do nothing."""

    def on_daemon_resume(self, node: int) -> None:
        """Do nothing."""

    def is_connected(self, node: int) -> bool:
        """Return False, because there is no leader."""
        return False


class PlainHosts(SwarmCluster):
    """The daemons of independent hosts. A fault is over when its hosts are back."""

    def __init__(
        self, model: Model, seed: int, replication: int, env: PicosecondEnvironment
    ) -> None:
        self._was_up = np.ones(len(model.nodes), np.bool_)
        super().__init__(model, seed, replication, env)

    def _create_session_tracker(self) -> SessionTracker:
        return NoSessions()

    def on_connectivity_change(self) -> None:
        """Also record the hosts that have their daemon and their link again."""
        super().on_connectivity_change()
        is_up = self.underlay.live & self.underlay.tx_up & self.underlay.rx_up
        for node in np.flatnonzero(is_up & ~self._was_up).tolist():
            self.failovers.on_host_back(node)
        self._was_up = is_up

    def has_converged(self) -> bool:
        """Return True, because the hosts share no state."""
        return True
