"""Maps the names of nodes and services to their records in the conntrack, IPVS and DNS tables."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Int64Array
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.core.messages import Message, message
from netsim.network.drivers.ipam import address_to_int
from netsim.network.linux import sysctl as sysctls
from netsim.network.linux.conntrack import layout
from netsim.network.linux.conntrack.table import FlowTable, PersistenceSettings
from netsim.network.linux.ipvs.layout import SCHEDULER_FLAG_FALLBACK, SCHEDULER_FLAG_HASH_PORT
from netsim.network.linux.ipvs.plugin_abi import collect_plugin_warnings
from netsim.network.model.entities import OUTSIDE_ENDPOINT, Model
from netsim.network.path.reachability import Reachability, strip_tasks_prefix
from netsim.network.stage import PacketPath
from netsim.scenario.schema.services import ServiceSpec
from netsim.scenario.schema.work import DISCOVERY_ONLY_AT_STARTUP
from netsim.simulation.dataplane.commands import NEVER_PS, CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.keys import hash_name

#: The address of the first external client, from the benchmarking range of RFC 2544.
FIRST_EXTERNAL_ADDRESS = address_to_int("198.18.0.0")
HOST_NETNS, SANDBOX_NETNS, TASK_NETNS = "host", "sandbox", "task"
BACKEND_LIST_OPERATION_BY_COMMAND = {
    CommandKind.BACKEND_ADD: layout.CHANGE_ADD_DESTINATION,
    CommandKind.BACKEND_WEIGHT: layout.CHANGE_SET_WEIGHT,
    CommandKind.BACKEND_REMOVE: layout.CHANGE_REMOVE_DESTINATION,
    CommandKind.HOST_PORT_ADD: layout.CHANGE_ADD_DESTINATION,
    CommandKind.HOST_PORT_REMOVE: layout.CHANGE_REMOVE_DESTINATION,
    CommandKind.DISCOVERED_BACKEND_ADD: layout.CHANGE_ADD_DESTINATION,
    CommandKind.DISCOVERED_BACKEND_REMOVE: layout.CHANGE_REMOVE_DESTINATION,
}
HOST_PORT_COMMANDS = (CommandKind.HOST_PORT_ADD, CommandKind.HOST_PORT_REMOVE)
DISCOVERY_COMMANDS = (CommandKind.DISCOVERED_BACKEND_ADD, CommandKind.DISCOVERED_BACKEND_REMOVE)
_IPVS_FLAGS = {"fallback": SCHEDULER_FLAG_FALLBACK, "port": SCHEDULER_FLAG_HASH_PORT}


#: Identifies a backend list: its owner, the target, and the network if it is not the default.
BackendListKey = tuple[str, str, str]


def _make_backend_list_name(owner: str, target: str, reach: Reachability) -> str:
    return f"{owner}|{target}" + (f"|{reach.requested_network}" if reach.requested_network else "")


class ConntrackPath(NamedTuple):
    """The places where a new connection is tracked by conntrack and has its source address changed.

    Attributes:
        entries: The node and the kind of network namespace of each conntrack entry.
        snat_node: The node that applies source NAT, or None if there is no source NAT.
    """

    entries: tuple[tuple[str, str], ...]
    snat_node: str | None


def find_conntrack_path(path: PacketPath) -> ConntrackPath:
    """Find where a packet path creates conntrack entries, and which node applies source NAT."""
    entries, stages = [], path.stages
    for stage, after in zip(stages, (*stages[1:], None), strict=True):
        if stage.stage == "conntrack.new":
            following = "" if after is None else after.stage
            entries.append(
                (
                    stage.node,
                    {"ipvs.new": SANDBOX_NETNS, "nat.redirect": TASK_NETNS}.get(
                        following, HOST_NETNS
                    ),
                )
            )
    return ConntrackPath(
        tuple(entries), next((stage.node for stage in stages if stage.stage == "nat.snat"), None)
    )


@dataclass(slots=True)
class PerNodeBackendListCopies:
    """The copies of a target's backend list, which differ only in when changes reach them.

    Attributes:
        reach: How the target is reached.
        index_by_task: The position of each task in the list.
        backend_list_ids: The record of each copy in the flow tables.
        owner_node_indexes: The node that owns each copy.
    """

    reach: Reachability
    index_by_task: dict[str, int]
    backend_list_ids: list[int]
    owner_node_indexes: list[int]

    def has_same_backends(self, reach: Reachability) -> bool:
        """Return whether this group is for the same network and backend tasks as `reach`."""
        other = self.reach
        return other is reach or (
            other.network == reach.network and other.candidates == reach.candidates
        )


class FlowTableRegistry:
    """Manages the conntrack, IPVS and DNS records of one run, and looks them up by name.

    The records are stored in a `FlowTable`. Backend lists are created when first needed.
    """

    def __init__(self, model: Model) -> None:
        self.model = model
        self.table = FlowTable(model.outside.clients + len(model.tasks))
        self.node_ids = {name: self.table.add_node() for name in model.nodes}
        self._balancer_ids: dict[BackendListKey, int] = {}
        self._list_groups: dict[BackendListKey, list[PerNodeBackendListCopies]] = {}
        self._past_commands: list[DataPlaneCommand] = []
        # For API discovery: the interval between polls and the time of the first one.
        self._poll_schedules: dict[BackendListKey, tuple[int, int]] = {}
        self._backend_arrays: dict[tuple[str, tuple[str, ...]], Int64Array] = {}

    def get_kernel_setting(self, node: str, name: str) -> float:
        """Return a kernel setting of a node. External clients have the defaults."""
        kernel = (
            self.model.nodes[node].profile.kernel
            if node in self.model.nodes
            else sysctls.load_default_settings()
        )
        return kernel[name]

    def get_ephemeral_port_start_and_count(self, node: str) -> tuple[int, int]:
        """Return a node's first ephemeral port and the number of ephemeral ports."""
        first = int(self.get_kernel_setting(node, "ip_local_port_first"))
        return first, max(1, int(self.get_kernel_setting(node, "ip_local_port_last")) - first + 1)

    def get_source_address(self, source: str, network: str) -> int:
        """Return the IPv4 address that a sender has on a network, as an integer.

        For external traffic, this is the address of the first external client. The result is 0 if
        the sender has no address on the network.
        """
        if source == OUTSIDE_ENDPOINT:
            return FIRST_EXTERNAL_ADDRESS
        task = self.model.tasks.get(source)
        address = task.addresses.get(network, "") if task is not None else ""
        return address_to_int(address) if address else 0

    def hash_connection_destination(
        self, owner: str, target: str, reach: Reachability, dst: str
    ) -> int:
        """Return a hash of a connection's destination. Source ports are unique per destination."""
        return hash_name(
            _make_backend_list_name(owner, target, reach) if reach.balancer is not None else dst
        )

    def get_or_create_ipvs_service_id(self, owner: str, target: str, reach: Reachability) -> int:
        """Return the ID of the IPVS service with which node `owner` balances traffic to a target.

        The service is created on first use. Returns `NO_ROW` if the target is not load balanced.
        """
        if reach.balancer is None:
            return NULL_ROW_INDEX
        key = (owner, target, reach.requested_network)
        if key not in self._balancer_ids:
            endpoint = target.partition(":")[0]
            service = self.model.scenario.services.get(endpoint)
            scheduler = "rr" if service is None else service.ipvs.scheduler
            flags = 0 if service is None else sum(_IPVS_FLAGS[flag] for flag in service.ipvs.flags)
            vip = self.model.networks[reach.network].vips.get(endpoint, "")
            row = self.table.add_balancer(
                hash_name(_make_backend_list_name(owner, target, reach)),
                scheduler,
                flags,
                address_to_int(vip) if vip else 0,
                len(reach.candidates)
                if scheduler == "rr"
                else self._get_backend_addresses_and_weights(reach),
                reuse_mode=int(self.get_kernel_setting(owner, "conn_reuse_mode")),
                drops_reused_syn=sysctls.drops_syn_on_port_reuse(
                    self.get_kernel_setting(owner, "version")
                ),
                expire_nodest=bool(self.get_kernel_setting(owner, "expire_nodest_conn")),
                persistence=self._build_persistence_settings(owner, service),
                randomly_dropped_ipvs_entry_count=self.get_kernel_setting(owner, "drop_entry")
                == sysctls.IPVS_DROP_ENTRY_ALWAYS,
                node=self.node_ids[owner],
                keeps_entries_of_removed_backends=sysctls.keeps_orphaned_ipvs_entries(
                    self.get_kernel_setting(owner, "version")
                ),
            )
            self._register_backend_list(key, row, reach)
        return self._balancer_ids[key]

    def get_or_create_dns_backend_list_id(
        self, owner: str, target: str, reach: Reachability
    ) -> int:
        """Return the ID of the backend list from which node `owner` answers DNS for a target.

        For a service with a VIP, this is the list of its IPVS service. Returns `NO_ROW` if the
        target is a standalone container or an external host.
        """
        if reach.kind == "vip":
            return self.get_or_create_ipvs_service_id(owner, target, reach)
        name = target.partition(":")[0]
        service = (
            self.model.tasks[name].service
            if name in self.model.tasks
            else strip_tasks_prefix(self.model, name)
        )
        if (
            reach.kind != "direct"
            or service not in self.model.services
            or owner not in self.node_ids
        ):
            return NULL_ROW_INDEX
        return self._get_or_create_address_list_id(owner, target, reach)

    def get_host_port_backend_list_id(self, target: str, reach: Reachability) -> int:
        """Return the ID of the list of tasks that publish the target's port in host mode.

        Returns `NO_ROW` if the target is not a host-mode port of a service.
        """
        if reach.kind != "host" or target.partition(":")[0] not in self.model.services:
            return NULL_ROW_INDEX
        return self._get_or_create_address_list_id(OUTSIDE_ENDPOINT, target, reach)

    def get_or_create_api_discovery_list_id(
        self, source: str, target: str, reach: Reachability, every_ps: int, first_ps: int
    ) -> int:
        """Return the ID of the task list that a caller polls from the Swarm API.

        It polls at `first_ps` plus multiples of `every_ps`, or only at its start for
        `DISCOVERY_ONLY_AT_STARTUP`.
        """
        self._poll_schedules[source, target, reach.requested_network] = every_ps, first_ps
        return self._get_or_create_address_list_id(source, target, reach)

    def _get_or_create_address_list_id(self, owner: str, target: str, reach: Reachability) -> int:
        key = (owner, target, reach.requested_network)
        if key not in self._balancer_ids:
            row = self.table.add_balancer(
                hash_name(_make_backend_list_name(owner, target, reach)),
                "rr",
                0,
                0,
                self._get_backend_addresses_and_weights(reach),
                reuse_mode=0,
                drops_reused_syn=False,
                expire_nodest=False,
                node=self.node_ids.get(owner, 0),
            )
            self._register_backend_list(key, row, reach)
        return self._balancer_ids[key]

    def _register_backend_list(self, key: BackendListKey, row: int, reach: Reachability) -> None:
        """Register a newly created backend list so that it receives future backend changes.

        Backend changes that were issued before the list existed are applied to it too.
        """
        owner, target, network = key
        group_key = (
            owner if key in self._poll_schedules or owner not in self.node_ids else "",
            target,
            network,
        )
        groups = self._list_groups.setdefault(group_key, [])
        group = next(
            (candidate for candidate in groups if candidate.has_same_backends(reach)), None
        )
        if group is None:
            group = PerNodeBackendListCopies(
                reach, {name: place for place, name in enumerate(reach.candidates)}, [], []
            )
            groups.append(group)
        self._balancer_ids[key] = row
        index = self.model.nodes[owner].index if owner in self.node_ids else 0
        for command in self._past_commands:
            self._schedule_backend_change(
                group_key,
                replace(group, backend_list_ids=[row], owner_node_indexes=[index]),
                command,
                is_replay=True,
            )
        group.backend_list_ids.append(row)
        group.owner_node_indexes.append(index)

    def _get_backend_addresses_and_weights(self, reach: Reachability) -> Int64Array:
        """Return the IP address and IPVS weight of each backend of a target, as a cached array."""
        key = (reach.network, reach.candidates)
        if key not in self._backend_arrays:
            dests = [(self.get_source_address(name, reach.network), 1) for name in reach.candidates]
            self._backend_arrays[key] = np.array(dests, np.int64)
        return self._backend_arrays[key]

    def _build_persistence_settings(
        self, owner: str, service: ServiceSpec | None
    ) -> PersistenceSettings | None:
        if service is None or service.ipvs.persistence is None:
            return None
        quiescent = bool(self.get_kernel_setting(owner, "expire_quiescent_template"))
        return PersistenceSettings(
            service.ipvs.persistence, service.ipvs.persistence_prefix, quiescent
        )

    def apply_backend_command(self, command: DataPlaneCommand) -> None:
        """Schedule a command that adds, removes or reweights a task in the lists of backends.

        Each node has its own lists, which change at the time when that node learns of the command.

        Raises:
            ValueError: If the task did not exist when the lists were created.
        """
        task = self.model.tasks[command.subject]
        groups = [(key, group) for key, groups in self._list_groups.items() for group in groups]
        for key, group in groups:
            is_affected = self._is_backend_list_affected(key, command) and group.reach.network in (
                *task.networks,
                self.model.ingress_network,
            )
            if (
                key[1].partition(":")[0] == task.endpoint
                and command.subject not in group.index_by_task
                and is_affected
            ):
                raise ValueError(
                    f"{command.subject} was created during the run and is not a backend of {key[1]}"
                )
        self._past_commands.append(command)
        for key, group in groups:
            self._schedule_backend_change(key, group, command)

    def clear_node_connection_entries(self, node: str, now_ps: int) -> None:
        """Clear the conntrack and IPVS connection entries of a node that has rebooted."""
        balancers = [
            row for (owner, *_), row in self._balancer_ids.items() if owner == node and row >= 0
        ]
        self.table.remove_entries_of_node(self.node_ids[node], balancers, now_ps)

    def _is_backend_list_affected(self, key: BackendListKey, command: DataPlaneCommand) -> bool:
        """Return whether a command applies to the kind of backend list that `key` identifies.

        IPVS lists, host-port lists and API discovery lists each have their own commands.
        """
        if key in self._poll_schedules or command.kind in DISCOVERY_COMMANDS:
            return key in self._poll_schedules and command.kind in DISCOVERY_COMMANDS
        return (key[0] == OUTSIDE_ENDPOINT) == (command.kind in HOST_PORT_COMMANDS)

    def _schedule_backend_change(
        self,
        key: BackendListKey,
        group: PerNodeBackendListCopies,
        command: DataPlaneCommand,
        *,
        is_replay: bool = False,
    ) -> None:
        """Schedule a command's backend change in every node's copy of one backend list.

        Each copy changes when its owner learns of the command. `is_replay` is True if the command
        was issued before the list was created.
        """
        if command.subject not in group.index_by_task or not self._is_backend_list_affected(
            key, command
        ):
            return
        if command.network and command.network != group.reach.network:
            return
        due_ps = np.full(len(group.backend_list_ids), command.at_ps)
        if command.nodes is not None:
            is_notified = np.zeros(len(self.node_ids), np.bool_)
            is_notified[command.nodes] = True
            due_ps[~is_notified[group.owner_node_indexes]] = NEVER_PS
        if key in self._poll_schedules:
            every, first = self._poll_schedules[key]
            is_initial = (
                due_ps <= -self.model.scenario.warmup_ps
            )  # The initial state needs no poll.
            if every == DISCOVERY_ONLY_AT_STARTUP and not is_replay:
                seen_at_ps = np.full_like(due_ps, NEVER_PS)
            else:
                seen_at_ps = first - (first - due_ps) // (every or 1) * (every or 1)
            due_ps = np.where(is_initial | (due_ps >= NEVER_PS), due_ps, seen_at_ps)
        self.table.schedule_backend_change(
            np.array(group.backend_list_ids),
            group.index_by_task[command.subject],
            BACKEND_LIST_OPERATION_BY_COMMAND[command.kind],
            command.value,
            due_ps,
        )

    def get_conntrack_limits(self, node: str) -> dict[str, int]:
        """Return the `NodeRow` fields that limit a node's conntrack table."""
        evicts = sysctls.can_evict_closing_nat_entries(self.get_kernel_setting(node, "version"))
        return {
            "conntrack_max": int(self.get_kernel_setting(node, "nf_conntrack_max")),
            "can_evict_nat": evicts,
        }

    def get_conntrack_entry_and_bucket_counts(self, node: str) -> tuple[int, int]:
        """Return a node's conntrack entry count in all namespaces, and its bucket count."""
        entries = layout.conntrack_node_at(self.table.memory, self.node_ids[node]).count
        return entries, int(self.get_kernel_setting(node, "nf_conntrack_buckets"))

    def get_conntrack_peaks(self) -> dict[str, int]:
        """Return the highest conntrack entry count of each node that had any."""
        peaks = {
            name: layout.conntrack_node_at(self.table.memory, row).peak
            for name, row in self.node_ids.items()
        }
        return {name: peak for name, peak in sorted(peaks.items()) if peak}

    def collect_warnings(self) -> list[Message]:
        """Return warnings about failed scheduler plug-ins and orphaned IPVS connections."""
        packets_without_ipvs_entry_count = self.table.tables.packets_without_ipvs_entry_count
        other = collect_plugin_warnings(
            {service.ipvs.scheduler for service in self.model.scenario.services.values()}
        )
        if not packets_without_ipvs_entry_count:
            return other
        if (
            self.model.scenario.duration + self.model.scenario.warmup_ps
            < sysctls.load_conntrack_timeouts_ps()["idle"]
        ):
            return [
                *other,
                message(
                    "run_warning.ipvs_backend_removed", packets=packets_without_ipvs_entry_count
                ),
            ]
        return [
            *other,
            message("run_warning.ipvs_entry_expired", packets=packets_without_ipvs_entry_count),
        ]
