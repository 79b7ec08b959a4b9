"""The timing of external key-value stores, from `data/kv.yaml`."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache

from netsim.core.data_files import extract_data_table_values, load_data_table


@dataclass(frozen=True, slots=True)
class KvStoreConstants:
    """The timing parameters of one key-value store: Consul, etcd or ZooKeeper.

    Attributes:
        raft_tick_ps: The length of one Raft tick, the unit of the `*_ticks` attributes.
        election_ticks: A follower's minimum election timeout.
        election_spread: A random number of ticks below this is added to each election timeout.
        campaign_ticks: A candidate's minimum election timeout.
        lease_ticks: How long a follower ignores votes after a heartbeat; 0 for hashicorp/raft.
        expiry_scan_ps: How often the store looks for expired keys.
        session_timeout_ps: The lifetime of a client's keys; 0 if each key has its own TTL.
        request_timeout_ps: How long a client waits for a response before it retries.
        connect_refused_ps: The time until `docker network connect` fails without a quorum.
        disconnect_refused_ps: The time until `docker network disconnect` fails without a quorum.
        port_closed_timeout_ps: The time until either fails if the store refuses connections.
        unreachable_timeout_ps: The time until either fails if the store does not respond.
        endpoint_creation_ps: The time from `docker network connect` to publishing the name.
        sandbox_join_ps: The time from publishing the name until the container has joined.
        quiescent_ps: How long Serf holds back an event in order to coalesce it.
    """

    raft_tick_ps: int
    election_ticks: int
    election_spread: int
    campaign_ticks: int
    lease_ticks: int
    expiry_scan_ps: int
    session_timeout_ps: int
    request_timeout_ps: int
    connect_refused_ps: int
    disconnect_refused_ps: int
    port_closed_timeout_ps: int
    unreachable_timeout_ps: int
    endpoint_creation_ps: int
    sandbox_join_ps: int
    quiescent_ps: int


@cache
def load_kv_constants(kind: str) -> KvStoreConstants:
    """Return the timing parameters of a key-value store: "consul", "etcd" or "zookeeper"."""
    data = load_data_table("kv.yaml")
    return KvStoreConstants(**extract_data_table_values({**data[kind], **data["serf"]}))
