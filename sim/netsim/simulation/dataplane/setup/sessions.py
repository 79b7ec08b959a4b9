"""Builds the rows of the workloads that keep connections open."""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.scenario.schema.connection import ReconnectSpec
from netsim.scenario.schema.load import WorkloadSpec
from netsim.simulation.dataplane.setup.client_rows import ClientRowBuilder
from netsim.simulation.dataplane.tables import NEVER, UNSET

#: Sessions connect at an even rate, in this fraction of the length of the warm-up.
SESSION_RAMP_UP_FRACTION_OF_WARMUP = 0.8


def add_sessions(builder: ClientRowBuilder) -> None:
    """Add the table rows for the workloads that keep long-lived sessions, such as WebSockets.

    Each workload gets a `WorkloadSessionSettings` row, in name order, and each of its sessions a
    `SessionRow`.
    """
    topology = builder.topology
    warmup_ps = topology.scenario.warmup_ps
    for name, load in sorted(topology.scenario.sessions.items()):
        group_id = _add_session_group(builder, name, load)
        count = load.sessions or 0
        template = builder.sessions.make_template(
            group_id=group_id, hops=NULL_ROW_INDEX, lost_at_ps=NEVER
        )
        first_key = topology.make_stream_key(name, "sessions") // 2
        start_ps = load.start or -warmup_ps
        gap_ps = SESSION_RAMP_UP_FRACTION_OF_WARMUP * warmup_ps / count
        builder.sessions.extend(
            [template] * count,
            entity_key=range(first_key, first_key + count),
            timer_at_ps=[start_ps + round(index * gap_ps) for index in range(count)],
        )


def _add_session_group(builder: ClientRowBuilder, name: str, load: WorkloadSpec) -> int:
    """Add the row with a session workload's ping and reconnect settings, and return its ID."""
    spec = load.replace(connection=load.connection.without_reuse())
    client_id = builder.add_client(builder.topology.add_client(name, load.from_, spec))
    builder.clients.set(client_id, opens_or_proxies_sessions=1)
    keepalive = load.connection.keepalive
    reconnect = load.connection.reconnect or ReconnectSpec()
    delay = builder.add_distribution(reconnect.delay)
    first = load.session.first_backoff
    first_backoff = UNSET if first is None else builder.add_distribution(first)
    builder.floats += [reconnect.multiplier, reconnect.jitter]
    return builder.session_groups.add(
        client_id=client_id,
        ping_interval_ps=keepalive.interval if keepalive else 0,
        ping_timeout_ps=keepalive.timeout if keepalive else 0,
        uses_tcp_keepalive=bool(keepalive and keepalive.tcp),
        client_sends_pings=load.session.pings_from == "client",
        stop_condition=("never", "error_status", "disconnect").index(load.session.stop_on),
        predates_run=builder.topology.scenario.start != "cold" and not load.start,
        reconnect_delay_distribution=delay,
        first_backoff_distribution=first_backoff,
        backoff_parameters_offset=len(builder.floats) - 2,
        backoff_ps=reconnect.backoff,
        max_backoff_ps=reconnect.max_backoff,
        outages=NULL_ROW_INDEX,
        attempts=NULL_ROW_INDEX,
    )
