"""Nodes that lose power or their dockerd, or shut down in order, and come back; some are not let back into the swarm."""

from __future__ import annotations

from collections import Counter
from collections.abc import Generator, Iterable
from typing import TYPE_CHECKING

import simpy

from netsim.simulation.dataplane.commands import What

if TYPE_CHECKING:
    from netsim.simulation.controlplane.swarm import Swarm

LOCKED = "it is locked, and needs the key (docker swarm unlock)"
EXPIRED = "its certificate has expired (leave the swarm and join again)"


class Power:
    """The switch of every node. ``kept_out``: nodes whose dockerd runs and is in no swarm, and why."""

    def __init__(self, swarm: Swarm) -> None:
        self.swarm = swarm
        self.kept_out: dict[int, str] = {}
        self._booting: dict[int, int] = {}
        self._certified_until: dict[int, int] = {}  # of nodes that are away (ps)

    def off(self, node: int) -> None:
        """Everything in it is lost, at once and silently."""
        swarm = self.swarm
        self._booting.pop(node, None)
        if not swarm.underlay.on[node]:
            return
        swarm.underlay.turn(node, on=False)
        swarm.journal.node(What.NODE_DOWN, node)
        swarm.agents.lose(node)
        self._away(node)

    def reboot(self, node: int, away_ps: int) -> Generator[simpy.Event, object, None]:
        """dockerd leaves the managers, stops its containers and leaves gossip, in this order (MB daemon/command/daemon.go); then the
        machine is off for so long, and boots."""
        swarm = self.swarm
        if swarm.underlay.serves(node):
            if swarm.vrrp is not None:
                swarm.vrrp.stop(node)
            swarm.dispatcher.lose_agent(node)
            swarm.raft.died(node)
            yield swarm.env.all_of(swarm.agents.shut_down(node))
            if swarm.underlay.lives(node):
                yield swarm.env.timeout(swarm.members.leave(node))
        self.off(node)
        yield swarm.env.timeout(away_ps)
        yield from self.on(node)

    def on(self, node: int) -> Generator[simpy.Event, object, None]:
        """Power again: the machine boots, dockerd starts with nothing running."""
        if self.swarm.underlay.on[node] or node in self._booting:
            return
        self._booting[node] = began = self.swarm.env.now
        yield self.swarm.env.timeout(self.swarm.table.boot_ps)
        if self._booting.get(node) != began:
            return
        del self._booting[node]
        self.swarm.underlay.turn(node, on=True)
        self.swarm.journal.node(What.NODE_UP, node)
        self.swarm.underlay.turn(node, daemon=True)
        self.swarm.alone.daemon_back(node, keeps=True)  # nothing runs
        self._back(node)

    def daemon_off(self, node: int) -> None:
        """dockerd is killed: containers live on, gossip, heartbeats and Raft end."""
        swarm = self.swarm
        if not swarm.underlay.serves(node):
            return
        swarm.underlay.turn(node, daemon=False)
        swarm.agents.daemon_gone(node)
        self._away(node)

    def daemon_on(self, node: int) -> None:
        """dockerd starts; what ran on ends, or lives on with live-restore."""
        if self.swarm.underlay.daemon[node]:
            return
        self.swarm.underlay.turn(node, daemon=True)
        self.swarm.agents.daemon_back(node)
        self._back(node)

    def halt(self, node: int) -> None:
        """A virtual machine gets no processor time: its daemon says and hears nothing, and knows of nothing."""
        self.swarm.underlay.turn(node, still=True)
        self.swarm.shaken()

    def resume(self, node: int) -> None:
        """All goes on where it was."""
        self.swarm.underlay.turn(node, still=False)
        if self.swarm.underlay.lives(node):
            self.swarm.dispatcher.resume_agent(node)
        self.swarm.shaken()

    def _away(self, node: int) -> None:
        self._certified_until.setdefault(node, self._certified(node))
        self.swarm.dispatcher.lose_agent(node)
        self.swarm.raft.died(node)
        self.swarm.shaken()

    def _certified(self, node: int) -> int:
        """When the certificate ends that a node has now: it was renewed at some time since the last renewal was due (SK ca/renewer.go:
        a random share of the validity after its begin, which is backdated)."""
        table, name = self.swarm.table, self.swarm.underlay.names[node]
        valid_ps = self.swarm.scenario.swarm.cert_expiry
        share = self.swarm.chance.uniform(
            name, "certificate", table.cert_renewal_least, table.cert_renewal_most
        )
        renewed_after_ps = max(
            0.0, share * (valid_ps + table.cert_backdate_ps) - table.cert_backdate_ps
        )
        age_ps = self.swarm.chance.uniform(name, "certificate", 0, renewed_after_ps)
        return self.swarm.env.now + valid_ps - round(age_ps)

    def _back(self, node: int, key: bool = False) -> None:
        """dockerd joins the swarm again, if it can; ``key``: somebody has typed it."""
        swarm = self.swarm
        why = self._refusal(node, key)
        swarm.underlay.turn(node, joined=why is None)
        if why is not None:
            self.kept_out[node] = why
            swarm.log("kept out", swarm.underlay.names[node], why)
            swarm.shaken()
            return
        self.kept_out.pop(node, None)
        self._certified_until.pop(node, None)
        swarm.attachments.restarted(node)
        swarm.journal.restarted(node)
        swarm.bindings.restarted(node)
        swarm.raft.came_back(node)
        swarm.members.restart(node)
        swarm.traffic.restarts(node)
        swarm.dispatcher.restart_agent(node)
        swarm.shaken()

    def _refusal(self, node: int, key: bool) -> str | None:
        swarm = self.swarm
        if swarm.scenario.cluster_store is not None:
            return None
        if swarm.scenario.swarm.autolock and node in swarm.raft.peers and not key:
            return LOCKED
        return EXPIRED if swarm.env.now > self._certified_until.get(node, swarm.env.now) else None

    def unlock(self, node: int) -> None:
        """Somebody types the key; nothing happens where none is asked for."""
        swarm, name = self.swarm, self.swarm.underlay.names[node]
        if self.kept_out.get(node) != LOCKED or not swarm.underlay.serves(node):
            swarm.log("no target", f"unlock {name}", "it is not locked")
            return
        swarm.log("unlocked", name)
        self._back(node, key=True)

    def told(self, nodes: Iterable[int]) -> str:
        """In brackets, how many of these nodes are back and in no swarm; empty for none."""
        reasons = Counter(self.kept_out[node] for node in nodes if node in self.kept_out)
        words = {
            LOCKED: "locked until somebody types the key",
            EXPIRED: "kept out by expired certificates",
        }
        told = [
            f"{count} {'is' if count == 1 else 'are'} {words[why]}"
            for why, count in reasons.items()
        ]
        return f" ({', '.join(told)})" if told else ""
