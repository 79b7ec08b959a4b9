"""Computes the fields of a client's row: its call, its backend policy and its target."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from itertools import accumulate

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.core.units import parse_duration
from netsim.network.linux.sysctl import reuses_time_wait_ports
from netsim.network.model.entities import OUTSIDE_ENDPOINT
from netsim.network.path.dns import (
    UNLIMITED_RECORD_COUNT,
    DnsLookup,
    compute_dns_lookup_cost,
    load_dns_constants,
)
from netsim.network.path.firewall import find_idle_rule
from netsim.network.path.frame_addresses import find_container_addresses
from netsim.network.path.reachability import Reachability, uses_node_address
from netsim.scenario.call_graph import list_broker_queues
from netsim.scenario.calls import has_custom_backend_selection
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.schema.client import RETRY_CONDITIONS, ClientSpec
from netsim.scenario.schema.work import CANDIDATES_BY_ALGORITHM, DISCOVERY_ONLY_AT_STARTUP, CallSpec
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.handlers.engine.opcodes import DisconnectFlag
from netsim.simulation.dataplane.randomness.random_streams import (
    PROBABILITY_FIXED_POINT_SCALE,
    make_random_stream_key,
)
from netsim.simulation.dataplane.setup.backend_sets import BackendSet
from netsim.simulation.dataplane.setup.client import SimulatedClient
from netsim.simulation.dataplane.setup.table_rows import TableRows
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.dataplane.tables import NEVER
from netsim.simulation.dataplane.tables.call_outcomes import number_callees

_DISCONNECT_FLAG_BY_FAILURE = {
    None: 0,
    "timeout": DisconnectFlag.REPLIES_DROPPED,
    "refused": DisconnectFlag.HOST_PORT_CLOSED,
}


def build_outgoing_call_fields(builder: TableRows, client: SimulatedClient) -> dict[str, int]:
    """Return the `ClientRow` values that describe one outgoing call of a task or workload.

    They cover the probability of the call, whether the caller waits for it, and the URL route
    or message queue that it uses.
    """
    columns: dict[str, int] = {"message_queue_id": NULL_ROW_INDEX}
    if (call := client.call) is not None:
        columns |= {
            "call_condition_count": len(client.conditions),
            "call_condition_list_offset": builder.int_lists.add(
                value
                for index, share in client.conditions
                for value in (index, round(share * PROBABILITY_FIXED_POINT_SCALE))
            ),
            "is_async": not call.wait,
            "is_optional_call": call.optional,
            "is_parallel_call": call.parallel,
        }
    if client.edge:
        columns["callee_number"] = number_callees(builder.topology.scenario)[
            client.edge.callee_label
        ]
    if client.delivered_queue is not None:
        columns |= {
            "message_queue_id": builder.queue_ids[client.delivered_queue, client.source],
            "consumer_server_id": builder.server_ids[client.target.name],
            "free_consumer_workers": client.max_connections,
            "free_prefetch_slots": builder.topology.get_consumer_queue_spec(client).prefetch,
            "prefetched_messages": NULL_ROW_INDEX,
            "consumer_connects_at_ps": -tables.NEVER,
        }
    endpoint = client.callee
    service = builder.topology.scenario.services.get(endpoint)
    works = builder.topology.model.graph.handlers.get(endpoint, ())
    if service is not None and call is not None and call.publish is not None:
        index = list_broker_queues(builder.topology.scenario, endpoint).index(call.publish)
        return {**columns, "url_route_index": len(works) + index}
    if service is None or not service.routes:
        return columns
    if client.spec.route is not None:
        return {
            **columns,
            "url_route_index": [handler.route for handler in works].index(client.spec.route),
        }
    shares = builder.int_lists.add(
        round(share * PROBABILITY_FIXED_POINT_SCALE)
        for share in accumulate(handler.share for handler in works)
    )
    return {**columns, "url_route_count": len(works), "url_route_weights_offset": shares}


def build_target_fields(
    builder: TableRows, client: SimulatedClient, network: str
) -> dict[str, int]:
    """Return the `Reach` values that say how a caller reaches its target on a network.

    They cover its DNS mode, ingress nodes and possible backends.
    """
    model = builder.topology.model
    reach = client.get_reachability(network)
    fields = builder.store_backend_list_and_get_fields(client.get_backends(network))
    if nodes := reach.entry_nodes:
        start = builder.int_lists.get_length(nodes)
        fields["ingress_node_list_offset"] = builder.int_lists.store(
            nodes, [builder.node_ids[name] for name in nodes[start:]], start
        )
    balanced = reach.balancer is not None
    dns_mode = tables.DNS_MODE_NONE
    if client.discovery_interval_ps is not None and not client.targets[1:]:
        dns_mode = tables.DNS_MODE_API_DISCOVERY
    elif client.dns_lookup:
        dns_mode = tables.DNS_MODE_VIP if balanced else tables.DNS_MODE_ROUND_ROBIN
    addresses = find_container_addresses(model, reach)
    is_mesh = balanced and reach.network == model.ingress_network
    return fields | {
        "ipvs_mode": tables.IPVS_MODE_ROUTING_MESH if is_mesh else balanced,
        "is_backend_chosen_by_sender": not balanced or reach.kind == "vip",
        "ingress_node_count": len(reach.entry_nodes),
        "dns_mode": dns_mode,
        "uses_host_port": reach.kind == "host" and not balanced,
        "disconnect_flags": _DISCONNECT_FLAG_BY_FAILURE[reach.failure],
        "reuses_time_wait": reuses_time_wait_ports(
            model.get_namespace_settings(client.source), is_loopback=reach.kind == "loopback"
        ),
        "connects_to_node_address": uses_node_address(model, reach),
        "has_own_source_address": addresses.source,
        "has_own_target_address": addresses.target,
        "network_index": list(model.networks).index(reach.network),
        "active_since_ps": getattr(client.spec, "start", 0) or -tables.NEVER,
    }


def build_source_columns(
    builder: TableRows, replicas: Sequence[SimulatedClient], network: str
) -> dict[str, list[int]]:
    """Return the `Reach` values for a network that differ among clients that are `like` one.

    They cover each client's address, and its node's IPVS services and DNS records.
    """
    first = replicas[0]
    reach = first.get_reachability(network)
    backends = first.get_backends(network)
    topology = builder.topology
    flow_tables = topology.flow_tables
    nodes = [client.node for client in replicas]
    # Replicas on the same node share these.
    groups = {}
    services = {}
    hashes = {}
    for node in dict.fromkeys(nodes):
        owners = reach.entry_nodes or (node,)
        groups[node] = builder.templates.get_shared_routes_group_id(node, reach, udp=first.is_udp)
        services[node] = builder.int_lists.add(
            [flow_tables.get_or_create_ipvs_service_id(x, backends, reach) for x in owners]
        )
        hashes[node] = builder.int_lists.add(
            [flow_tables.hash_connection_destination(x, first.target, reach, "") for x in owners]
        )
    rules = [find_idle_rule(topology.model, x.source, first.target.name) for x in replicas]
    return {
        "shared_routes_group_id": [groups[node] for node in nodes],
        "ipvs_service_list_offset": [services[node] for node in nodes],
        "destination_hashes_offset": [hashes[node] for node in nodes],
        "firewall_idle_ps": [rule.timeout_ps if rule else tables.NEVER for rule in rules],
        "firewall_reopens": [bool(rule and rule.reopens) for rule in rules],
        "source_address": [
            flow_tables.get_source_address(client.source, reach.network) for client in replicas
        ],
        "dns_address_list_id": [
            _get_address_list_id(topology, client, backends, reach) for client in replicas
        ],
    }


def _get_address_list_id(
    topology: Topology, client: SimulatedClient, backends: BackendSet, reach: Reachability
) -> int:
    """Return the ID of the list in which a caller finds its target, or `NULL_ROW_INDEX`."""
    flow_tables = topology.flow_tables
    every_ps = client.discovery_interval_ps
    if client.source == OUTSIDE_ENDPOINT:
        return flow_tables.get_host_port_backend_list_id(backends, reach)
    if every_ps is not None and not client.targets[1:]:
        drawn = make_random_stream_key(
            topology.seed, topology.replication, client.source, "discovery"
        )
        first_ps = 0 if every_ps == DISCOVERY_ONLY_AT_STARTUP else drawn % every_ps
        return flow_tables.get_or_create_api_discovery_list_id(
            client.source, backends, reach, every_ps, first_ps
        )
    if client.dns_lookup:
        return flow_tables.get_or_create_dns_backend_list_id(client.node, backends, reach)
    return NULL_ROW_INDEX


def add_backend_policy(builder: TableRows, spec: ClientSpec) -> int:
    """Store a client's rules for choosing and retrying backends, and return the new row's ID.

    If the client uses the default rules, nothing is stored and the result is `NULL_ROW_INDEX`.
    """
    if not has_custom_backend_selection(spec):
        return NULL_ROW_INDEX
    retries = spec.retries
    return builder.backend_policies.add(
        prefers_nearest_address=spec.dns.address_selection == "nearest",
        retry_condition=RETRY_CONDITIONS.index(retries.retry_on),
        retries_same_backend=retries.same_backend,
        tries_all_backends=retries.try_all_backends,
        avoids_tried_backends=retries.try_all_backends or retries.other_backend,
        candidate_count=CANDIDATES_BY_ALGORITHM[spec.algorithm]
        if isinstance(spec, CallSpec)
        else 0,
        has_distinct_choices=isinstance(spec, CallSpec) and spec.distinct_choices,
        backup_count=len(spec.backups) if isinstance(spec, CallSpec) else 0,
    )


def add_dns_cost(builder: TableRows, lookup: DnsLookup) -> int:
    """Store the CPU times and delays of a DNS lookup in a table row, and return the row's ID.

    Similar lookups on nodes with the same profile share one row.
    """
    model = builder.topology.model
    max_udp_records = lookup.max_udp_records if lookup.uses_embedded_dns else UNLIMITED_RECORD_COUNT
    delays_ps = lookup.upstream_ps, lookup.unknown_name_delay_ps
    profile_id = id(model.nodes[lookup.node].profile)
    key = (profile_id, lookup.uses_embedded_dns, delays_ps, max_udp_records)
    if key not in builder.dns_cost_ids:
        empty_cost, single_cost, truncated_cost = (
            compute_dns_lookup_cost(model, replace(lookup, max_udp_records=1), n) for n in range(3)
        )
        builder.dns_cost_ids[key] = builder.dns_costs.add(
            query_cpu_ps=single_cost.client_query_cpu_ps,
            tcp_fallback_cpu_ps=truncated_cost.tcp_retry_cpu_ps,
            answer_cpu_ps=empty_cost.dockerd_answer_cpu_ps,
            per_record_cpu_ps=single_cost.dockerd_answer_cpu_ps - empty_cost.dockerd_answer_cpu_ps,
            wakeup_ps=single_cost.wake_ps,
            upstream_delay_ps=single_cost.upstream_ps,
            nxdomain_delay_ps=empty_cost.upstream_ps,
            max_udp_records=max_udp_records,
            resolver_race_loss_probability_ppb=single_cost.conntrack_race_probability_ppb,
            max_forwarded_queries=load_dns_constants().max_forwarded_queries
            if lookup.uses_embedded_dns
            else 0,
            max_upstream_queue_wait_ps=load_dns_constants().forward_timeout_ps,
        )
    return builder.dns_cost_ids[key]


def build_proxy_session_fields(topology: Topology, client: SimulatedClient) -> dict[str, int]:
    """Return the `ClientRow` values that a proxy needs to forward long-lived sessions.

    They say whether the calling task is a proxy, and when its TCP keepalive closes a dead
    connection. The result is empty if the scenario has no sessions or the caller is not a task.
    """
    if not topology.scenario.sessions or client.source not in topology.servers:
        return {}
    program = identify_endpoint(topology.scenario, topology.servers[client.source].task.endpoint)
    timeout = program.facts.get("dead_peer_timeout")
    return {
        "opens_or_proxies_sessions": program.role == "proxy",
        "dead_peer_timeout_ps": parse_duration(timeout) if timeout else NEVER,
    }
