"""The `network` section of a result, from the counters of a typical run."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

import numpy as np

from netsim.core.arrays import Float64Array
from netsim.core.grouping import group_by_key
from netsim.core.time_units import PS_PER_S
from netsim.network.demand import compute_demand
from netsim.network.devices.base import Direction
from netsim.network.model.entities import Model
from netsim.network.model.links import iter_link_groups
from netsim.network.path.routes import build_link_specs_by_resource_name
from netsim.results.metrics.bottleneck import measure_bottleneck
from netsim.results.metrics.resources import BOTTLENECK_RESOURCE_KINDS
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.records.network import DeviceTotals, NetworkRecord
from netsim.results.schema.network import (
    BackendMetrics,
    HostMetrics,
    IpvsMetrics,
    LinkMetrics,
    LinkTraffic,
    NatMetrics,
    NetworkMetrics,
    TunnelMetrics,
    ZoneTraffic,
)

TUNNEL_DEVICES = ("vxlan", "ipsec", "vpn")
MAX_POINTS_OVER_TIME = 30


def compute_network_metrics(metrics: RunMetrics) -> NetworkMetrics:
    """Return the load on each device in the run that is most typical for the bottleneck.

    For a calculated bottleneck, it is the run with the most drops at full tables.
    """
    tables = (run.network.tables.values() if run.network else () for run in metrics.records)
    drops = [sum(x.table_full_count + x.no_nat_port_count for x in each) for each in tables]
    index = drops.index(max(drops))
    utilization = None
    name = metrics.bottleneck.resource
    if name and name in metrics.resources:
        samples = metrics.resources.measure_busiest([name]).samples
        busiest = measure_bottleneck(metrics.resources)
        # A run in which another resource is busier would contradict the summary.
        ranks = [
            (own < top, abs(own - busiest.mean))
            for own, top in zip(samples, busiest.samples, strict=True)
        ]
        index = ranks.index(min(ranks))
        utilization = samples[index]
    run = _RunCounters(metrics, index)
    times_s, over_time = run.measure_busiest_over_time()
    return NetworkMetrics(
        run=index + 1,
        bottleneck_utilization=utilization,
        cpus=_calculate_network_cpus(metrics.model),
        links=list(run.list_links()),
        tunnels=list(run.list_tunnels()),
        nat=list(run.list_nat()),
        ipvs=list(run.list_ipvs()),
        hosts=list(run.list_hosts()),
        backends={
            service: BackendMetrics(
                tasks=each.tasks,
                nodes=each.nodes,
                rps=np.divide(each.requests, run.duration_s).tolist(),
                connections_per_s=np.divide(each.connections, run.duration_s).tolist(),
                cpus=run.list_task_cpus(service, each.tasks),
            )
            for service, each in run.network.backends.items()
        },
        zone_traffic=[
            ZoneTraffic(source=source, target=target, rate_bps=8 * size / run.duration_s)
            for (source, target), size in run.network.zone_bytes.items()
        ],
        times_s=times_s,
        utilization_over_time=over_time,
    )


def _calculate_network_cpus(model: Model) -> float | None:
    loads = model.scenario.load.values()
    if not loads or any(load.bulk is not None for load in loads):
        return None
    return compute_demand(model).network_cpus


class _RunCounters:
    """Converts the counters of one run to rates."""

    def __init__(self, metrics: RunMetrics, index: int) -> None:
        self.model = metrics.model
        self.record = metrics.records[index]
        self.table = metrics.resources.get_table(index)
        self.network = self.record.network or NetworkRecord({}, {}, {}, {}, {}, {})
        self.duration_s = self.record.duration_ps / PS_PER_S
        self.kinds = np.array(self.table.kinds, object)
        self.servers = np.maximum(self.table.get_counter("servers"), 1)
        busy = self.table.get_counter("busy_ps") / self.servers / self.record.duration_ps
        self.utilization = np.minimum(busy, 1)

    def _read(self, counter: str, name: str) -> int:
        row = self.table.index_by_name.get(name)
        return 0 if row is None else int(self.table.get_counter(counter)[row])

    def _get_utilization(self, name: str) -> float:
        row = self.table.index_by_name.get(name)
        return 0.0 if row is None else float(self.utilization[row])

    def _sum_rates(self, *prefix: str) -> Float64Array:
        """Return `DeviceTotals` per second, summed over the keys that begin with `prefix`."""
        rates = np.zeros((len(DeviceTotals._fields), len(self.model.nodes)))
        for key, totals in self.network.devices.items():
            if key[: len(prefix)] == prefix:
                rates += totals
        return rates / self.duration_s

    def list_task_cpus(self, service: str, names: Sequence[str]) -> list[float]:
        endpoint = self.record.endpoints.get(service)
        tasks = endpoint.tasks if endpoint else {}
        return [tasks[x].cpu_ps / self.record.duration_ps if x in tasks else 0.0 for x in names]

    def list_links(self) -> Iterator[LinkMetrics]:
        specs = build_link_specs_by_resource_name(self.model)
        for kind, owner, direction, names in iter_link_groups(self.model):
            users = self.network.link_users.get(names[0], [])
            sizes = [self._read("bytes_sent", name) for name in names]
            # What arrives just after the warm-up has passed the link before it was counting.
            total = max(1, sum(sizes), sum(size for *_, size in users))
            traffic = [
                LinkTraffic(service=service, direction=side, overlay=overlay, share=size / total)
                for service, side, overlay, size in users
            ]
            for index, name in enumerate(names):
                packets = self.network.link_packets.get(name)
                waits = self._read("waits", name)
                yield LinkMetrics(
                    link=name,
                    kind=kind,
                    owner=owner,
                    direction=direction,
                    number=index + 1,
                    capacity_bps=specs[name].rate_bps,
                    max_packets_per_s=specs[name].packets_per_s,
                    rate_bps=8 * sizes[index] / self.duration_s,
                    packets_per_s=None if packets is None else packets / self.duration_s,
                    utilization=self._get_utilization(name),
                    wait_s=self._read("wait_sum_ps", name) / max(1, waits) / PS_PER_S,
                    drops=self._read("drops", name),
                    traffic=traffic,
                )

    def list_tunnels(self) -> Iterator[TunnelMetrics]:
        nodes = list(self.model.nodes)
        keys = dict.fromkeys(key[:2] for key in self.network.devices if key[0] in TUNNEL_DEVICES)
        for device, network in keys:
            tx_packets, tx_bytes, tx_ps = self._sum_rates(device, network, Direction.OUTBOUND)
            rx_packets, rx_bytes, rx_ps = self._sum_rates(device, network, Direction.INBOUND)
            for index in np.flatnonzero(tx_packets + rx_packets).tolist():
                yield TunnelMetrics(
                    node=nodes[index],
                    device=device,
                    network=network,
                    tx_bps=8 * tx_bytes[index],
                    rx_bps=8 * rx_bytes[index],
                    tx_packets_per_s=tx_packets[index],
                    rx_packets_per_s=rx_packets[index],
                    encrypt_cpus=tx_ps[index] / PS_PER_S,
                    decrypt_cpus=rx_ps[index] / PS_PER_S,
                )

    def list_nat(self) -> Iterator[NatMetrics]:
        snat = self._sum_rates("nat.snat")[0]
        dnat = self._sum_rates("nat.dnat")[0]
        for index, (node, counters) in enumerate(self.network.tables.items()):
            yield NatMetrics(
                node=node,
                snat_packets_per_s=snat[index],
                dnat_packets_per_s=dnat[index],
                conntrack_entries=counters.namespace_peak,
                conntrack_max=int(self.model.get_kernel_settings(node)["nf_conntrack_max"]),
                conntrack_drops=counters.table_full_count,
                port_drops=counters.no_nat_port_count,
            )

    def list_ipvs(self) -> Iterator[IpvsMetrics]:
        packets, size_bytes, _ = self._sum_rates("ipvs")
        for index, (node, counters) in enumerate(self.network.tables.items()):
            yield IpvsMetrics(
                node=node,
                rate_bps=8 * size_bytes[index],
                packets_per_s=packets[index],
                connections_per_s=counters.scheduled_connection_count / self.duration_s,
            )

    def list_hosts(self) -> Iterator[HostMetrics]:
        rows = np.flatnonzero(self.kinds == "nic_rx").tolist()
        queues = group_by_key((self.table.nodes[row], row) for row in rows)
        for name, node in self.model.nodes.items():
            yield HostMetrics(
                node=name,
                group=node.group,
                zone=self.model.switch.zone_of(node),
                cpu=self._get_utilization(node.cpu_resource_name),
                rx_queue=self.utilization[queues.get(name, [])].max(initial=0),
                rx_drops=int(self.table.get_counter("drops")[queues.get(name, [])].sum()),
            )

    def measure_busiest_over_time(self) -> tuple[list[float], dict[str, list[float]]]:
        table = self.table
        end_ps = self.record.duration_ps
        slice_ps = max(1, self.record.slice_ps)
        count = min(table.busy_by_slice_ps.shape[1], -(-end_ps // slice_ps))
        starts = np.arange(0, count, max(1, -(-count // MAX_POINTS_OVER_TIME)))
        widths_ps = np.diff(starts * slice_ps, append=end_ps)
        series = {}
        for kind in BOTTLENECK_RESOURCE_KINDS:
            candidates = self.utilization * (self.kinds == kind)
            if candidates.any():
                row = candidates.argmax()
                busy_ps = np.add.reduceat(table.busy_by_slice_ps[row, :count], starts)
                busy = busy_ps / widths_ps / self.servers[row]
                if not table.has_busy_time_series[row]:
                    busy[:] = self.utilization[row]
                series[table.names[row]] = np.minimum(busy, 1).tolist()
        return ((starts * slice_ps + widths_ps / 2) / PS_PER_S).tolist(), series
