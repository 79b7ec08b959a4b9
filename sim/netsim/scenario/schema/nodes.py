"""Nodes, their NICs and the hypervisors that they share."""

import re
from typing import Annotated, Any

from pydantic import BeforeValidator

from netsim.core.data_files import load_data_table
from netsim.core.time_units import PS_PER_MS
from netsim.core.units import UnitError, parse_fraction, parse_size
from netsim.scenario.engine_versions import (
    list_releases,
    parse_release,
)
from netsim.scenario.instance_types import apply_machine_defaults, load_machine_catalog
from netsim.scenario.problems import suggest_valid_names
from netsim.scenario.schema.effects import Effect, declare_key
from netsim.scenario.schema.external import FirewallSpec, PublicNetworkSpec, ResolverSpec
from netsim.scenario.schema.sysctls import NodeSysctls
from netsim.scenario.schema.types import (
    NONEMPTY_STRING_SCHEMA,
    SIZE_PATTERN,
    BitsPerSecond,
    DurationPs,
    LabelName,
    LabelValue,
    MachinePrice,
    Mtu,
    NonEmptyText,
    PositiveDurationPs,
    PositiveMemoryBytes,
    RatePerSecond,
    SchemaModel,
    StrictBoolean,
    ValidatedName,
    ValueParser,
    build_any_of_json_schema,
    build_string_json_schema,
    choice,
    make_integer_range_parser,
    make_number_range_parser,
    wrap_in_list,
)

BPS_PER_GBIT = 10**9
#: The data plane counts credit in millionths of a byte, which must fit in 64 bits.
MAX_BURST_CREDIT_BYTES = 4 * 2**40
#: Docker Engine needs Linux 3 or later.
MIN_KERNEL_MAJOR_VERSION = 3

NIC_OFFLOAD_NAMES = (
    "tso",
    "gso",
    "gro",
    "lro",
    "rx-checksum",
    "tx-checksum",
    "udp-tunnel-tso",
    "udp-tunnel-csum-tso",
    "esp-hw",
    "rfs",
    "rps",
)


def _parse_machine_name(value: Any) -> str:
    catalog = load_machine_catalog()
    if not isinstance(value, str) or value not in catalog:
        help = suggest_valid_names(value, catalog) or "see docs/machines.md for the list"
        raise UnitError("BAD_VALUE", "a known instance type, such as aws/c5.xlarge", help)
    return value


def _parse_cpu_baseline(value: Any) -> float:
    if not (share := parse_fraction(value)):
        raise UnitError("OUT_OF_RANGE", "a share above 0%, such as 20%")
    return share


def _parse_burst_credit_bytes(value: Any) -> int:
    size_bytes = parse_size(value)
    if size_bytes > MAX_BURST_CREDIT_BYTES:
        raise UnitError("OUT_OF_RANGE", "at most 4TiB")
    return size_bytes


#: A Docker Engine version. Editors read an unquoted version as a number.
EngineRelease = Annotated[
    str,
    ValueParser(parse_release, {"type": ["string", "number"], "examples": list(list_releases())}),
]


class Burst(SchemaModel):
    """Burstable bandwidth of a cloud instance: line rate while credit lasts, then a baseline."""

    baseline: BitsPerSecond = declare_key(
        Effect.STEADY,
        description="Bandwidth that is always available. Credit also refills at this rate.",
    )
    credit: Annotated[
        int, ValueParser(_parse_burst_credit_bytes, build_string_json_schema(SIZE_PATTERN))
    ] = declare_key(
        Effect.STEADY,
        description="Amount of data that can be sent at line rate before the NIC is "
        "throttled to "
        "`baseline`. The credit is full at the start.",
    )


class BondSpec(SchemaModel):
    """Several physical links that act as one NIC (Linux bonding)."""

    links: Annotated[int, make_integer_range_parser(2, 8)] = declare_key(
        Effect.STEADY,
        default=2,
        description="Number of physical links. Each has the NIC's `rate`.",
    )
    mode: Annotated[str, choice("balance", "active-backup")] = declare_key(
        Effect.STEADY,
        default="balance",
        description="`balance` assigns each packet to a link by its hash (802.3ad, "
        "balance-xor). `active-backup` uses one link and fails over to another.",
    )
    xmit_hash_policy: Annotated[
        str, choice("layer2", "layer2+3", "layer3+4", "encap2+3", "encap3+4")
    ] = declare_key(
        Effect.STEADY,
        default="layer2",
        description="What `balance` hashes. By default, all traffic to one node takes one link, "
        "and so does all traffic to external hosts, but macvlan containers have MAC addresses of "
        "their own. `layer3+4` separates connections unless they "
        "are in ESP or a VPN, and `encap3+4` always does. The switch hashes like `layer3+4`.",
    )
    miimon: PositiveDurationPs = declare_key(
        Effect.STEADY,
        default=100 * PS_PER_MS,
        description="Link monitoring interval. Packets sent over a failed link are lost until the "
        "next check.",
    )


