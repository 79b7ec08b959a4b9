"""Rows of what nodes have: transmitters with what limits them, cores, receive rings."""

from __future__ import annotations

from typing import TYPE_CHECKING

from netsim.network.linux.gro import INTERLEAVE_SLOTS
from netsim.network.linux.shaping import MILLION
from netsim.network.linux.sysctl import rejects_late_packets
from netsim.network.model.entities import parallel_link_names
from netsim.network.model.fabric import parallel_link_groups
from netsim.network.path.stage import LinkSpec
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.keys import name_key
from netsim.simulation.dataplane.setup.stations import Ring, Station
from netsim.simulation.dataplane.setup.table import numbers, or_none

if TYPE_CHECKING:
    from netsim.simulation.dataplane.setup.builder import Builder

#: A GSO skb of 64 KiB with its headers on each packet.
MAX_SKB_BYTES = 72_000


def add_links(builder: Builder) -> None:
    """Rows of all transmitters, and of the buffers that they share."""
    stations, model = builder.world.stations, builder.world.model
    # It matters whose packets alternate on the wires where some card polls and something moves in bulk.
    bulk = any(load.bulk is not None for load in model.scenario.load.values())
    merges = bulk and any(
        node.profile.cost("nic.rx").cold_start_ps > 0 for node in model.nodes.values()
    )
    shared = {
        name: number for number, memory in enumerate(stations.shared) for name in memory.links
    }
    for name, spec in stations.links.items():
        station = stations.all[name]
        builder.link_index[name] = builder.links.add(
            station=station.row,
            rate=spec.rate_bps or 0,
            buffer=or_none(spec.buffer_bytes),
            ring=or_none(spec.ring_packets),
            free_at=-tables.NEVER,
            queued=-1,
            ahead_at=-tables.NEVER,
            node=builder.node_index.get(station.node, -1),
            port=station.kind == "switch",
            **_limits(builder, station, spec, shared.get(name, -1), merges),
        )
    for group, count, spread in parallel_link_groups(model):
        first = builder.link_index[f"{group}1"]
        builder.links.set(first, lanes=count if spread else 1)
        for place, name in enumerate(parallel_link_names(group, count)):
            assert builder.link_index[name] == first + place  # one after the other
            builder.links.set(first + place, lane=place)
    for memory in stations.shared:
        ports = builder.listed(builder.link_index[name] for name in memory.links)
        builder.shared.add(
            size=memory.size_bytes, alpha=memory.alpha, first_link=ports, links=len(memory.links)
        )


def _limits(
    builder: Builder, station: Station, spec: LinkSpec, shared: int, merges: bool
) -> dict[str, int]:
    """The columns of a transmitter that `Link.limits` tells of."""
    columns = {"packet": spec.min_packet_interval_ps, "shared": shared}
    limits = tables.LIMIT_PACKETS * (spec.min_packet_interval_ps > 0) | tables.LIMIT_SHARED * (
        shared >= 0
    )
    if merges:
        cpus = builder.world.stations.cpus.get(station.node) if station.kind == "nic_tx" else None
        builder.turns.append(numbers([-tables.NEVER] * INTERLEAVE_SLOTS))
        flows = (
            INTERLEAVE_SLOTS if cpus is None else min(INTERLEAVE_SLOTS, len(cpus.cores))
        )  # a transmit queue for each core (XPS)
        columns |= {"turns": len(builder.turns), "alternate": flows}
        limits |= tables.LIMIT_TURNS
    if spec.baseline_bps is not None:
        # While an skb is on its way, credit for the next one gathers, or the baseline would not be reached.
        most = max(spec.credit_bytes, MAX_SKB_BYTES) * MILLION
        baseline = max(1, spec.baseline_bps // 8)
        columns |= {"baseline": baseline, "max_credit": most, "credit_out": tables.NEVER}
        columns |= {
            "credit": spec.credit_bytes * MILLION,
            "credit_since": -builder.world.scenario.warmup_ps,
        }
        limits |= tables.LIMIT_CREDIT
    elif spec.flow_queue_count:
        columns |= {"fair": len(builder.fair) + 1, "queues": spec.flow_queue_count}
        builder.fair += [-tables.NEVER] * spec.flow_queue_count
        limits |= tables.LIMIT_FAIR
    return {**columns, "limits": limits}


def add_nodes(builder: Builder) -> None:
    """Rows of all cores, nodes and rings."""
    stations, state = builder.world.stations, builder.world.state
    idle = builder.cores.row(softirq_until=-tables.NEVER, first_waiting=-1, thread=-1, last=-1)
    empty = builder.rings.row(queued=-1, raised=-tables.NEVER)
    cores = [core for machine in stations.cores.values() for core in machine]
    builder.cores.extend(
        [idle] * len(cores),
        key=[name_key(one.name) for one in cores],
        station=[one.row for one in cores],
    )
    rows, all_rings = {core: row for row, core in enumerate(cores)}, list[Ring]()
    for name, node in builder.world.model.nodes.items():
        cpu, rings, cost = stations.cpus[name], stations.rings[name], node.profile.cost
        machine = stations.cores[cpu.cores[0].node]
        builder.nodes.add(
            first_core=rows[machine[0]],
            cores=len(cpu.cores),
            core_shift=rows[cpu.cores[0]] - rows[machine[0]],
            core_wrap=len(machine),
            shared=cpu.shared,
            smt=round((node.smt_speed or 0) * 1e6),
            quantum=cpu.quantum_ps,
            first_ring=len(all_rings),
            rings=len(rings),
            queues=stations.queues[name],
            rfs="rfs" in node.nic.offloads,
            tls=cost("tls.handshake").fixed_ps,
            tls_record=cost("tls.record").fixed_ps,
            tls_record_fs=cost("tls.record").per_byte_fs,
            socket=cost("tcp.socket").fixed_ps,
            key=name_key(name),
            group=-1,
            tracked=state.nodes[name],
            buckets=state.tracked(name)[1],
            strict=rejects_late_packets(node.profile.kernel["version"]),
            **builder.patterns.columns(node),
            **state.limits(name),
        )
        all_rings += rings
    builder.rings.extend(
        [empty] * len(all_rings),
        station=[one.station.row for one in all_rings],
        size=[one.size_packets for one in all_rings],
        core=[one.core for one in all_rings],
        moderation=[one.moderation_ps for one in all_rings],
    )
