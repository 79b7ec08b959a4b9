"""Builds the rows of clients that manage long-lived connections."""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.path.dns import load_dns_constants
from netsim.scenario.schema.client import DnsSpec
from netsim.scenario.schema.connection import ReconnectSpec
from netsim.simulation.dataplane.setup.client import SimulatedClient
from netsim.simulation.dataplane.setup.table_rows import TableRows
from netsim.simulation.dataplane.tables import NEVER


def compute_dns_cache_time_ps(dns: DnsSpec) -> int:
    """Return how long a client keeps a DNS answer. 0 means a lookup for each new connection."""
    if dns.once:
        return NEVER
    return max(dns.min_interval, load_dns_constants().ttl_ps if dns.cache is True else dns.cache)


_DEFAULT_RECONNECT = ReconnectSpec.defaults()


def add_connection_manager(builder: TableRows, client: SimulatedClient, client_id: int) -> int:
    """Add the row with a client's keepalive, maximum age and reconnect settings.

    Return the ID of this `ConnectionManager` row, or `NULL_ROW_INDEX` if the client has no such
    settings, uses UDP or has no connections of its own.
    """
    policy = client.spec.connection
    if not policy.needs_connection_manager or client.is_udp or client.pool_owner:
        return NULL_ROW_INDEX
    keepalive = policy.keepalive
    reconnect = policy.reconnect or _DEFAULT_RECONNECT
    delay_distribution = builder.add_distribution(reconnect.delay)
    builder.floats += [reconnect.multiplier, reconnect.jitter]
    network = client.networks[0]
    sees_tasks = client.dns_lookup is not None and client.get_reachability(network).balancer is None
    if policy.is_channel and sees_tasks:
        builder.largest_pool_by_channel_backends[client.get_backends(network)] = max(
            client.max_connections,
            builder.largest_pool_by_channel_backends.get(client.get_backends(network), 0),
        )
    return builder.connection_managers.add(
        client_id=client_id,
        max_age_ps=policy.max_age or NEVER,
        keepalive_interval_ps=keepalive.interval if keepalive else NEVER,
        keepalive_timeout_ps=keepalive.timeout if keepalive else NEVER,
        is_tcp_keepalive=keepalive is not None and keepalive.tcp,
        timeout_starts_after_send=policy.timeout_from == "send",
        discards_all_connections_on_error=policy.on_error == "discard_all",
        detects_close_on_use=policy.detect_close == "on_use",
        connections_discarded_at_ps=-NEVER,
        is_channel=policy.is_channel,
        max_streams=policy.streams,
        connects_to_each_address=policy.balance == "round_robin" and sees_tasks,
        has_separate_lookups=policy.processes > 1 and sees_tasks,
        closes_on_timeout=policy.closes_on_timeout,
        has_offline_queue=reconnect.offline_queue,
        reconnect_delay_distribution=delay_distribution,
        backoff_ps=reconnect.backoff,
        max_backoff_ps=reconnect.max_backoff,
        backoff_parameters_offset=len(builder.floats) - 2,
        waiting_attempts=NULL_ROW_INDEX,
        first_subchannel_id=NULL_ROW_INDEX,
        next_subchannel_id=NULL_ROW_INDEX,
        addresses=NULL_ROW_INDEX,
        next_dns_lookup_allowed_at_ps=-NEVER,
        predates_run=_predates_run(builder, client),
    )


def _predates_run(builder: TableRows, client: SimulatedClient) -> bool:
    """Return whether a client has run for so long that `dns.min_interval` has passed."""
    topology = builder.topology
    is_initial = topology.scenario.start != "cold" and client.source not in topology.runtime_tasks
    dns = client.spec.dns
    return is_initial and not (dns.once or dns.cache)