class NicSpec(SchemaModel):
    """The network interface of a node or hypervisor."""

    name: ValidatedName = declare_key(
        Effect.STEADY,
        default="eth0",
        description="Interface name, used in the names of resources.",
    )
    rate: BitsPerSecond = declare_key(
        Effect.STEADY,
        default=10 * BPS_PER_GBIT,
        description="Line rate in each direction.",
    )
    inbound_rate: BitsPerSecond | None = declare_key(
        Effect.STEADY,
        default=None,
        description="A higher rate toward the node, if a provider limits only what it sends.",
    )
    mtu: Mtu = declare_key(
        Effect.STEADY,
        default=1500,
        description="Maximum IP packet size in bytes.",
    )
    rx_queues: Annotated[int, make_integer_range_parser(1, 256)] | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Number of receive queues. Default: one per core, up to 8.",
    )
    udp_hash: Annotated[str, choice("ports", "addresses")] = declare_key(
        Effect.STEADY,
        default="ports",
        description="What selects the receive queue of a UDP packet, as `ethtool -n eth0 "
        "rx-flow-hash udp4` shows. With `addresses`, all VXLAN packets of one node arrive in one "
        "queue, while plain TCP still spreads.",
    )
    ring: Annotated[int, make_integer_range_parser(1, 65536)] = declare_key(
        Effect.STEADY,
        default=1024,
        description="Number of descriptors in each receive ring.",
    )
    offloads: tuple[Annotated[str, choice(*NIC_OFFLOAD_NAMES)], ...] = declare_key(
        Effect.STEADY,
        default=("tso", "gso", "gro", "rx-checksum", "tx-checksum", "udp-tunnel-tso"),
        description="Enabled offloads; replaces the default list. `rps` spreads received packets "
        "over all cores by flow, and `rfs` steers them to the core that reads them. On a "
        "hypervisor, the default list lacks `udp-tunnel-tso`.",
    )
    qdisc: Annotated[str, choice("pfifo_fast", "fq_codel")] = declare_key(
        Effect.STEADY,
        default="fq_codel",
        description="Transmit queueing discipline (`net.core.default_qdisc`). `pfifo_fast` sends "
        "in arrival order. `fq_codel` serves flows in turn, and drops from those that keep a "
        "backlog. It is the default of systemd since version 217 (`sysctl.d/50-default.conf`).",
    )
    bond: BondSpec | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Bond several links into this NIC. Default: a single link.",
    )
    burst: Burst | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Burstable bandwidth, applied to each direction. Default: the line rate is "
        "always available.",
    )
    pps: RatePerSecond | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Packet rate limit in each direction. Default: no limit.",
    )
    flow_rate: BitsPerSecond | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Bandwidth of a single flow in each direction. An encrypted overlay between "
        "two nodes is one flow. Default: that of `machine`, or no limit.",
    )
    vxlan_checksum_bug: StrictBoolean = declare_key(
        Effect.TIMED,
        default=False,
        description="The NIC sends VXLAN packets with wrong checksums while `tx-checksum` is among "
        "its `offloads`, as some virtual NICs (vmxnet3) do. Other nodes drop them.",
    )

    @property
    def receive_rate_bps(self) -> int:
        """The line rate toward the node."""
        return max(self.rate, self.inbound_rate or 0)


def _allow_single_label_value(schema: dict[str, Any]) -> None:
    """Let the JSON Schema of `labels` accept one value as well as a list."""
    labels = schema["patternProperties"]
    for pattern, values in labels.items():
        labels[pattern] = build_any_of_json_schema(values["items"], {**values, "minItems": 1})


