"""Swarm-wide settings, and the key-value store that can replace swarm mode."""

import re
from typing import Annotated, Any

from netsim.core.time_units import PS_PER_S
from netsim.core.units import UnitError, parse_duration
from netsim.scenario.engine_versions import (
    get_default_release,
    get_newest_known_release,
)
from netsim.scenario.schema.effects import Effect, declare_key
from netsim.scenario.schema.nodes import EngineRelease
from netsim.scenario.schema.types import (
    DURATION_PATTERN,
    Mtu,
    NonEmptyText,
    PositiveDurationPs,
    SchemaModel,
    StrictBoolean,
    Subnet,
    ValueParser,
    build_string_json_schema,
    choice,
    make_integer_range_parser,
)

DEFAULT_DATA_PATH_PORT = 4789
TASK_NAME_PATTERN = r".+\.[1-9][0-9]{0,8}"


class ClusterStore(SchemaModel):
    """An external key-value store for overlay networks without swarm mode (Docker 20.10)."""

    kind: Annotated[str, choice("consul", "etcd", "zookeeper")] = declare_key(
        Effect.TIMED, description="Key-value store product."
    )
    nodes: tuple[NonEmptyText, ...] = declare_key(
        Effect.TIMED,
        description="Nodes that run the store, ideally 3 or 5: names, groups, patterns or labels.",
    )
    heartbeat: PositiveDurationPs = declare_key(
        Effect.TIMED,
        default=20 * PS_PER_S,
        description="Interval at which each Docker Engine renews its registration "
        "(`discovery.heartbeat`).",
    )
    ttl: PositiveDurationPs = declare_key(
        Effect.TIMED,
        default=60 * PS_PER_S,
        description="Lifetime of a registration (`discovery.ttl`). ZooKeeper uses its session "
        "timeout instead.",
    )


def _parse_cert_expiry(value: Any) -> int:
    duration_ps = parse_duration(value)
    if duration_ps < 3600 * PS_PER_S:  # MinNodeCertExpiration in SwarmKit's ca/certificates.go.
        raise UnitError("OUT_OF_RANGE", "at least 1h, the minimum that Docker accepts")
    return duration_ps


def _parse_task_name(value: Any) -> str:
    if not (isinstance(value, str) and re.fullmatch(TASK_NAME_PATTERN, value)):
        raise UnitError("BAD_VALUE", "the name of a service and a slot number, such as web.1")
    return value


TaskName = Annotated[
    str, ValueParser(_parse_task_name, build_string_json_schema(f"^{TASK_NAME_PATTERN}$"))
]


class SwarmSpec(SchemaModel):
    """Swarm-wide settings, named after the options of `docker swarm init`."""

    engine: EngineRelease | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Docker Engine version, 20.10 or later, or `next` for the development branch. "
        f"A version after {get_newest_known_release()} is simulated as that one, with a note. "
        f"Default: {get_default_release()}, or 20.10 with `cluster_store`.",
    )
    firewall_backend: Annotated[str, choice("iptables", "nftables")] = declare_key(
        Effect.STEADY,
        default="iptables",
        description="dockerd's `--firewall-backend`. With `nftables`, which is experimental in "
        "29.10, a VIP and the routing mesh choose a random task for each connection, without IPVS.",
    )
    dispatcher_heartbeat: PositiveDurationPs = declare_key(
        Effect.STEADY,
        default=5 * PS_PER_S,
        description="Interval between heartbeats from a node to its manager.",
    )
    task_history_limit: Annotated[int, make_integer_range_parser(0, 1000)] = declare_key(
        Effect.STEADY,
        default=5,
        description="Number of tasks to retain per slot, including the running one.",
    )
    snapshot_interval: Annotated[int, make_integer_range_parser(1, 10_000_000)] = declare_key(
        Effect.STEADY,
        default=10_000,
        description="Number of Raft log entries between snapshots. A manager that is further "
        "behind receives a full snapshot.",
    )
    max_snapshots: Annotated[int, make_integer_range_parser(0, 1000)] = declare_key(
        Effect.STEADY,
        default=0,
        description="Number of old Raft snapshots to retain.",
    )
    cert_expiry: Annotated[
        int, ValueParser(_parse_cert_expiry, build_string_json_schema(DURATION_PATTERN))
    ] = declare_key(
        Effect.STEADY,
        default=90 * 86_400 * PS_PER_S,
        description="Validity period of node certificates, at least 1h. A node whose certificate "
        "expires while it is down cannot rejoin.",
    )
    autolock: StrictBoolean = declare_key(
        Effect.STEADY,
        default=False,
        description="Require a key to start a manager after a restart. See the `unlock` operation.",
    )
    data_path_port: Annotated[int, make_integer_range_parser(1024, 49151)] = declare_key(
        Effect.STEADY, default=DEFAULT_DATA_PATH_PORT, description="UDP port for VXLAN traffic."
    )
    default_addr_pool: tuple[Subnet, ...] = declare_key(
        Effect.STEADY,
        default=("10.0.0.0/8",),
        description="Address pools from which overlay networks get their subnets.",
    )
    default_addr_pool_mask_length: Annotated[int, make_integer_range_parser(8, 29)] = declare_key(
        Effect.STEADY,
        default=24,
        description="Prefix length of the subnets taken from the pools.",
    )
    bridge_mtu: Mtu | None = declare_key(
        Effect.STEADY,
        default=None,
        description="MTU of Docker's own bridges in bytes: docker0 (`mtu` in daemon.json) and "
        "docker_gwbridge (if it was recreated). Default: 1500, whatever the NIC has.",
    )
    tasks: dict[NonEmptyText, tuple[TaskName, ...]] = declare_key(
        Effect.STEADY,
        default={},
        description="The tasks that each node runs at the start, such as `worker-1: [web.1]`. It "
        "applies only if every node is listed. Other tasks get a typical placement.",
    )

    @property
    def has_other_data_path_port(self) -> bool:
        """Whether VXLAN uses another port than its own."""
        return self.data_path_port != DEFAULT_DATA_PATH_PORT

    @property
    def uses_ipvs(self) -> bool:
        """Whether IPVS balances the connections to VIPs and to the routing mesh."""
        return self.firewall_backend == "iptables"
