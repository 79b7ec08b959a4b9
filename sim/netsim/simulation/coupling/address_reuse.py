"""The effects of reusing an IP address while some nodes still know it as an old task's address.

A node forwards to an address by its oldest entry for it, and switches to the next entry when that
one is deleted (`peerAdd` and `peerDelete` in libnetwork's drivers/overlay/peerdb.go). A service's
load balancer lists an address once, until its last entry is deleted (`ipToEndpoint` in
libnetwork/service_common.go). For a node that has not yet learned of the old task's exit:

- A new task on the same host receives the old task's traffic. It serves the traffic if it belongs
  to the same service; otherwise the kernel refuses the connections.
- A new task on another host is unreachable.
- A new task of the same service gets no separate backend.

The control plane runs first, so the times at which entries reach each node are all known.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import combinations

import numpy as np

from netsim.core.arrays import Int64Array
from netsim.network.model.entities import Model, Task
from netsim.scenario.call_graph import iter_calls, resolve_target_to_endpoint
from netsim.simulation.dataplane.commands import (
    NEVER_PS,
    AddressHolder,
    CommandKind,
    DataPlaneCommand,
)


@dataclass(slots=True, eq=False)
class AddressLease:
    """The period in which a task has an address.

    Attributes:
        learned_at_ps_by_node: When each node first receives the task's entry.
        forgotten_at_ps_by_node: When each node finally deletes that entry.
        is_cached_by_clients: Whether clients cache DNS, and so may use the address after that.
    """

    task: Task
    start_ps: int
    end_ps: int
    learned_at_ps_by_node: Int64Array
    forgotten_at_ps_by_node: Int64Array
    is_cached_by_clients: bool


def apply_address_reuse(
    model: Model, commands: Sequence[DataPlaneCommand], start_ps: int
) -> Iterator[DataPlaneCommand]:
    """Yield the control plane's commands, adjusted and extended for reused addresses.

    Args:
        model: The model, including the tasks that start during the run.
        commands: The control plane's journal.
        start_ps: The start of the warm-up.
    """
    history = _AddressLeaseHistory(model, commands, start_ps)
    delayed_listings: dict[str, dict[str, Int64Array]] = {}  # By task and network.
    extra: list[DataPlaneCommand] = []
    for network, leases in history.find_reused_addresses():
        for index, lease in enumerate(leases[1:], 1):
            listed_ps = _compute_lb_backend_add_times_by_node(lease, leases[:index])
            if (listed_ps > lease.learned_at_ps_by_node).any():
                delayed_listings.setdefault(lease.task.name, {})[network] = listed_ps
            extra += _block_misrouted_traffic(lease, leases[:index], listed_ps, network)
        for old, new in combinations(leases, 2):
            extra += _redirect_stale_traffic(old, new, leases, network)
    for command in commands:
        name = command.subject
        if command.kind == CommandKind.BACKEND_ADD and name in delayed_listings:
            networks, related = model.tasks[name].addresses, history.backend_commands[name]
            yield from _delay_backend_addition(command, networks, delayed_listings[name], related)
        else:
            yield command
    yield from extra


class _AddressLeaseHistory:
    """Reconstructs which tasks held each IP address from the control plane's commands."""

    def __init__(self, model: Model, commands: Sequence[DataPlaneCommand], start_ps: int) -> None:
        self.model, self.start_ps = model, start_ps
        self._started_at_ps: dict[str, int] = {}
        self._removed_at_ps: dict[str, int] = {}
        self.backend_commands: dict[str, list[DataPlaneCommand]] = {}
        for command in commands:
            if command.kind == CommandKind.TASK_LISTENING:
                self._started_at_ps[command.subject] = command.at_ps
            elif command.kind == CommandKind.SANDBOX_REMOVED:
                self._removed_at_ps.setdefault(command.subject, command.at_ps)
            elif command.kind in (
                CommandKind.BACKEND_ADD,
                CommandKind.BACKEND_WEIGHT,
                CommandKind.BACKEND_REMOVE,
            ):
                self.backend_commands.setdefault(command.subject, []).append(command)
        specs = {id(task.spec): task.spec for task in model.tasks.values()}.values()
        targets = [load.to for load in model.scenario.load.values() if load.dns.cache]
        targets += [call.to for spec in specs for _, call in iter_calls(spec) if call.dns.cache]
        self._cached_endpoints = {
            resolve_target_to_endpoint(model.scenario, target) for target in targets
        }

    def find_reused_addresses(self) -> Iterator[tuple[str, list[AddressLease]]]:
        """Find the IP addresses on swarm networks that were assigned to more than one task.

        For each address, yield its network's name and the periods in which tasks held it, in order.
        """
        tasks = [task for service in self.model.services.values() for task in service]
        new_addresses = {
            (network, address)
            for task in tasks
            if task.name in self._started_at_ps
            for network, address in task.addresses.items()
            if self.model.networks[network].driver.scope == "swarm"
        }
        owners: dict[tuple[str, str], list[Task]] = {}
        for task in tasks:
            for key in filter(new_addresses.__contains__, task.addresses.items()):
                owners.setdefault(key, []).append(task)
        for (network, _), holders in owners.items():
            if len(holders) > 1:
                yield network, sorted(map(self._build_lease, holders), key=lambda x: x.start_ps)

    def _build_lease(self, task: Task) -> AddressLease:
        is_initial = task.name not in self._started_at_ps
        learned_ps = np.full(
            len(self.model.nodes), self.start_ps if is_initial else NEVER_PS, np.int64
        )
        changed_ps, is_known = learned_ps.copy(), np.full(len(learned_ps), is_initial)
        for command in self.backend_commands.get(task.name, ()):
            times_ps = command.times_ps
            if times_ps is None or command.kind == CommandKind.BACKEND_WEIGHT:
                continue
            is_latest = (times_ps < NEVER_PS) & (
                (changed_ps == NEVER_PS) | (times_ps >= changed_ps)
            )
            changed_ps[is_latest] = times_ps[is_latest]
            is_known[is_latest] = command.kind == CommandKind.BACKEND_ADD
            if command.kind == CommandKind.BACKEND_ADD:
                learned_ps = np.minimum(learned_ps, times_ps)
        return AddressLease(
            task,
            self._started_at_ps.get(task.name, self.start_ps),
            self._removed_at_ps.get(task.name, NEVER_PS),
            learned_ps,
            np.where(
                is_known, NEVER_PS, np.where(changed_ps == NEVER_PS, self.start_ps, changed_ps)
            ),
            task.endpoint in self._cached_endpoints,
        )


