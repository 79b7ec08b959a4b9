"""The `setup` and `paths` sections: what was simulated, for readers without the scenario file."""

from __future__ import annotations

from typing import NamedTuple

from pydantic import field_validator

from netsim.core.messages import Message
from netsim.results.schema.base import ResultModel
from netsim.scenario.engine_versions import parse_release


class NodeGroupSetup(ResultModel):
    """A group of identical nodes."""

    group: str
    """The name of the group."""
    count: int
    """The number of nodes."""
    role: str
    """The Swarm role of the nodes."""
    cores: int
    """The number of CPUs of each node."""
    profile: str
    """The host profile, which gives the CPU cost of each stage of the network stack."""
    profile_sha256: str | None = None
    """The hash of that profile, if it is a file."""
    nic_bps: int
    """The line rate of each node's NIC."""
    mtu: int
    """The MTU of the NIC, in bytes."""
    price_per_h: float | None = None
    """The hourly price of one node, if the scenario gives one."""
    currency: str | None = None
    """The currency of that price, such as `EUR`, if the scenario gives one."""
    smt: float | None = None
    """The speed of a hardware thread while its sibling is busy, from 0.5 to 1. Null without SMT."""


class ServiceSetup(ResultModel):
    """A service and the work that it does for each request."""

    name: str
    """The name of the service."""
    tasks: int
    """The number of tasks at the start."""
    workers: int
    """The number of requests that one task can process at once."""
    cpu: Message
    """The CPU time per request, for each route."""
    wait: Message
    """The time per request spent waiting without using the CPU, for each route."""
    calls: list[Message]
    """The calls that the service makes to other services and queues."""
    callees: list[str] = []
    """The services that it calls. A broker lists the consumers of its queues."""


class ExternalSetup(ResultModel):
    """A service outside the swarm."""

    rtt_s: float
    """The round-trip time to it."""
    response_time_s: float
    """The mean time that it takes to respond."""
    addresses: int
    """The number of its IP addresses."""
    uses_nat_gateway: bool = False
    """Whether it is reached through the NAT gateway."""


class NetworkSetup(ResultModel):
    """A Docker network, which may be one that Docker creates by itself."""

    name: str
    """The name of the network."""
    driver: str
    """The network driver."""
    subnet: str
    """The subnet in CIDR notation. Empty if endpoints use the node's address."""
    endpoints: list[str]
    """The services and standalone containers that are attached."""
    groups: list[str]
    """The node groups on which the attached endpoints run."""


class WorkloadSetup(ResultModel):
    """A source of load."""

    name: str
    """The name of the workload."""
    service: str = ""
    """The service or container that receives the requests."""
    source: str = ""
    """The service, container or node that sends them, or `outside`."""
    description: Message
    """Its source, target, rate and connection settings."""


class DockerSetup(ResultModel):
    """The Docker Engine versions in the cluster."""

    releases: dict[str, str]
    """The Docker Engine version of each node group, such as `29.7`."""
    relevant_differences: list[str]
    """The known differences between Docker Engine versions that affect this scenario."""

    @field_validator("releases")
    @classmethod
    def _check_releases(cls, releases: dict[str, str]) -> dict[str, str]:
        for release in releases.values():
            parse_release(release)
        return releases


class Setup(ResultModel):
    """The simulated system and the assumptions behind the numbers."""

    description: str | None
    """The description that the scenario gives."""
    duration_s: float
    """The measured period of each run."""
    warmup_s: float
    """The warm-up before the measured period."""
    nodes: list[NodeGroupSetup]
    """The node groups."""
    services: list[ServiceSetup]
    """The services."""
    external: dict[str, ExternalSetup] = {}
    """The external services that calls or workloads use, by name. This can include `outside`."""
    networks: list[NetworkSetup]
    """The networks."""
    loads: list[WorkloadSetup]
    """The workloads."""
    fabric: Message
    """The physical network between the nodes."""
    load_balancer: str = ""
    """The algorithm with which the external load balancer chooses a node."""
    docker: DockerSetup
    """The Docker Engine versions."""
    assumptions: list[Message]
    """The modeling assumptions that the numbers depend on."""
    validity: list[Message]
    """How the models used by this scenario were validated, and their known errors."""


class PathStage(NamedTuple):
    """One stage of a network path, stored as `[stage, node, resource, duration_ns]`."""

    stage: str
    node: str
    resource: str
    duration_ns: float


class RequestPath(ResultModel):
    """The network path of a request and its reply, on idle resources and an open connection."""

    workload: str
    """The workload that causes the request."""
    source: str
    """The task, container or node that sends the request, or `outside`."""
    target: str
    """The address that the request is sent to."""
    backend: str
    """The task that responds, which is the target's first backend."""
    ingress_node: str | None
    """The node at which the request enters the cluster, if it comes from outside."""
    kind: str
    """How the target is reached, for example through a VIP or the routing mesh."""
    payload_bytes: int
    """The size of the packet's payload."""
    request: list[PathStage]
    """The stages from the source to the backend."""
    reply: list[PathStage]
    """The stages from the backend to the source."""
    total_ns: float
    """The round-trip time."""
