"""Builds the rows of the nodes' hardware: links, switch buffers, cores and receive rings."""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.core.time_units import PS_PER_S
from netsim.network.devices.nic import GRO_OFFLOADS
from netsim.network.linux.gro import CONCURRENT_FLOW_HASH_BUCKETS
from netsim.network.linux.qdisc import FLOW_QUEUE_COUNT
from netsim.network.linux.shaping import MILLION
from netsim.network.linux.sysctl import (
    can_evict_closing_nat_entries,
    get_host_time_wait_ps,
    marks_late_duplicates_invalid,
)
from netsim.network.model.fabric import iter_bond_and_ecmp_link_groups
from netsim.network.stage import LinkSpec
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.randomness.keys import hash_name
from netsim.simulation.dataplane.setup.resources import ReceiveRingSpec, SimulatedResource
from netsim.simulation.dataplane.setup.row_buffer import encode_none_as_unset, pack_int64_row
from netsim.simulation.dataplane.setup.table_rows import TableRows

#: The wire size of a 64 KiB GSO skb, including the headers of all its packets.
MAX_SKB_BYTES = 72_000


def add_links(builder: TableRows) -> None:
    """Add table rows for all NIC transmit queues, switch ports and shared switch buffers."""
    resources = builder.topology.resources
    model = builder.topology.model
    # Packet interleaving matters only for GRO, which needs bulk flows and a NIC that polls.
    bulk = any(load.bulk is not None for load in model.scenario.load.values())
    uses_gro = bulk and any(
        node.profile.cost("nic.rx").cold_start_ps > 0 for node in model.nodes.values()
    )
    shared = {
        name: number
        for number, memory in enumerate(resources.switch_buffers)
        for name in memory.links
    }
    for name, spec in resources.links.items():
        resource = resources.by_name[name]
        builder.link_ids[name] = builder.links.add(
            resource_counters_id=resource.row_id,
            rate_bps=spec.rate_bps or 0,
            buffer_bytes=encode_none_as_unset(spec.buffer_bytes),
            limit_skbs=encode_none_as_unset(spec.limit_skbs),
            busy_until_ps=-tables.NEVER,
            incast_until_ps=-tables.NEVER,
            older_queued_skbs=NULL_ROW_INDEX,
            new_flows=NULL_ROW_INDEX,
            old_flows=NULL_ROW_INDEX,
            node_id=builder.node_ids.get(resource.node, NULL_ROW_INDEX),
            is_switch_port=resource.kind == "switch",
            **_build_link_features(
                builder,
                resource,
                spec,
                shared.get(name, NULL_ROW_INDEX),
                tracks_interleaving=uses_gro,
            ),
        )
    for group, _, spread in iter_bond_and_ecmp_link_groups(model):
        builder.links.set(builder.link_ids[f"{group}1"], unused_link_mask=0 if spread else ~1)
    for memory in resources.switch_buffers:
        ports = builder.int_lists.add(builder.link_ids[name] for name in memory.links)
        builder.switch_buffers.add(
            size_bytes=memory.size_bytes,
            buffer_alpha_permille=memory.buffer_alpha_permille,
            link_list_offset=ports,
            link_count=len(memory.links),
        )


