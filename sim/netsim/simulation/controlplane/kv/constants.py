"""Constants of key-value stores, from ``data/kv.yaml``."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache

from netsim.core.data_files import extract_values, load_data_table


@dataclass(frozen=True, slots=True)
class StoreTable:
    """Of one kind of store: its elections, how late it looks for what has expired, the session that its keys live by
    (0: their own TTL). ``request_ps``: how long a client waits for an answer before it asks again. When it gives up (ps): without a majority,
    where ports refuse (``closed_ps``), and where nothing is heard. ``connect_ps``: joining a network, until its name is out, and
    ``join_ps`` until the container is there; ``quiescent_ps``: of Serf's events."""

    tick_ps: int
    election_ticks: int
    election_spread: int
    campaign_ticks: int
    expiry_ps: int
    session_ps: int
    lease_ticks: int
    request_ps: int
    connect_refused_ps: int
    disconnect_refused_ps: int
    closed_ps: int
    silent_ps: int
    connect_ps: int
    join_ps: int
    quiescent_ps: int


@cache
def store_table(kind: str) -> StoreTable:
    """The shipped table of ``consul``, ``etcd`` or ``zookeeper``."""
    data = load_data_table("kv.yaml")
    return StoreTable(**extract_values({**data[kind], **data["serf"]}))