def _compute_lb_backend_add_times_by_node(
    lease: AddressLease, earlier: Sequence[AddressLease]
) -> Int64Array:
    """Return when each node's load balancer lists the task that reuses an IP address.

    A node first has to forget all earlier tasks of the same service that had the address.
    """
    times_ps = lease.learned_at_ps_by_node
    for old in earlier:
        if old.task.service == lease.task.service:
            times_ps = np.maximum(times_ps, old.forgotten_at_ps_by_node)
    return times_ps


def _compute_misrouting_end_times(
    lease: AddressLease, earlier: Sequence[AddressLease]
) -> Int64Array:
    """Return when each node stops sending packets for a reused IP address to its old host."""
    times_ps = np.zeros(len(lease.learned_at_ps_by_node), np.int64)
    for old in earlier:
        if old.task.node.name != lease.task.node.name:
            times_ps = np.maximum(times_ps, old.forgotten_at_ps_by_node)
    return times_ps


def _compute_new_task_reachable_times(
    lease: AddressLease, earlier: Sequence[AddressLease]
) -> Int64Array:
    """Return when each node's packets for a reused IP address start to reach the new task."""
    return np.maximum(
        np.maximum(lease.learned_at_ps_by_node, lease.start_ps),
        _compute_misrouting_end_times(lease, earlier),
    )