def _build_link_features(
    builder: TableRows,
    resource: SimulatedResource,
    spec: LinkSpec,
    shared: int,
    *,
    tracks_interleaving: bool,
) -> dict[str, int]:
    """Return the table field values for a link's optional features, such as burst credit.

    The `feature_flags` field says which features are enabled. `shared` is the ID of the switch
    buffer that the link shares with other ports, or `NULL_ROW_INDEX` if it shares none.
    """
    columns = {"min_packet_interval_ps": spec.min_packet_interval_ps, "switch_buffer_id": shared}
    features = tables.HAS_PACKET_RATE_LIMIT if spec.min_packet_interval_ps > 0 else 0
    if spec.flow_rate_bps and spec.flow_rate_bps < (spec.rate_bps or 0):
        clocks = [-tables.NEVER] * tables.RATE_LIMITED_FLOW_BUCKETS
        offset = builder.int_lists.store(("flow clocks", resource.row_id), clocks)
        columns |= {"flow_rate_bps": spec.flow_rate_bps, "flow_clocks_offset": offset}
        features |= tables.HAS_FLOW_RATE_LIMIT
    if shared >= 0:
        features |= tables.HAS_SHARED_BUFFER
    if tracks_interleaving:
        # A NIC has one transmit queue for each core (XPS).
        cpus = (
            builder.topology.resources.cores_by_node.get(resource.node)
            if resource.kind == "nic_tx"
            else None
        )
        flows = (
            CONCURRENT_FLOW_HASH_BUCKETS
            if cpus is None
            else min(CONCURRENT_FLOW_HASH_BUCKETS, len(cpus))
        )
        columns |= {
            "flow_departure_times_id": len(builder.flow_departures_ps),
            "max_interleaved_flows": flows,
        }
        builder.flow_departures_ps.append(
            pack_int64_row([-tables.NEVER] * CONCURRENT_FLOW_HASH_BUCKETS)
        )
        features |= tables.LINK_TRACKS_FLOW_INTERLEAVING
    if spec.baseline_bps is not None:
        columns |= {
            "baseline_bytes_per_s": max(1, spec.baseline_bps // 8),
            # The bucket must hold one whole skb, or the link could not reach its baseline rate.
            "max_burst_credit_microbytes": max(spec.credit_bytes, MAX_SKB_BYTES) * MILLION,
            "burst_credit_microbytes": spec.credit_bytes * MILLION,
            "burst_credit_updated_at_ps": -builder.topology.scenario.warmup_ps,
            "credit_exhausted_at_ps": tables.NEVER,
        }
        features |= tables.HAS_BURST_CREDIT
    if spec.has_fq_codel:
        columns["first_flow_bucket"] = builder.flow_bucket_count
        builder.flow_bucket_count += FLOW_QUEUE_COUNT
        features |= tables.HAS_FAIR_QUEUEING
    return {**columns, "feature_flags": features}


def add_nodes(builder: TableRows) -> None:
    """Add table rows for all nodes, their CPU cores and their NIC receive rings."""
    resources = builder.topology.resources
    state = builder.topology.flow_tables
    idle = builder.cores.make_template(
        softirq_until_ps=-tables.NEVER,
        first_waiting_thread_id=NULL_ROW_INDEX,
        running_thread_id=NULL_ROW_INDEX,
        last_finished_thread_id=NULL_ROW_INDEX,
    )
    empty = builder.rings.make_template(
        waiting_skbs=NULL_ROW_INDEX, last_interrupt_ps=-tables.NEVER
    )
    cores = [core for machine in resources.cores_by_machine.values() for core in machine]
    builder.cores.extend(
        [idle] * len(cores),
        entity_key=[hash_name(item.name) for item in cores],
        resource_counters_id=[item.row_id for item in cores],
    )
    rows = {core: row for row, core in enumerate(cores)}
    all_rings = list[ReceiveRingSpec]()
    for name, node in builder.topology.model.nodes.items():
        node_cores = resources.cores_by_node[name]
        rings = resources.rings_by_node[name]
        cost = node.profile.cost
        kernel = node.profile.kernel
        machine = resources.cores_by_machine[node_cores[0].node]
        resolver = builder.topology.scenario.nodes[node.group].resolver
        builder.nodes.add(
            first_core_id=rows[machine[0]],
            core_count=len(node_cores),
            first_core_index_in_machine=rows[node_cores[0]] - rows[machine[0]],
            machine_core_count=len(machine),
            shares_cores_with_other_vms=node.is_virtual_machine,
            speed_with_busy_sibling_ppm=round((node.speed_with_busy_smt_sibling or 0) * 1e6),
            time_slice_ps=node.profile.quantum_ps,
            full_wakeup_after_ps=node.profile.cost("core.wake").full_after_idle_ps,
            shallow_wakeup_ps=node.profile.cost("core.wake").shallow_wakeup_ps,
            host_ran_until_ps=-tables.NEVER // 2,
            first_ring_id=len(all_rings),
            ring_count=len(rings),
            rx_queue_count=node.rx_queues,
            uses_rfs="rfs" in node.nic.offloads,
            tls_handshake_cpu_ps=cost("tls.handshake").fixed_ps,
            tls_cpu_per_message_ps=cost("tls.record").fixed_ps,
            tls_per_byte_fs=cost("tls.record").per_byte_fs,
            accept_cpu_ps=cost("tcp.socket").fixed_ps,
            cpu_per_used_port_tried_ps=round(tables.TCP.port_probe_ps / node.profile.speed)
            * cost("tcp.socket").has_cost,
            has_gro=GRO_OFFLOADS.issubset(node.nic.offloads),
            entity_key=hash_name(name),
            partition_index=tables.UNSET,
            conntrack_node_id=state.node_ids[name],
            conntrack_buckets=int(kernel["nf_conntrack_buckets"]),
            conntrack_max=int(kernel["nf_conntrack_max"]),
            conntrack_time_wait_ps=get_host_time_wait_ps(kernel),
            can_reuse_time_wait_nat_ports=can_evict_closing_nat_entries(kernel["version"]),
            masquerade_port_count=int(kernel["masquerade_ports"]),
            resolver_interval_ps=PS_PER_S // resolver.qps if resolver.qps else 0,
            resolver_refilled_at_ps=-tables.NEVER,
            marks_late_duplicates_invalid=marks_late_duplicates_invalid(kernel),
            **builder.templates.build_node_row_routing_fields(node),
        )
        all_rings += rings
    builder.rings.extend(
        [empty] * len(all_rings),
        resource_counters_id=[item.resource.row_id for item in all_rings],
        size_packets=[item.size_packets for item in all_rings],
        core_index=[item.core_index for item in all_rings],
        interrupt_moderation_ps=[item.interrupt_moderation_ps for item in all_rings],
    )
