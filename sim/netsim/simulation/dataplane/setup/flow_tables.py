"""The tables that connections pass, by names: namespaces, balancers, clients, translated tuples."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Ints
from netsim.core.messages import Message, message
from netsim.network.drivers.ipam import address_to_int
from netsim.network.linux import sysctl as sysctls
from netsim.network.linux.conntrack import layout as y
from netsim.network.linux.conntrack.table import FlowTable, PersistenceSettings
from netsim.network.linux.ipvs.layout import BY_PORT, FALLBACK
from netsim.network.linux.ipvs.plugin_abi import collect_plugin_warnings
from netsim.network.model.entities import OUTSIDE, Model
from netsim.network.path.reachability import Reachability, strip_tasks_prefix
from netsim.network.path.stage import PacketPath
from netsim.scenario.schema.services import ServiceSpec
from netsim.scenario.schema.work import DISCOVER_ONCE
from netsim.simulation.dataplane.commands import NEVER_PS, Change, What
from netsim.simulation.dataplane.keys import name_key

#: Addresses of clients outside (RFC 2544).
FIRST_OUTSIDE = address_to_int("198.18.0.0")
HOST, SANDBOX, TASK = "host", "sandbox", "task"
WHATS = {
    What.BACKEND_ADD: y.ADD,
    What.BACKEND_WEIGHT: y.SET_WEIGHT,
    What.BACKEND_REMOVE: y.REMOVE,
    What.PORT_ADD: y.ADD,
    What.PORT_REMOVE: y.REMOVE,
    What.SHOWN_ADD: y.ADD,
    What.SHOWN_REMOVE: y.REMOVE,
}
PORTS = (What.PORT_ADD, What.PORT_REMOVE)
SHOWN = (What.SHOWN_ADD, What.SHOWN_REMOVE)
_FLAGS = {"fallback": FALLBACK, "port": BY_PORT}


#: A list: the node that keeps it, or the outside, the target, and the network if it is not the first by which the target is asked.
Virtual = tuple[str, str, str]


def _virtual(where: str, target: str, reach: Reachability) -> str:
    return f"{where}|{target}" + (f"|{reach.requested_network}" if reach.requested_network else "")


class Passed(NamedTuple):
    """What a SYN meets on its path: at which nodes it gets an entry, and in which namespace there; where its source
    is translated."""

    entries: tuple[tuple[str, str], ...]
    snat: str | None


def passed(path: PacketPath) -> Passed:
    """The host's conntrack, the balancing sandbox's, or the task's own, where its published port is rewritten."""
    entries, stages = [], path.stages
    for stage, after in zip(stages, (*stages[1:], None), strict=True):
        if stage.stage == "conntrack.new":
            following = "" if after is None else after.stage
            entries.append(
                (stage.node, {"ipvs.new": SANDBOX, "nat.redirect": TASK}.get(following, HOST))
            )
    return Passed(
        tuple(entries), next((stage.node for stage in stages if stage.stage == "nat.snat"), None)
    )


@dataclass(slots=True)
class Lists:
    """The lists of one target that nodes keep: equal but for the times at which they hear of changes. ``places``: of tasks in them;
    ``rows`` and ``nodes``: where each stands in the tables, and the number of its node."""

    reach: Reachability
    places: dict[str, int]
    rows: list[int]
    nodes: list[int]

    def are_of(self, reach: Reachability) -> bool:
        """Whether they have these candidates."""
        own = self.reach
        return own is reach or (own.network == reach.network and own.candidates == reach.candidates)


