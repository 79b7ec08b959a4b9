"""What requests occupy: CPUs, CPU limits, threads, workers, connection pools, links and ports."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from netsim.core.data_files import load_data_table
from netsim.core.time_units import PS_PER_S
from netsim.network.demand.ledger import Ledger, Resource
from netsim.network.demand.times import ResponseTimes
from netsim.network.devices import Nic
from netsim.network.flows import Flow, iter_link_crossings, list_weights, share_by_node
from netsim.network.limits.connections import peak_request_rate
from netsim.network.limits.conntrack import LOAD_LIMIT_RULES
from netsim.network.model.entities import OUTSIDE_ENDPOINT, Model
from netsim.network.path.routes import build_link_specs_by_resource_name
from netsim.network.path_builder import UDP_IP_HEADER_BYTES
from netsim.scenario.fan_out import compute_rps_by_handler
from netsim.scenario.peaks import list_lasting_shares
from netsim.scenario.schema.load import ArrivalRate, WorkloadSpec
from netsim.scenario.schema.work import CallSpec

TABLE_KINDS = frozenset(kind for kind, _ in LOAD_LIMIT_RULES)
#: At this multiple of the load, the entries that do not grow with the load are negligible.
ASYMPTOTIC_LOAD_FACTOR = 1e12


class Usage(Ledger):
    """The demand of a model's requests at given rates: the expected one, or a lower bound.

    Args:
        times: The model's flows and response times, which also say which of the two is wanted.
        rps_by_workload: The request rate of each workload, except bulk transfers.
    """

    def __init__(self, times: ResponseTimes, rps_by_workload: Mapping[str, float]) -> None:
        super().__init__(keeps_sets=times.is_lower_bound)
        self.times = times
        self.model = times.model
        self.rps_by_workload = rps_by_workload
        self.cpus_by_name = defaultdict[str, float](float)
        self.network_cpus = 0.0
        self._max_mtu_bytes = max(group.nic.mtu for group in self.model.scenario.nodes.values())
        self._pool_keys = {call.path: pool[0].path for call, pool in self.model.graph.pools.items()}
        # Many flows share a stop, so its CPU time is added up before it is split among the nodes.
        self._cpus_by_stop = defaultdict[tuple[str, ...], float](float)
        self._link_bits, self._link_packets = _list_link_capacities(self.model)
        self._add_services()
        for flow, transit in times.transits.items():
            rps = flow.compute_rps(rps_by_workload)
            for stop, node_s, task_s in zip(flow.stops, *transit[1:], strict=False):
                self._cpus_by_stop[tuple(stop)] += rps * node_s
                if OUTSIDE_ENDPOINT not in stop:
                    self.network_cpus += rps * node_s
                self._add_to_tasks(stop, ("cpu_limit", "threads"), rps * task_s)
            self._add_to_tasks(flow.stops[-1], ("workers",), rps * sum(transit.task_cpu_s[-1:]))
            self._add_pool(flow, rps)
            self._add_call_limits(flow, rps)
            self._add_links(flow, rps)
        for names, cpus in self._cpus_by_stop.items():
            self._add_node_cpu(names, cpus)
        self._add_connection_tables()

    def _add_services(self) -> None:
        """Add each service's own work, on the tasks that its callers can reach."""
        scenario = self.model.scenario
        reached = defaultdict[str, dict[str, None]](dict)
        for flow in self.times.transits:
            for task in filter(None, map(self.model.tasks.get, flow.stops[-1])):
                reached[task.endpoint][task.name] = None
        rates = {k: v for k, v in self.rps_by_workload.items() if ("load", k) in self.times.flows}
        rps_by_handler = compute_rps_by_handler(scenario, rates)
        for name, spec in self.times.specs.items():
            tasks = [task.name for task in self.model.tasks_of(name)]
            if not getattr(spec, "consume", None) and reached[name]:
                tasks = list(reached[name])
            total_rps = cpus = waiting = 0.0
            for index, handler in enumerate(self.model.graph.handlers[name]):
                rps = rps_by_handler.get((name, index))
                if tasks and rps:
                    calls_s = spec.work.blocking * self.times.sum_calls_s((name, index))
                    total_rps += rps
                    cpus += rps * handler.cpu.mean / PS_PER_S
                    waiting += rps * (handler.io_wait.mean / PS_PER_S + calls_s)
            if total_rps and spec.work.wakeup_cpu and not self.times.is_lower_bound:
                cpus += _estimate_wakeup_cpus(spec.work.wakeup_cpu, total_rps, cpus, len(tasks))
            self._cpus_by_stop[tuple(tasks)] += cpus
            self._add_to_tasks(tasks, ("cpu_limit", "threads"), cpus)
            self._add_to_tasks(tasks, ("workers",), cpus + waiting)

    def _add_to_tasks(self, names: Sequence[str], kinds: Iterable[str], amount: float) -> None:
        if amount and names[0] in self.model.tasks:
            spec = self.times.specs[self.model.tasks[names[0]].endpoint]
            weights = list_weights(self.model, names)
            unit = amount / sum(weights)
            for kind in kinds:
                size = (
                    spec.resources.limits.cpus if kind == "cpu_limit" else getattr(spec.work, kind)
                )
                resources = (Resource(f"{name}/{kind}", kind, size, kind) for name in names if size)
                self.add((each, unit * x) for each, x in zip(resources, weights, strict=False))

    def _add_node_cpu(self, names: Sequence[str], cpus: float) -> None:
        """Add CPU time to the physical machines, and to the part of them that a node may use."""
        physical = []
        allowed = []
        for name in names:
            task = self.model.tasks.get(name)
            self.cpus_by_name[task.endpoint if task else name] += cpus / len(names)
        for name, share in share_by_node(self.model, names).items():
            if node := self.model.nodes.get(name):
                cores = node.physical_machine_core_count * (node.speed_with_busy_smt_sibling or 1)
                physical.append(
                    (Resource(node.cpu_resource_name, "cpu", cores, "cores"), cpus * share)
                )
                baseline = self.model.scenario.nodes[node.group].cpu_baseline
                kind = "cpu_credits" if baseline < 1 else "cpu"
                vcpus = Resource(f"{name}/{kind}", kind, node.cores * baseline, "vcpus")
                allowed.append((vcpus, cpus * share))
        self.add(physical)
        self.add(allowed)

    def _add_pool(self, flow: Flow, rps: float) -> None:
        client = flow.client
        policy = client.connection
        senders = flow.stops[0]
        if policy.kind == "new" or len(flow.message_bytes) == 1:
            return
        size = policy.max_size
        if isinstance(client, WorkloadSpec):
            size = size if client.client else -(-size // len(senders))
            size = size * len(senders)
            senders = [str(flow.key_path[1])]
        key: object = self._pool_keys.get(flow.key_path, flow.key_path)
        if policy.balance == "round_robin" or getattr(client, "discovery", None) is not None:
            size *= len(flow.stops[-1])
            key = key, flow.member.name, flow.member.target.node
        busy = rps * self.times.get_response_time_s(flow) / len(senders)
        pools = (Resource(f"{x}/pool", "pool", size * policy.streams, key) for x in senders)
        self.add((pool, busy) for pool in pools)

    def _add_call_limits(self, flow: Flow, rps: float) -> None:
        """Add a call's tokens, and its places in a concurrency limit by Little's law."""
        call = flow.client
        if not isinstance(call, CallSpec):
            return
        for limit in call.limits:
            size = limit.size
            amount = rps / len(flow.stops[0])
            if limit.kind == "concurrency_limit":
                amount *= self.times.get_response_time_s(flow)
            if limit.per == "source":
                size *= self._count_source_addresses(flow.source)
            elif limit.per == "backend" and call.discovery is not None:
                size *= flow.address_count
            # Concurrent calls for one connection share its place.
            if self.times.is_lower_bound and getattr(limit, "hold", "") == "connection":
                continue
            unit = flow.source, limit, limit.per == "backend" and flow.member.target
            self.add(
                (Resource(f"{task}/{limit.kind}", limit.kind, size, unit), amount)
                for task in flow.stops[0]
            )

    def _count_source_addresses(self, endpoint: str) -> float:
        """Return an upper bound on the addresses from which a service gets requests."""
        tasks = {task.name for task in self.model.tasks_of(endpoint)}
        sources = set[str]()
        for flow in self.times.transits:
            if not tasks.isdisjoint(flow.stops[-1]):
                # The routing mesh hides the senders behind its entry nodes.
                sources.update(flow.stops[-2])
        if not sources or getattr(self.times.specs[endpoint], "consume", None):
            return math.inf
        return len(sources) + (OUTSIDE_ENDPOINT in sources) * (self.model.outside.clients - 1)

    def _add_links(self, flow: Flow, rps: float) -> None:
        is_bound = self.times.is_lower_bound
        leanest = self._max_mtu_bytes - UDP_IP_HEADER_BYTES, Nic.header_bytes + UDP_IP_HEADER_BYTES
        for crossing in iter_link_crossings(self.model, flow):
            if is_bound and not crossing.is_certain:
                continue
            if is_bound:
                packets, bits = crossing.count_packets_and_bits(*leanest)
            else:
                packets, bits = crossing.count_packets_and_bits()
            shares = crossing.share_by_link
            for links, amount in (self._link_bits, bits), (self._link_packets, packets):
                # Work that may take a link without a limit bounds nothing.
                if links and (not is_bound or shares.keys() <= links.keys()):
                    self.add(
                        [(links[k], rps * amount * x) for k, x in shares.items() if k in links]
                    )

    def _add_connection_tables(self) -> None:
        factor = ASYMPTOTIC_LOAD_FACTOR if self.times.is_lower_bound else 1.0
        scenario = self.model.scenario
        load = {}
        for name, rps in self.rps_by_workload.items():
            spec = scenario.load[name]
            shares = list_lasting_shares(scenario, name, peak_request_rate(spec))
            rate = ArrivalRate("poisson", ((0, factor * rps),), lasting_shares=shares)
            load[name] = spec.model_copy(update={"rate": rate})
        model = replace(self.model, scenario=scenario.model_copy(update={"load": load}))
        for kind, rule in LOAD_LIMIT_RULES:
            for limit in rule(model):
                used = limit.usage * (limit.max or 0)
                if limit.max and used >= math.sqrt(factor):  # Else it does not grow at all.
                    table = Resource(f"{limit.where}/{kind}", kind, limit.max, limit.key_path)
                    self.add([(table, used / factor)])


def _list_link_capacities(model: Model) -> tuple[dict[str, Resource], dict[str, Resource]]:
    """Return by name the links that have a limit on bits, and those that have one on packets."""
    by_bits = {}
    by_packets = {}
    for name, link in build_link_specs_by_resource_name(model).items():
        kind = "switch" if name.startswith("switch/") else "nic_tx"
        if bps := link.baseline_bps or link.rate_bps:
            by_bits[name] = Resource(name, kind, bps, "bits")
        if link.packets_per_s:
            by_packets[name] = Resource(name, kind, link.packets_per_s, "packets")
    return by_bits, by_packets


def _estimate_wakeup_cpus(wakeup_ps: int, rps: float, cpus: float, task_count: int) -> float:
    """Return the CPUs that a service's tasks use for waking up, with Poisson arrivals.

    A request finds its task idle with probability 1 - utilization, after an exponential pause.
    """
    cold_s = float(load_data_table("calibration.yaml")["cold_after_idle_s"]["value"])
    per_idle_s = wakeup_ps / PS_PER_S * -math.expm1(-rps / task_count * cold_s) / cold_s
    return max(0.0, task_count - cpus) * per_idle_s / (1 + per_idle_s)
