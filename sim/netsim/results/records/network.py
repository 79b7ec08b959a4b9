"""The counters of a run's network devices. Totals cover the measured period."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple


class DeviceTotals(NamedTuple):
    """What passed one kind of device in one direction, with a value for each node.

    `crypto_ps` is the CPU time of encryption or decryption, from the cost per packet and byte.
    """

    packets: list[int]
    size_bytes: list[int]
    crypto_ps: list[int]


class TableCounters(NamedTuple):
    """The counters of a node's conntrack and IPVS tables, named as in `ConntrackNode`."""

    namespace_peak: int
    table_full_count: int
    no_nat_port_count: int
    scheduled_connection_count: int


class BackendCounters(NamedTuple):
    """The tasks of one service, with their nodes, requests and accepted connections."""

    tasks: list[str]
    nodes: list[str]
    requests: list[int]
    connections: list[int]


class NetworkRecord(NamedTuple):
    """The counters of all devices. Internal runs and the `flow` engine have none.

    Attributes:
        link_packets: The frames that each link has sent, by its name.
        link_users: By the name of the first of a group of parallel links, their largest users: the
            server, the direction, the overlay network and the bytes on the wire.
        zone_bytes: The bytes on the wire by source and target rack or site. None is the outside.
        devices: The traffic by device, Docker network and direction, as in `DeviceCounterKey`.
        tables: The table counters, by node.
        backends: The tasks of each service and standalone container.
    """

    link_packets: dict[str, int]
    link_users: Mapping[str, list[tuple[str, str, str, int]]]
    zone_bytes: dict[tuple[str | None, str | None], int]
    devices: Mapping[tuple[str, str, str], DeviceTotals]
    tables: dict[str, TableCounters]
    backends: Mapping[str, BackendCounters]