class NetState:
    """Who has which rows in a `FlowTable`. Rows are made when they are first needed."""

    def __init__(self, model: Model) -> None:
        self.model = model
        self.table = FlowTable(model.outside.clients + len(model.tasks))
        self.nodes = {name: self.table.add_node() for name in model.nodes}
        self._balancers: dict[Virtual, int] = {}
        self._groups: dict[Virtual, list[Lists]] = {}
        self._changes: list[Change] = []
        self._asked: dict[
            Virtual, tuple[int, int]
        ] = {}  # of lists that managers tell: how often, when first
        self._lists: dict[tuple[str, tuple[str, ...]], Ints] = {}

    def setting(self, node: str, name: str) -> float:
        """What a node's kernel is set to; the outside has the defaults."""
        kernel = (
            self.model.nodes[node].profile.kernel
            if node in self.model.nodes
            else sysctls.load_default_settings()
        )
        return kernel[name]

    def ports(self, node: str) -> tuple[int, int]:
        """The first ephemeral port of a node, and how many there are."""
        first = int(self.setting(node, "ip_local_port_first"))
        return first, max(1, int(self.setting(node, "ip_local_port_last")) - first + 1)

    def address(self, source: str, network: str) -> int:
        """A task's address on a network; of the outside, that of client 0."""
        if source == OUTSIDE:
            return FIRST_OUTSIDE
        task = self.model.tasks.get(source)
        address = task.addresses.get(network, "") if task is not None else ""
        return address_to_int(address) if address else 0

    def at(self, where: str, target: str, reach: Reachability, dst: str) -> int:
        """Towards whom a client's ports are unique: the virtual address on a node, or who answers."""
        return name_key(_virtual(where, target, reach) if reach.balancer is not None else dst)

    def balancer(self, where: str, target: str, reach: Reachability) -> int:
        """The IPVS service for a target on a node, with its own list and pointer; -1 without one."""
        if reach.balancer is None:
            return -1
        key = (where, target, reach.requested_network)
        if key not in self._balancers:
            party = target.partition(":")[0]
            service = self.model.scenario.services.get(party)
            scheduler = "rr" if service is None else service.ipvs.scheduler
            flags = 0 if service is None else sum(_FLAGS[word] for word in service.ipvs.flags)
            vip = self.model.networks[reach.network].vips.get(party, "")
            row = self.table.add_balancer(
                name_key(_virtual(where, target, reach)),
                scheduler,
                flags,
                address_to_int(vip) if vip else 0,
                len(reach.candidates) if scheduler == "rr" else self._list(reach),
                reuse_mode=int(self.setting(where, "conn_reuse_mode")),
                drops_reused_syn=sysctls.drops_reused_syn(self.setting(where, "version")),
                expire_nodest=bool(self.setting(where, "expire_nodest_conn")),
                persistence=self._persistence(where, service),
                random_drop=self.setting(where, "drop_entry") == sysctls.DROP_ALWAYS,
                node=self.nodes[where],
                keeps_orphaned_entries=sysctls.keeps_orphaned_ipvs_entries(
                    self.setting(where, "version")
                ),
            )
            self._keep(key, row, reach)
        return self._balancers[key]

    def names(self, where: str, target: str, reach: Reachability) -> int:
        """The list by which a node's engine answers a service's name: the balancer's if it has a virtual address, else one of
        its own; -1 of names that have no list, since they are a container's or no engine's."""
        if reach.kind == "vip":
            return self.balancer(where, target, reach)
        name = target.partition(":")[0]
        service = (
            self.model.tasks[name].service
            if name in self.model.tasks
            else strip_tasks_prefix(self.model, name)
        )
        if reach.kind != "direct" or service not in self.model.services or where not in self.nodes:
            return -1
        return self._addresses(where, target, reach)

    def entries(self, target: str, reach: Reachability) -> int:
        """The entry's list for a port of a service in mode host; -1 of others."""
        if reach.kind != "host" or target.partition(":")[0] not in self.model.services:
            return -1
        return self._addresses(OUTSIDE, target, reach)

    def shown(
        self, source: str, target: str, reach: Reachability, every_ps: int, first_ps: int
    ) -> int:
        """The list of running tasks that a task keeps, which asks a manager so often, or once as it begins; ``first_ps``: at one of these times."""
        self._asked[source, target, reach.requested_network] = every_ps, first_ps
        return self._addresses(source, target, reach)

    def _addresses(self, where: str, target: str, reach: Reachability) -> int:
        key = (where, target, reach.requested_network)
        if key not in self._balancers:
            row = self.table.add_balancer(
                name_key(_virtual(where, target, reach)),
                "rr",
                0,
                0,
                self._list(reach),
                reuse_mode=0,
                drops_reused_syn=False,
                expire_nodest=False,
                node=self.nodes.get(where, 0),
            )
            self._keep(key, row, reach)
        return self._balancers[key]

    def _keep(self, key: Virtual, row: int, reach: Reachability) -> None:
        """A list that is made when it is first used has the changes that were told before."""
        where, target, by = key
        alike = where if key in self._asked or where not in self.nodes else "", target, by
        groups = self._groups.setdefault(alike, [])
        group = next((one for one in groups if one.are_of(reach)), None)
        if group is None:
            group = Lists(
                reach, {name: place for place, name in enumerate(reach.candidates)}, [], []
            )
            groups.append(group)
        self._balancers[key] = row
        index = self.model.nodes[where].index if where in self.nodes else 0
        for change in self._changes:
            self._later(alike, replace(group, rows=[row], nodes=[index]), change, True)
        group.rows.append(row)
        group.nodes.append(index)

    def _list(self, reach: Reachability) -> Ints:
        """Who may be chosen, as `FlowTable.balancer` takes it: the same on every node."""
        key = (reach.network, reach.candidates)
        if key not in self._lists:
            dests = [(self.address(name, reach.network), 1) for name in reach.candidates]
            self._lists[key] = np.array(dests, np.int64)
        return self._lists[key]

    def _persistence(self, where: str, service: ServiceSpec | None) -> PersistenceSettings | None:
        if service is None or service.ipvs.persistence is None:
            return None
        quiescent = bool(self.setting(where, "expire_quiescent_template"))
        return PersistenceSettings(
            service.ipvs.persistence, service.ipvs.persistence_prefix, quiescent
        )

    def change(self, change: Change) -> None:
        """A task's row in the lists of its service changes, on every node at that node's time, or in that of the entry. Raises
        ``ValueError`` for a task that was not there when the run began."""
        task = self.model.tasks[change.subject]
        groups = [(key, group) for key, groups in self._groups.items() for group in groups]
        for key, group in groups:
            there = self._told(key, change) and group.reach.network in (
                *task.networks,
                self.model.ingress_network,
            )
            if (
                key[1].partition(":")[0] == task.endpoint
                and change.subject not in group.places
                and there
            ):
                raise ValueError(
                    f"{change.subject} came at run time and cannot enter the lists of {key[1]}"
                )
        self._changes.append(change)
        for key, group in groups:
            self._later(key, group, change)

    def boot(self, node: str, now_ps: int) -> None:
        """A node that lost power is up again, with empty tables of connections."""
        balancers = [
            row for (where, *_), row in self._balancers.items() if where == node and row >= 0
        ]
        self.table.clear_node(self.nodes[node], balancers, now_ps)

    def _told(self, key: Virtual, change: Change) -> bool:
        """Whether a list has rows of this kind."""
        if key in self._asked or change.what in SHOWN:
            return key in self._asked and change.what in SHOWN
        return (key[0] == OUTSIDE) == (change.what in PORTS)

    def _later(self, key: Virtual, group: Lists, change: Change, before: bool = False) -> None:
        """A change comes to lists, to each when its node hears of it. ``before``: it was told before there were such lists."""
        if change.subject not in group.places or not self._told(key, change):
            return
        if change.network and change.network != group.reach.network:
            return
        times = change.times_ps
        due = np.full(len(group.rows), change.at_ps) if times is None else times[group.nodes]
        if key in self._asked:
            every, first = self._asked[key]
            known = due <= -self.model.scenario.warmup_ps  # what is so from the beginning
            if every == DISCOVER_ONCE and not before:
                later = np.full_like(due, NEVER_PS)
            else:
                later = first - (first - due) // (every or 1) * (every or 1)
            due = np.where(known | (due >= NEVER_PS), due, later)
        self.table.schedule_change(
            np.array(group.rows),
            group.places[change.subject],
            WHATS[change.what],
            change.value,
            due,
        )

    def limits(self, node: str) -> dict[str, int]:
        """What a node's kernel keeps of connections in a namespace at the most; see `netsim.simulation.dataplane.tables.Node`."""
        evicts = sysctls.can_evict_closing_nat_entries(self.setting(node, "version"))
        return {"max_tracked": int(self.setting(node, "nf_conntrack_max")), "evicts": evicts}

    def tracked(self, node: str) -> tuple[int, int]:
        """Entries that a node's conntrack has in all its namespaces, and the buckets of its table."""
        entries = y.node_at(self.table.memory, self.nodes[node]).count
        return entries, int(self.setting(node, "nf_conntrack_buckets"))

    def peaks(self) -> dict[str, int]:
        """The most entries that each node had at once in all its namespaces."""
        peaks = {name: y.node_at(self.table.memory, row).peak for name, row in self.nodes.items()}
        return {name: peak for name, peak in sorted(peaks.items()) if peak}

    def warnings(self) -> list[Message]:
        """What broke connections without a request's error naming it, and what helps."""
        broken = self.table.tables.orphaned_packets
        own = collect_plugin_warnings(
            {service.ipvs.scheduler for service in self.model.scenario.services.values()}
        )
        if not broken:
            return own
        if (
            self.model.scenario.duration + self.model.scenario.warmup_ps
            < sysctls.load_conntrack_timeouts_ps()["idle"]
        ):
            return [*own, message("run_warning.ipvs_backend_removed", packets=broken)]
        return [*own, message("run_warning.ipvs_entry_expired", packets=broken)]