def _block_misrouted_traffic(
    lease: AddressLease, earlier: Sequence[AddressLease], listed_ps: Int64Array, network: str
) -> Iterator[DataPlaneCommand]:
    """Yield commands that make a task with a reused IP address temporarily unreachable.

    This affects nodes that already list the task as a backend (from `listed_ps` on) but still send
    its packets to the host of the address's previous owner.
    """
    reachable_ps = _compute_new_task_reachable_times(lease, earlier)
    is_misrouted = (reachable_ps > listed_ps) & (listed_ps < NEVER_PS)
    if is_misrouted.any():
        yield _build_ip_owner_change_command(
            lease, network, AddressHolder.UNUSED, np.where(is_misrouted, lease.start_ps, NEVER_PS)
        )
        yield _build_ip_owner_change_command(
            lease,
            network,
            AddressHolder.TASK,
            np.where(is_misrouted, reachable_ps, NEVER_PS),
            lease,
        )


def _redirect_stale_traffic(
    old: AddressLease, new: AddressLease, leases: Sequence[AddressLease], network: str
) -> Iterator[DataPlaneCommand]:
    """Yield commands that send traffic meant for an old task to the new owner of its address."""
    since_ps = _compute_new_task_reachable_times(new, leases[: leases.index(new)])
    if old.task.node.name == new.task.node.name:
        via_old_ps = np.maximum(
            new.start_ps, _compute_misrouting_end_times(old, leases[: leases.index(old)])
        )
        since_ps = np.where(
            via_old_ps < old.forgotten_at_ps_by_node, np.minimum(since_ps, via_old_ps), since_ps
        )
    is_affected = (since_ps < new.end_ps) & (
        (since_ps < old.forgotten_at_ps_by_node) | old.is_cached_by_clients
    )
    if not is_affected.any():
        return
    times_ps = np.where(is_affected, since_ps, NEVER_PS)
    if old.task.service == new.task.service:
        yield _build_ip_owner_change_command(old, network, AddressHolder.TASK, times_ps, new)
    else:
        yield _build_ip_owner_change_command(old, network, AddressHolder.OTHER_CONTAINER, times_ps)
        if new.end_ps < NEVER_PS:
            yield _build_ip_owner_change_command(
                old, network, AddressHolder.UNUSED, np.where(is_affected, new.end_ps, NEVER_PS)
            )


def _build_ip_owner_change_command(
    lease: AddressLease,
    network: str,
    kind: AddressHolder,
    times_ps: Int64Array,
    holder: AddressLease | None = None,
) -> DataPlaneCommand:
    """Build the command that tells each node who now answers at a task's IP address."""
    groups = () if holder is None else ((holder.task.name,),)
    return DataPlaneCommand(
        CommandKind.ADDRESS_REUSED,
        lease.task.name,
        value=kind,
        times_ps=times_ps,
        network=network,
        groups=groups,
    )


def _delay_backend_addition(
    command: DataPlaneCommand,
    networks: Iterable[str],
    listed_ps: dict[str, Int64Array],
    related: Sequence[DataPlaneCommand],
) -> Iterator[DataPlaneCommand]:
    """Yield delayed copies of a command that adds a backend with a reused IP address.

    There is one copy for each network. A node adds the backend only once it has forgotten the
    address's previous owner. It never adds the backend if the task is drained or removed first.
    """
    received_ps = command.times_ps
    assert received_ps is not None
    removed_ps = np.full(len(received_ps), NEVER_PS, np.int64)
    for other in related:
        if other.kind != CommandKind.BACKEND_ADD and other.times_ps is not None:
            later_ps = np.where(other.times_ps >= received_ps, other.times_ps, NEVER_PS)
            removed_ps = np.minimum(removed_ps, later_ps)
    for network in networks:
        times_ps = np.maximum(received_ps, listed_ps.get(network, received_ps))
        yield replace(
            command, times_ps=np.where(times_ps < removed_ps, times_ps, NEVER_PS), network=network
        )
