"""Builds the rows of call limits, and of the backends that a caller checks."""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.scenario.schema.call_limits import ConcurrencyLimit, RateLimit
from netsim.scenario.schema.work import ActiveCheck, CallSpec, PassiveCheck
from netsim.simulation.dataplane.randomness.keys import hash_name
from netsim.simulation.dataplane.setup.client import SimulatedClient
from netsim.simulation.dataplane.setup.table_rows import TableRows, describe_token_bucket
from netsim.simulation.dataplane.tables.proxies import MAX_WAIT_PS

#: The size of the hash table of a limit per source address.
CHAINS_PER_SOURCE_LIMIT = 256


def has_proxy_fields(client: SimulatedClient) -> bool:
    """Return whether a client is a call that has limits or chooses its backends."""
    spec = client.spec
    discovers = client.discovery_interval_ps is not None or client.has_member_pools
    return isinstance(spec, CallSpec) and (discovers or spec.tracks_backends or bool(spec.limits))


def build_proxy_fields(builder: TableRows, client: SimulatedClient) -> dict[str, int]:
    """Return the `ClientRow` values that refer to a call's limits and to its backend's state."""
    spec = client.spec
    fields = dict[str, int]()
    if not isinstance(spec, CallSpec):
        return fields
    if client.call:
        for limit in spec.limits:
            key = (client.source, limit)
            if key not in builder.limit_ids:
                builder.limit_ids[key] = builder.call_limits.add(
                    **_build_limit_fields(builder, limit)
                )
            fields |= {"has_limits": True, f"{limit.kind}_id": builder.limit_ids[key]}
    if client.discovery_interval_ps is not None or client.has_member_pools:
        fields["selects_backend"] = True
    elif spec.tracks_backends:
        fields |= {"selects_backend": True, "backend_id": _get_backend_id(builder, client, spec)}
    return fields


def _build_limit_fields(builder: TableRows, limit: ConcurrencyLimit | RateLimit) -> dict[str, int]:
    chain_count = CHAINS_PER_SOURCE_LIMIT if limit.per == "source" else 1
    fields = {
        "first_chain_id": len(builder.limit_chains),
        "chain_count": chain_count,
        "is_per_source": limit.per == "source",
    }
    builder.limit_chains += [NULL_ROW_INDEX] * chain_count
    if isinstance(limit, RateLimit):
        return fields | {
            **describe_token_bucket(limit.rate, limit.burst),
            "max_wait_ps": min(limit.max_delay, MAX_WAIT_PS),
        }
    return fields | {
        "concurrency": limit.concurrency,
        "max_waiting": limit.max_waiting,
        "max_wait_ps": min(limit.queue_timeout or MAX_WAIT_PS, MAX_WAIT_PS),
        "is_per_backend": limit.per == "backend",
        "is_held_by_connection": limit.hold == "connection",
    }


def _get_backend_id(builder: TableRows, client: SimulatedClient, spec: CallSpec) -> int:
    """Return the row of a client's address, which the task's calls with equal checks share."""
    checks = (client.source, spec.passive_check, spec.active_check, spec.limit_per_backend)
    if (key := (*checks, client.upstream, client.target.host)) in builder.backend_ids:
        return builder.backend_ids[key]
    row = builder.backend_ids[key] = builder.backends.add(
        failed_at_ps=-MAX_WAIT_PS, checked_at_ps=-MAX_WAIT_PS
    )
    if not spec.shared_counts:
        task = client.model.tasks[client.source]
        builder.backends.set(row, process_count=task.spec.work.threads or task.node.cores)
    if spec.passive_check:
        builder.backends.set(row, **_build_passive_fields(spec.passive_check))
    if check := spec.active_check:
        first_row = builder.backend_ids.setdefault((*checks, client.upstream), row)
        fields = _build_active_fields(builder, client, check)
        builder.backends.set(row, queue_owner_id=first_row if check.sequential else row, **fields)
        if client.member_use:
            builder.backends.set(row, **_build_member_check_fields(builder, client, check))
        builder.unprobed_backends.append((row, client, check))
    return row


def _build_member_check_fields(
    builder: TableRows, client: SimulatedClient, check: ActiveCheck
) -> dict[str, int]:
    """Return the state of a check that has long known which members of a replica set serve."""
    assert client.member_use is not None
    topology = builder.topology
    name = client.member_use.access.replica_set
    primary = topology.model.tasks.get(topology.primaries[name, 0] or "")
    is_standby = primary is None or primary.service != client.target.name
    return {
        "is_down": is_standby and topology.scenario.replica_sets[name].mode == "primary",
        "streak": 0,
        "closed_client_number": builder.client_ids[client] + 1 if check.closes_connections else 0,
    }


def _build_passive_fields(check: PassiveCheck) -> dict[str, int]:
    return {
        "max_fails": check.max_fails,
        "fail_timeout_ps": check.fail_timeout,
        "recovers_fully": check.recovery == "full",
        "ejects_single": check.eject_single,
    }


def _build_active_fields(
    builder: TableRows, client: SimulatedClient, check: ActiveCheck
) -> dict[str, int]:
    name = f"{client.source}>{client.target.host}"
    interval_ps = min(check.interval, MAX_WAIT_PS)
    timer = f"{client.source}>{client.upstream}" if check.sequential else name
    return {
        "entity_key": hash_name(f"{client.name}/probe"),
        "address_list_id": NULL_ROW_INDEX,
        "interval_ps": interval_ps,
        "is_interval_from_end": check.interval_from == "end",
        "failures": check.failures,
        "streak": check.failures - 1,  # See `proxy_checks.send_probe`.
        "successes": check.successes,
        "due_ps": builder.topology.make_stream_key(timer, "probe phase") % interval_ps,
        "due_backends": NULL_ROW_INDEX,
    }