def parse_kernel_version(value: Any) -> str:
    """Reduce a Linux version, as `uname -r` prints it, to `6.1` or `5.15.167`.

    Distribution suffixes, as in `6.1.0-28-amd64` or `6.6.51+rpt-rpi-v8`, are dropped. So is a
    patch level of 0, which distributions use as a placeholder.

    Raises:
        UnitError: The value is not a version, or is older than 3.0.
    """
    match = re.fullmatch(r"(\d+(?:\.\d+){0,2})(?:\.\d\S*|[+_-]\S*)?", str(value), re.ASCII)
    if not match:
        raise UnitError("BAD_VALUE", "a Linux version such as 6.1 or 5.10")
    major, minor, patch = f"{match[1]}.0.0".split(".")[:3]
    if not MIN_KERNEL_MAJOR_VERSION <= int(major) < 100:
        raise UnitError("OUT_OF_RANGE", f"Linux {MIN_KERNEL_MAJOR_VERSION}.0 or later, such as 6.1")
    return f"{major}.{minor}.{patch}" if int(patch) else f"{major}.{minor}"


KernelVersion = Annotated[
    str,
    ValueParser(parse_kernel_version, {"type": ["string", "number"], "examples": ["6.1", "5.10"]}),
]


class NodeGroup(SchemaModel):
    """A group of identical nodes, named after the group: `worker-1`, `worker-2` and so on."""

    count: Annotated[int, make_integer_range_parser(1, 10_000)] = declare_key(
        Effect.STEADY, default=1, description="Number of nodes in the group."
    )
    machine: Annotated[str, ValueParser(_parse_machine_name, NONEMPTY_STRING_SCHEMA)] | None = (
        declare_key(
            Effect.STEADY,
            default=None,
            description="Instance type, such as `aws/c5.xlarge`. Supplies the defaults "
            "for `cores`, `memory`, `nic`, `public`, `resolver`, `firewall` and `price`. A new one "
            "from `--set` or `extends` replaces the earlier hardware. See docs/machines.md.",
        )
    )
    role: Annotated[str, choice("worker", "manager")] = declare_key(
        Effect.STEADY,
        default="worker",
        description="Role of the nodes in the swarm. If no group has managers, the nodes are "
        "plain Docker hosts.",
    )
    availability: Annotated[str, choice("active", "pause", "drain")] = declare_key(
        Effect.STEADY,
        default="active",
        description="As in `docker node update`. Only `active` nodes get new tasks, and `drain` "
        "nodes run none. All of them stay in the routing mesh, and managers keep their vote.",
    )
    cores: Annotated[int, make_integer_range_parser(1, 1024)] = declare_key(
        Effect.STEADY,
        default=4,
        description="Number of CPU cores (vCPUs) per node.",
    )
    cpu_baseline: Annotated[
        float, ValueParser(_parse_cpu_baseline, {"type": ["string", "number"]})
    ] = declare_key(
        Effect.STEADY,
        default=1.0,
        description="Share of its CPUs that a burstable instance can use without running out of "
        "CPU credits, such as `20%`. A load that needs more is not sustained.",
    )
    memory: PositiveMemoryBytes | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Memory per node, such as `8GiB` or `8G`. Default: unlimited.",
    )
    sockets: Annotated[int, make_integer_range_parser(1, 8)] = declare_key(
        Effect.STEADY,
        default=1,
        description="Number of CPU sockets. The NIC is attached to one, and copying data costs "
        "more CPU time on the others.",
    )
    smt: Annotated[float, make_number_range_parser(0.5, 1)] | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Treat `cores` as hardware threads, two per physical core. The value is the "
        "relative speed of a thread while its sibling is busy, typically 0.6.",
    )
    profile: NonEmptyText = declare_key(
        Effect.STEADY,
        default="stock",
        description="Host profile with kernel settings and network stack costs: `stock`, `tuned`, "
        "`lab`, or the path of a YAML file relative to the scenario.",
    )
    cpu_model: Annotated[str, choice(*load_data_table("generations.yaml"))] | None = declare_key(
        Effect.STEADY,
        default=None,
        description="CPU generation, which scales the CPU time of the network stack and of "
        "dockerd. Default: that of the profile. The values in a profile file are not scaled.",
    )
    kernel: KernelVersion | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Linux version (`uname -r`), which selects kernel behavior and defaults. "
        "`6.1` means 6.1.0. Default: that of the profile.",
    )
    sysctls: NodeSysctls = declare_key(
        Effect.STEADY,
        default=NodeSysctls.defaults(),
        description="Kernel settings that replace those of the profile.",
    )
    nic: NicSpec = declare_key(
        Effect.STEADY,
        default=NicSpec.defaults(),
        description="Network interface of each node.",
    )
    public: PublicNetworkSpec = declare_key(
        Effect.STEADY,
        default=PublicNetworkSpec.defaults(),
        description="Rate, MTU and idle timeout of each node toward the internet.",
    )
    resolver: ResolverSpec = declare_key(
        Effect.STEADY,
        default=ResolverSpec.defaults(),
        description="Upstream DNS resolver of each node.",
    )
    firewall: FirewallSpec = declare_key(
        Effect.STEADY,
        default=FirewallSpec.defaults(),
        description="The provider's firewall in front of each node.",
    )
    hostnames: tuple[NonEmptyText, ...] = declare_key(
        Effect.STEADY,
        default=(),
        description="Real hostnames of the nodes, in order. They match `node.hostname` "
        "constraints and can be used wherever a node is named. Default: GROUP-1, GROUP-2 and so "
        "on.",
    )
    labels: dict[LabelName, Annotated[tuple[LabelValue, ...], BeforeValidator(wrap_in_list)]] = (
        declare_key(
            Effect.STEADY,
            default={},
            description="Node labels. A list of values is assigned to the nodes round-robin.",
            json_schema_extra=_allow_single_label_value,
        )
    )
    engine_labels: dict[LabelName, LabelValue] = declare_key(
        Effect.STEADY,
        default={},
        description="Engine labels (`dockerd --label`), which match `engine.labels` constraints.",
    )
    engine: EngineRelease | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Docker Engine version of this group. Default: `swarm.engine`.",
    )
    ipvs: StrictBoolean = declare_key(
        Effect.STEADY,
        default=True,
        description="Whether dockerd can use IPVS. If not, as in many LXC containers, the node "
        "refuses connections to VIPs and to its routing mesh ports.",
    )
    behind_nat: StrictBoolean = declare_key(
        Effect.TIMED,
        default=False,
        description="Other nodes have no VPN endpoint for these nodes, so only these can start a "
        "handshake. It matters after a `restart_vpn` fault.",
    )
    boot_time: DurationPs | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Time from power-on until dockerd starts, after a `crash` or a `reboot`. "
        "Default: 30s.",
    )
    live_restore: StrictBoolean = declare_key(
        Effect.STEADY,
        default=False,
        description="Keep containers running while dockerd restarts. Swarm mode does not allow "
        "this, so it is hypothetical for services.",
    )
    userland_proxy: StrictBoolean = declare_key(
        Effect.STEADY,
        default=True,
        description="dockerd's `userland-proxy`. Each port that a container or a host-mode task "
        "publishes then has docker-proxy processes, which need memory and relay the connections to "
        "`localhost`, and those of containers to their own node.",
    )
    price: MachinePrice | None = declare_key(
        Effect.NONE,
        default=None,
        description="Price of one node per month or hour, such as `7.5 EUR/month` or `0.34/h`. "
        "Default: that of `machine`, unless the group changes its `cores` or `memory`.",
    )

    @classmethod
    def expand_short_form(cls, value: Any) -> Any:
        """Fill in omitted keys from the instance type that `machine` names."""
        return apply_machine_defaults(value) if isinstance(value, dict) else value

    def label(self, key: str, index: int) -> str | None:
        """Return the value of the node label `key` on the group's node number `index` (from 0).

        Returns None if the group does not have that label.
        """
        values = self.labels.get(key, ())
        return values[index % len(values)] if values else None

    def hostname(self, group: str, index: int) -> str:
        """Return the hostname of the node at a zero-based index in the named group."""
        return self.hostnames[index] if index < len(self.hostnames) else f"{group}-{index + 1}"

    def rx_queues(self) -> int:
        """Return the NIC's number of receive queues, with the default applied."""
        return self.nic.rx_queues or min(self.cores, 8)


class Hypervisor(SchemaModel):
    """A physical host whose CPU cores several nodes share."""

    cores: Annotated[int, make_integer_range_parser(1, 4096)] = declare_key(
        Effect.STEADY, description="Number of physical cores."
    )
    nodes: tuple[NonEmptyText, ...] = declare_key(
        Effect.STEADY,
        description="Nodes that run on this host: names, groups, patterns or labels.",
    )
    nic: NicSpec | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Physical NIC that the nodes share through a virtual switch. Default: each "
        "node has a dedicated switch port.",
    )
