"""The machines: node groups, their NICs, the fabric between them and the world outside."""

import re
from typing import Annotated, Any

from pydantic import BeforeValidator, Field

from netsim.core.data_files import load_data_table
from netsim.core.time_units import PS_PER_S
from netsim.core.units import UnitError, parse_duration, parse_size
from netsim.scenario.engine_versions import get_default_release, list_releases, parse_release
from netsim.scenario.problems import suggest
from netsim.scenario.schema.ingress import LoadBalancerSpec
from netsim.scenario.schema.types import (
    SIZE_PATTERN,
    Duration,
    Flag,
    LabelName,
    LabelValue,
    Mtu,
    Name,
    PerSecond,
    PositiveDuration,
    PositiveMemory,
    PositiveSize,
    Price,
    Rate,
    Share,
    Strict,
    Subnet,
    Text,
    Value,
    choice,
    number,
    whole,
)

GBIT = 10**9
US = 10**6
#: Counted in millionths of a byte, this fits 64 bits.
MAX_CREDIT = 4 * 2**40
MS = 10**9

OFFLOADS = (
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


def _as_list(value: Any) -> Any:
    return value if isinstance(value, (list, tuple, dict)) else [value]


def _machine(value: Any) -> str:
    from netsim.scenario.instance_types import load_machine_catalog

    names = load_machine_catalog()
    if not isinstance(value, str) or value not in names:
        raise UnitError(
            "BAD_VALUE",
            "the name of a machine",
            help=suggest(value, names) or "docs/machines.md lists them",
        )
    return value


def _credit(value: Any) -> int:
    size = parse_size(value)
    if size > MAX_CREDIT:
        raise UnitError("OUT_OF_RANGE", "a credit of at most 4TiB")
    return size


#: The first Linux that Docker Engine runs on has a 3 before the point.
OLDEST = 3
#: A release of Docker Engine; YAML reads one without quotes as a number.
Release = Annotated[
    str, Value(parse_release, {"type": ["string", "number"], "examples": list(list_releases())})
]


class Burst(Strict):
    """Burst credit, as clouds give it: the line rate while it lasts, the baseline after it."""

    baseline: Rate = Field(
        description="What always passes, and the pace at which credit comes back (bit/s)."
    )
    credit: Annotated[int, Value(_credit, {"type": "string", "pattern": SIZE_PATTERN})] = Field(
        description="Bytes that pass at the line rate before the baseline holds, full at the start."
    )


class BondSpec(Strict):
    """Several cables that are one card (Linux bonding)."""

    links: Annotated[int, whole(2, 8)] = Field(
        default=2, description="Cables (count), each with the card's rate."
    )
    mode: Annotated[str, choice("balance", "active-backup")] = Field(
        default="balance",
        description="balance: each connection keeps to one cable by its hash (802.3ad, balance-xor); "
        "active-backup: one cable, another when it fails.",
    )
    miimon: PositiveDuration = Field(
        default=100 * MS,
        description="Time between two looks at the cables; until then, what goes over a dead one is lost.",
    )


class NicSpec(Strict):
    """The network card of a node."""

    name: Name = Field(default="eth0", description="Name of the interface, used in station names.")
    rate: Rate = Field(default=10 * GBIT, description="Line rate in each direction (bit/s).")
    mtu: Mtu = Field(default=1500, description="Largest IP packet (bytes).")
    rx_queues: Annotated[int, whole(1, 256)] | None = Field(
        default=None, description="Receive queues (count); without it one per core, at most 8."
    )
    ring: Annotated[int, whole(1, 65536)] = Field(
        default=1024, description="Descriptors in each transmit and receive ring (packets)."
    )
    offloads: tuple[Annotated[str, choice(*OFFLOADS)], ...] = Field(
        default=("tso", "gso", "gro", "rx-checksum", "tx-checksum", "udp-tunnel-tso"),
        description="What the card or the kernel does for many packets at once, rfs (packets are received on the core that reads "
        "them) and rps (the core of a receive queue hands packets on to all cores, by their flow); replaces the default list, which on a "
        "hypervisor's nodes is without udp-tunnel-tso.",
    )
    qdisc: Annotated[str, choice("pfifo_fast", "fq_codel")] = Field(
        default="pfifo_fast",
        description="How flows share the transmit queue: in the order of arrival, or by turns (net.core.default_qdisc; "
        "systemd sets fq_codel).",
    )
    bond: BondSpec | None = Field(default=None, description="Several cables; without it, one.")
    burst: Burst | None = Field(
        default=None,
        description="Burst credit of each direction; without it, the line rate always holds.",
    )
    pps: PerSecond | None = Field(
        default=None,
        description="Most packets per second in each direction (1/s); without it, any number.",
    )


def _or_one_value(schema: dict[str, Any]) -> None:
    """A label may be one value as well as a list."""
    values = schema["patternProperties"]
    for name, many in values.items():
        values[name] = {"anyOf": [many["items"], {**many, "minItems": 1}]}


def parse_kernel_version(value: Any) -> str:
    """A version of Linux, as somebody writes it. Raises ``UnitError``."""
    expected = "a version of Linux, like 6.1 or 5.10"
    # What distributions add behind it: 6.1.0-28-amd64, 6.6.51+rpt-rpi-v8, 5.15.167.4-microsoft-standard-WSL2, 4.4.302+
    match = re.fullmatch(r"(\d+(?:\.\d+){0,2})(?:\.\d\S*|[+_-]\S*)?", str(value), re.ASCII)
    if isinstance(value, bool) or not match:
        raise UnitError("BAD_VALUE", expected)
    parts = match[1].split(".")
    if not OLDEST <= int(parts[0]) < 100:
        raise UnitError("OUT_OF_RANGE", f"{expected}, from {OLDEST}.0 on")
    known = len(parts) == 3 and int(
        parts[2]
    )  # distributions have a 0 there, and then their own: 6.1.0-28
    return ".".join((parts + ["0"])[: 3 if known else 2])


class NodeGroup(Strict):
    """Machines of one kind. Node names are the group's name and a number: worker-1, worker-2, ..."""

    count: Annotated[int, whole(1, 10_000)] = Field(
        default=1, description="Machines in the group (count)."
    )
    machine: Annotated[str, Value(_machine, {"type": "string", "minLength": 1})] | None = Field(
        default=None,
        description="Name of a machine, whose cores, memory, card and price it has; docs/machines.md.",
    )
    role: Annotated[str, choice("worker", "manager")] = Field(
        default="worker", description="Role in the swarm."
    )
    cores: Annotated[int, whole(1, 1024)] = Field(
        default=4, description="CPU cores of each machine (count)."
    )
    memory: PositiveMemory | None = Field(
        default=None,
        description="Memory of each machine (size), as Docker writes it: 8GiB or 8G; without it, it never runs out.",
    )
    sockets: Annotated[int, whole(1, 8)] = Field(
        default=1,
        description="Sockets (count); the card is on one, and copies on the others cost more.",
    )
    smt: Annotated[float, number(0.5, 1)] | None = Field(
        default=None,
        description="cores are hardware threads, two on a core: the speed of each while both work (1); usual is 0.6.",
    )
    profile: Text = Field(
        default="stock",
        description="Host profile: stock, tuned, or a YAML file relative to the scenario.",
    )
    cpu_model: Annotated[str, choice(*load_data_table("generations.yaml"))] | None = Field(
        default=None,
        description="Generation of the processors, which stage costs and dockerd's work go by; without it, and with a profile of your own, the profile's.",
    )
    kernel: (
        Annotated[
            str,
            Value(
                parse_kernel_version, {"type": ["string", "number"], "examples": ["6.1", "5.10"]}
            ),
        ]
        | None
    ) = Field(
        default=None,
        description="Version of Linux (uname -r), which decides how some things are and what others are set to (6.1: its first release); without it, the profile's.",
    )
    nic: NicSpec = Field(default=NicSpec.defaults(), description="The network card.")
    hostnames: tuple[Text, ...] = Field(
        default=(),
        description="Real names of the machines, for node.hostname in constraints and wherever a node is named; without them, the names here.",
    )
    labels: dict[LabelName, Annotated[tuple[LabelValue, ...], BeforeValidator(_as_list)]] = Field(
        default={},
        description="Node labels. A list of values is dealt out over the machines in turn.",
        json_schema_extra=_or_one_value,
    )
    engine_labels: dict[LabelName, LabelValue] = Field(
        default={},
        description="Labels of the engines (dockerd --label), for engine.labels in constraints.",
    )
    engine: Release | None = Field(
        default=None, description="Release of Docker Engine, where it is another than swarm.engine."
    )
    live_restore: Flag = Field(
        default=False,
        description="dockerd keeps its containers when it starts again; a swarm refuses such nodes, so for services it is "
        "a what-if.",
    )
    price: Price | None = Field(default=None, description="Price of one machine (money per hour).")

    @classmethod
    def short_form(cls, value: Any) -> Any:
        """With what its machine's facts say, where it says nothing itself."""
        from netsim.scenario.instance_types import apply_machine_defaults, load_machine_catalog

        name = value.get("machine") if isinstance(value, dict) else None
        facts = load_machine_catalog().get(name) if isinstance(name, str) else None
        return value if facts is None else apply_machine_defaults(value, facts)

    def label(self, key: str, index: int) -> str | None:
        """The value of a label on the group's machine number ``index`` (from 0)."""
        values = self.labels.get(key, ())
        return values[index % len(values)] if values else None

    def hostname(self, group: str, index: int) -> str:
        """The real name of machine number ``index`` (from 0) of the group."""
        return self.hostnames[index] if index < len(self.hostnames) else f"{group}-{index + 1}"

    def rx_queues(self) -> int:
        """Receive queues of the card, the default resolved (count)."""
        queues: int | None = self.nic.rx_queues
        return min(self.cores, 8) if queues is None else queues


class Hypervisor(Strict):
    """A machine that several nodes share."""

    cores: Annotated[int, whole(1, 4096)] = Field(description="Physical cores (count).")
    nodes: tuple[Text, ...] = Field(
        description="Names of the nodes that run on it; worker-* stands for all that begin so."
    )
    nic: NicSpec | None = Field(
        default=None,
        description="Its card, which the nodes share behind a virtual switch; without it, each has a port of its own.",
    )


def _vlan(value: Any) -> str:
    text = str(value) if isinstance(value, int) and not isinstance(value, bool) else value
    if (
        not isinstance(text, str)
        or not text.isascii()
        or not text.isdigit()
        or not 1 <= int(text[:9]) <= 4094
    ):
        raise UnitError("BAD_VALUE", "the number of a VLAN, from 1 to 4094")
    return text


VlanId = Annotated[str, Value(_vlan, {"type": "string", "pattern": "^[1-9][0-9]{0,3}$"})]


class Vlan(Strict):
    """A VLAN of the switch."""

    gateway: Flag = Field(
        default=True, description="The switch routes it to the outside and to the nodes."
    )


class LeafSpine(Strict):
    """Racks with a leaf switch each, under spines: connections are spread over the spines by their flow hash (ECMP)."""

    label: Text = Field(default="rack", description="The label by which nodes stand in racks.")
    spines: Annotated[int, whole(1, 64)] = Field(
        default=2, description="Spine switches, each with a link to every leaf (count)."
    )
    uplink: Rate = Field(default=40 * 10**9, description="Rate of each of these links (bit/s).")
    buffer: PositiveSize = Field(
        default=12 * 2**20,
        description="Buffer of each port between switches (bytes); beyond it, drops.",
    )


class Wan(Strict):
    """Sites that are joined by a line each."""

    label: Text = Field(default="site", description="The label by which nodes stand in sites.")
    latency: PositiveDuration = Field(
        description="One way between two sites, besides the switches."
    )
    between: dict[Text, PositiveDuration] = Field(
        default={},
        description="One way between two named sites, as east/west, where that differs from latency.",
    )
    rate: Rate = Field(description="Rate of each site's line to the others (bit/s).")
    buffer: PositiveSize = Field(
        default=12 * 2**20, description="Buffer before each line (bytes); beyond it, drops."
    )

    def one_way(self, a: str, b: str) -> int:
        """Between two sites (ps); 0 within one."""
        if a == b:
            return 0
        return self.between.get(f"{a}/{b}", self.between.get(f"{b}/{a}", self.latency))


class FabricSpec(Strict):
    """The switch that connects the nodes, or switches in racks and sites."""

    latency: Duration = Field(
        default=1 * US, description="Time through the switch without queueing."
    )
    rate: Rate | None = Field(
        default=None,
        description="What one switch forwards at most, all ports together (bit/s); without it, it never blocks.",
    )
    buffer: PositiveSize = Field(
        default=12 * 2**20, description="Buffer of each port (bytes); beyond it, drops."
    )
    mtu: Mtu | None = Field(
        default=None,
        description="Largest IP packet that it carries (bytes), which nobody is told; without it, any.",
    )
    alpha: Annotated[float, number(0.01, 100)] | None = Field(
        default=None,
        description="The ports of a switch share one buffer: each may queue up to alpha times what is free of it (1).",
    )
    vlans: dict[VlanId, Vlan] = Field(
        default={},
        description="VLANs on the nodes' ports, by number; without any the switch carries and routes all.",
    )
    reflective_relay: Flag = Field(
        default=False,
        description="A frame may leave by the port that it came from (802.1Qbg), as vepa needs.",
    )
    leaf_spine: LeafSpine | None = Field(
        default=None,
        description="Racks and spines; without it, one switch joins the nodes of a site.",
    )
    wan: Wan | None = Field(default=None, description="Sites over a WAN; without it, there is one.")


class OutsideSpec(Strict):
    """The world outside the swarm."""

    clients: Annotated[int, whole(1, 10_000_000)] = Field(
        default=1000, description="Client machines, each with an address (count)."
    )
    rtt: Duration = Field(
        default=20 * MS, description="Round trip between a client and the swarm's edge."
    )
    loss: Share = Field(
        default=0.0, description="Share of the packets from outside that get lost on their way."
    )
    reorder: Share = Field(
        default=0.0,
        description="Share of the packets from outside that come so late that they were sent again before: where connections are translated, "
        "kernels before 6.1 take them for invalid, and reset the connection.",
    )
    load_balancer: LoadBalancerSpec = Field(
        default=LoadBalancerSpec.defaults(),
        description="The load balancer or DNS list in front of the swarm.",
    )

    @property
    def loses(self) -> bool:
        """Whether something happens to packets on their way from there."""
        return self.loss > 0 or self.reorder > 0


class ClusterStore(Strict):
    """An external key-value store that engines share overlays by, without swarm mode (engines up to 20.10)."""

    kind: Annotated[str, choice("consul", "etcd", "zookeeper")] = Field(description="Which store.")
    nodes: tuple[Text, ...] = Field(
        description="Names of the nodes that it runs on, best 3 or 5; store-* stands for all that begin so."
    )
    heartbeat: PositiveDuration = Field(
        default=20 * PS_PER_S,
        description="Time between two registrations of an engine (discovery.heartbeat).",
    )
    ttl: PositiveDuration = Field(
        default=60 * PS_PER_S,
        description="How long a registration lives (discovery.ttl); ZooKeeper goes by its session instead.",
    )


def _expiry(value: Any) -> int:
    """SK ca/certificates.go MinNodeCertExpiration."""
    duration = parse_duration(value)
    if duration < 3600 * PS_PER_S:
        raise UnitError("OUT_OF_RANGE", "a validity of at least 1h, as docker swarm takes it")
    return duration


class SwarmSpec(Strict):
    """Settings of the swarm, in the words of docker swarm init and update, and the engine that it runs on."""

    engine: Release | None = Field(
        default=None,
        description=f"Release of Docker Engine, from 20.10 on; without it {get_default_release()}, the newest that was measured (beside "
        "cluster_store 20.10). next: the development branch.",
    )
    dispatcher_heartbeat: PositiveDuration = Field(
        default=5 * PS_PER_S, description="Time between two heartbeats of a node."
    )
    task_history_limit: Annotated[int, whole(0, 1000)] = Field(
        default=5, description="Tasks kept for each slot, the running one among them (count)."
    )
    snapshot_interval: Annotated[int, whole(1, 10_000_000)] = Field(
        default=10_000,
        description="Raft log entries between two snapshots (count); a manager that has missed more gets the whole store.",
    )
    max_snapshots: Annotated[int, whole(0, 1000)] = Field(
        default=0, description="Old Raft snapshots kept (count)."
    )
    cert_expiry: Annotated[int, Value(_expiry, {"type": "string"})] = Field(
        default=90 * 86_400 * PS_PER_S,
        description="Validity of the nodes' certificates, at least 1h; a node that is away until its own has ended is not let back.",
    )
    autolock: Flag = Field(
        default=False, description="Managers need a key after a restart (operation unlock)."
    )
    data_path_port: Annotated[int, whole(1024, 49151)] = Field(
        default=4789, description="UDP port of VXLAN."
    )
    default_addr_pool: tuple[Subnet, ...] = Field(
        default=("10.0.0.0/8",), description="Where overlay networks get their subnets from."
    )
    default_addr_pool_mask_length: Annotated[int, whole(8, 30)] = Field(
        default=24, description="Mask length of these subnets (bits)."
    )
