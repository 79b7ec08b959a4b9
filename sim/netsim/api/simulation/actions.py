"""The faults and operations of the scenario language, as methods of a running simulation."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterable, Mapping
from numbers import Real
from typing import Any

from netsim.scenario.loader import EventListKey


class FaultAndOperationMethods(ABC):
    """Methods that inject a fault or start a swarm operation in a running simulation.

    There is one method for each kind of entry under `faults` and `operations` in a scenario file. A
    call has the same effect as that entry with `at` set to the current time, or to 0 during the
    warm-up. It has no effect after the scenario's `duration`.

    A target can take any form that a scenario file allows, such as "worker-3", "leader",
    "random(worker)" or "rack=a". A fault without `duration_s` lasts until the end of the run.
    Invalid arguments raise `ScenarioError`.
    """

    @abstractmethod
    def _start_event(self, key: EventListKey, entry: Mapping[str, object]) -> None:
        """Validate and start a fault or operation, written as in a scenario but without `at`."""

    def _inject(self, verb: str, target: object, duration_s: float | None, **options: Any) -> None:
        entry = {verb: target}
        for name, value in {"for_s": duration_s, **options}.items():
            key, _, unit = name.rpartition("_")
            if value is None or value is False:
                continue
            if unit == "s":
                entry[key] = f"{value:.12f}s" if isinstance(value, Real) else value
            elif unit == "bps":
                entry[key] = f"{value:.0f}bit" if isinstance(value, Real) else value
            else:
                entry[name] = value
        self._start_event("faults", entry)

    def crash(self, node: str, *, duration_s: float | None = None) -> None:
        """Cut a node's power. It boots again after `duration_s`."""
        self._inject("crash", node, duration_s)

    def reboot(self, node: str, *, duration_s: float | None = None) -> None:
        """Shut a node down gracefully, and boot it at once or after `duration_s`."""
        self._inject("reboot", node, duration_s)

    def kill_daemon(self, node: str, *, duration_s: float | None = None) -> None:
        """Kill dockerd on a node. It starts again after `duration_s`."""
        self._inject("kill_daemon", node, duration_s)

    def restart_daemon(self, node: str, *, duration_s: float | None = None) -> None:
        """Stop dockerd on a node gracefully, and start it at once or after `duration_s`."""
        self._inject("restart_daemon", node, duration_s)

    def pause_daemon(self, node: str, *, duration_s: float | None = None) -> None:
        """Make dockerd on a node hang for `duration_s`, while its containers keep running."""
        self._inject("pause_daemon", node, duration_s)

    def link_down(
        self,
        node: str,
        *,
        duration_s: float | None = None,
        one_way: bool | str = False,
        cable: int | None = None,
    ) -> None:
        """Take down a node's network link.

        Args:
            node: The node.
            duration_s: How long the link stays down.
            one_way: True to affect only outgoing packets, or "in" for only incoming ones.
            cable: Take down only this link of a bonded NIC, counting from 1.
        """
        self._inject("link_down", node, duration_s, one_way=one_way, cable=cable)

    def flap(
        self,
        node: str,
        *,
        duration_s: float | None = None,
        period_s: float | None = None,
        times: int | None = None,
        one_way: bool | str = False,
    ) -> None:
        """Take a node's network link down and up repeatedly.

        Args:
            node: The node.
            duration_s: How long the link flaps.
            period_s: The length of one down-and-up cycle. The default is 2 s.
            times: The number of cycles. The default is as many as fit in `duration_s`, or 5.
            one_way: True to affect only outgoing packets, or "in" for only incoming ones.
        """
        self._inject("flap", node, duration_s, period_s=period_s, times=times, one_way=one_way)

    def link(
        self,
        node: str,
        *,
        duration_s: float | None = None,
        loss: float | None = None,
        delay_s: float | None = None,
        jitter_s: float | None = None,
        rate_bps: float | None = None,
        traffic: str | None = None,
        one_way: bool | str = False,
    ) -> None:
        """Degrade a node's network link, as `tc netem` does.

        Args:
            node: The node.
            duration_s: How long the link stays degraded.
            loss: The fraction of packets that are lost, from 0 to 1.
            delay_s: The added latency in each direction.
            jitter_s: By how much the delay of each packet can be shorter or longer.
            rate_bps: The remaining bandwidth in bit/s.
            traffic: The only kind of traffic that is lost, as in `block`.
            one_way: True to affect only outgoing packets, or "in" for only incoming ones.
        """
        self._inject(
            "link",
            node,
            duration_s,
            loss=loss,
            delay_s=delay_s,
            jitter_s=jitter_s,
            rate_bps=rate_bps,
            traffic=traffic,
            one_way=one_way,
        )

    def block(
        self,
        node: str,
        traffic: str,
        *,
        duration_s: float | None = None,
        one_way: bool | str = False,
    ) -> None:
        """Let a node's firewall drop one kind of traffic.

        Args:
            node: The node.
            traffic: "vxlan", "esp", "gossip", "gossip_udp", "control" or "icmp".
            duration_s: How long the rule stays.
            one_way: True to affect only outgoing packets, or "in" for only incoming ones.
        """
        self._inject("block", node, duration_s, traffic=traffic, one_way=one_way)

    def restart_vpn(self, node: str, *, duration_s: float | None = None) -> None:
        """Restart a node's VPN, which takes `duration_s`, or 0.5 s by default."""
        self._inject("restart_vpn", node, duration_s)

    def partition(self, *groups: Iterable[str], duration_s: float | None = None) -> None:
        """Split the network into groups of nodes that cannot reach each other."""
        self._inject(
            "partition",
            [[group] if isinstance(group, str) else list(group) for group in groups],
            duration_s,
        )

    def cut(self, node: str, other: str, *, duration_s: float | None = None) -> None:
        """Drop all packets between two nodes, which both still reach all other nodes."""
        self._inject("cut", [node, other], duration_s)

    def switch_down(
        self, rack: str | None = None, *, duration_s: float | None = None, silent: bool = False
    ) -> None:
        """Take down a rack's leaf, a spine such as "spine-1", or by default all switches.

        A `silent` spine stays in the routes.
        """
        self._inject("switch_down", rack or True, duration_s, silent=silent)

    def kill_task(self, task: str) -> None:
        """Kill a task such as "web.3", a random task of a service, or a standalone container."""
        self._inject("kill_task", task, None)

    def unhealthy(
        self, task: str, *, duration_s: float | None = None, delay_s: float | None = None
    ) -> None:
        """Make a task's health checks fail. Each check takes `delay_s` to fail."""
        self._inject("unhealthy", task, duration_s, delay_s=delay_s)

    def degrade_task(
        self,
        task: str,
        *,
        errors: float | None = None,
        delay_s: float | None = None,
        refuse: bool = False,
        duration_s: float | None = None,
    ) -> None:
        """Make a task serve badly while it keeps running. At least one effect is required.

        Args:
            task: A task such as "web.3", a service for a random task, or a standalone container.
            errors: The fraction of requests that get an error response, from 0 to 1.
            delay_s: The time for which each request additionally occupies its worker.
            refuse: Whether the task closes its port and resets its connections.
            duration_s: How long the fault lasts.
        """
        self._inject(
            "degrade_task", task, duration_s, errors=errors, delay_s=delay_s, refuse=refuse
        )

    def random(
        self,
        target: str,
        *,
        mtbf_s: float,
        mttr_s: float | None = None,
        duration_s: float | None = None,
    ) -> None:
        """Crash the nodes of a group, or kill the tasks of a service, at random times.

        Args:
            target: The node group or service.
            mtbf_s: The mean time between failures of each node or task.
            mttr_s: The mean time to repair a node.
            duration_s: How long failures keep occurring.
        """
        self._inject("random", target, duration_s, mtbf_s=mtbf_s, mttr_s=mttr_s)

    def steal(
        self, node: str, *, share: float | None = None, duration_s: float | None = None
    ) -> None:
        """Let a node's hypervisor take the fraction `share` of its CPU time, by default 0.5."""
        self._inject("steal", node, duration_s, share=share)

    def freeze(self, node: str, *, duration_s: float | None = None) -> None:
        """Let a node hang: its CPUs stop, and its links stay up."""
        self._inject("freeze", node, duration_s)

    def slow_disk(
        self,
        node: str,
        *,
        factor: float | None = None,
        delay_s: float | None = None,
        duration_s: float | None = None,
    ) -> None:
        """Make a manager's Raft log writes `factor` times slower, or add `delay_s` to each."""
        self._inject("slow_disk", node, duration_s, factor=factor, delay_s=delay_s)

    def registry_down(self, *, duration_s: float | None = None) -> None:
        """Make all image pulls fail."""
        self._inject("registry_down", target=True, duration_s=duration_s)

    def drain(self, node: str) -> None:
        """Move a node's tasks to other nodes, like `docker node update --availability drain`."""
        self._start_event("operations", {"drain": node})

    def pause(self, node: str) -> None:
        """Stop scheduling new tasks on a node."""
        self._start_event("operations", {"pause": node})

    def activate(self, node: str) -> None:
        """Let a drained or paused node accept tasks again."""
        self._start_event("operations", {"activate": node})

    def promote(self, node: str) -> None:
        """Make a worker a manager, like `docker node promote`."""
        self._start_event("operations", {"promote": node})

    def demote(self, node: str) -> None:
        """Make a manager a worker, like `docker node demote`."""
        self._start_event("operations", {"demote": node})

    def unlock(self, node: str) -> None:
        """Unlock a restarted manager of an autolocked swarm, like `docker swarm unlock`."""
        self._start_event("operations", {"unlock": node})

    def scale(self, service: str, replicas: int) -> None:
        """Change a service's number of replicas, like `docker service scale`."""
        self._start_event("operations", {"scale": {service: replicas}})

    def update(self, service: str, **changes: object) -> None:
        """Start a rolling update, like `docker service update`.

        Args:
            service: The service.
            **changes: The service keys to change, written as in a scenario, such as
                `image="shop:2"` or `work={"cpu": "8ms"}`. Without any, the tasks are replaced
                unchanged, as with `--force`. Changing only `replicas` is the same as `scale`.
        """
        self._start_event("operations", {"update": {service: changes or {"force": True}}})

    def rollback(self, service: str) -> None:
        """Restore a service's previous specification, like `docker service rollback`."""
        self._start_event("operations", {"rollback": service})

    def reload(self, service: str) -> None:
        """Close all sessions that pass through a service, as a proxy does when it reloads."""
        self._start_event("operations", {"reload": service})

    def connect(self, container: str, network: str) -> None:
        """Attach a standalone container to a network, like `docker network connect`."""
        self._start_event("operations", {"connect": {container: network}})

    def disconnect(self, container: str, network: str) -> None:
        """Detach a standalone container from a network, like `docker network disconnect`."""
        self._start_event("operations", {"disconnect": {container: network}})
