"""The scenario: everything that a file may say, with the meaning and unit of every word."""

import fnmatch
from typing import Annotated, Any

from pydantic import BeforeValidator, Field, PrivateAttr, WithJsonSchema, model_validator

from netsim.core.messages import Message
from netsim.core.time_units import PS_PER_S
from netsim.core.units import UnitError
from netsim.scenario.assumptions import Assumption
from netsim.scenario.engine_versions import get_default_release, list_releases
from netsim.scenario.findings import Finding
from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.events import OperationSpec
from netsim.scenario.schema.fault_spec import FaultSpec
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.networks import NetworkSpec
from netsim.scenario.schema.nodes import (
    ClusterStore,
    FabricSpec,
    Hypervisor,
    NodeGroup,
    OutsideSpec,
    SwarmSpec,
)
from netsim.scenario.schema.queues import QueueSpec
from netsim.scenario.schema.services import ContainerSpec, ServiceSpec
from netsim.scenario.schema.types import (
    Duration,
    ExpectText,
    Name,
    PositiveDuration,
    Precision,
    Strict,
    Text,
    Value,
    fail,
    whole,
)
from netsim.scenario.yaml_tree import YamlNode

__all__ = ["Scenario"]


def _version(value: Any) -> int:
    if value == 1 and not isinstance(value, (bool, float)):
        return 1
    raise UnitError("VERSION", "1, the version of the language")


def _as_list(value: Any) -> Any:
    return value if isinstance(value, (list, tuple)) else [value]


_FILE: dict[str, Any] = {"type": "string", "minLength": 1}
#: One file or several, relative to the scenario.
Files = Annotated[
    tuple[Text, ...],
    BeforeValidator(_as_list),
    WithJsonSchema({"anyOf": [_FILE, {"type": "array", "items": _FILE, "minItems": 1}]}),
]


class Scenario(Strict):
    """What is there, what it is asked to do, and what is expected of it."""

    netsim: Annotated[int, Value(_version, {"enum": [1]})] = Field(
        description="Version of the language: 1."
    )
    name: Name = Field(default="scenario", description="Name of the scenario, used in results.")
    description: Text | None = Field(default=None, description="What it shows.")
    stack: Files = Field(
        default=(),
        description="Stack files, read and merged as docker stack deploy -c A -c B does. Their services and networks are here, too; what both say, "
        "this file decides.",
    )
    env_file: Files = Field(
        default=(),
        description="Files with variables for the stack files, beside the environment, which comes first. docker stack itself reads none.",
    )
    seed: Annotated[int, whole(0, 2**63 - 1)] = Field(default=1, description="Seed of all chance.")
    duration: PositiveDuration = Field(default=60 * PS_PER_S, description="Measured time.")
    warmup: Duration | None = Field(
        default=None,
        description="Time before t = 0; without it the larger of 5s and 10 % of the duration.",
    )
    runs: Annotated[int, whole(1, 10_000)] = Field(
        default=5, description="Independent repetitions (count)."
    )
    precision: Precision | None = Field(
        default=None,
        description="Repeat until throughput, mean latency and p99 are known this well (half of the 95 % interval).",
    )
    max_runs: Annotated[int, whole(2, 10_000)] | None = Field(
        default=None, description="Most repetitions for the precision (count); without it 100."
    )
    max_time: PositiveDuration | None = Field(
        default=None,
        description="Computing time after which no repetition begins for the precision.",
    )
    swarm: SwarmSpec = Field(default=SwarmSpec.defaults(), description="Settings of the swarm.")
    nodes: dict[Name, NodeGroup] = Field(description="Groups of machines, by name.")
    hypervisors: dict[Name, Hypervisor] = Field(
        default={}, description="Machines that nodes share."
    )
    cluster_store: ClusterStore | None = Field(
        default=None,
        description="A key-value store for overlays without swarm mode; excludes services and managers.",
    )
    fabric: FabricSpec = Field(
        default=FabricSpec.defaults(), description="The switch that connects the nodes."
    )
    outside: OutsideSpec = Field(
        default=OutsideSpec.defaults(), description="The world outside the swarm."
    )
    networks: dict[Name, NetworkSpec] = Field(default={}, description="Networks, by name.")
    services: dict[Name, ServiceSpec] = Field(default={}, description="Services, by name.")
    queues: dict[Name, QueueSpec] = Field(
        default={}, description="Queues of messages at brokers, by name."
    )
    containers: dict[Name, ContainerSpec] = Field(
        default={}, description="Standalone containers, by name."
    )
    load: dict[Name, WorkloadSpec] = Field(default={}, description="Workloads, by name.")
    faults: tuple[FaultSpec, ...] = Field(default=(), description="What breaks, and when.")
    operations: tuple[OperationSpec, ...] = Field(
        default=(), description="What operators do, and when."
    )
    thresholds: tuple[ExpectText, ...] = Field(
        default=(),
        description="What must hold, like users.latency.p99 < 50ms; docs/expectations.md.",
    )

    _source: str | None = PrivateAttr(default=None)
    _sha256: str = PrivateAttr(default="")
    _tree: YamlNode | None = PrivateAttr(default=None)
    _overrides: Overrides = PrivateAttr(default=Overrides())
    _warnings: tuple[Message, ...] = PrivateAttr(default=())
    _tolerant: bool = PrivateAttr(default=False)
    _findings: tuple[Any, ...] = PrivateAttr(default=())
    _assumptions: tuple[Any, ...] = PrivateAttr(default=())
    _habits: tuple[Any, ...] = PrivateAttr(default=())

    @model_validator(mode="before")
    @classmethod
    def _has_nodes(cls, value: Any) -> Any:
        if isinstance(value, dict) and "nodes" in value and value["nodes"] in ({}, None):
            raise fail("BAD_VALUE", "at least one group of nodes", at=("nodes",))
        return value

    @property
    def source(self) -> str | None:
        """The file that it was read from."""
        return self._source

    @property
    def warnings(self) -> tuple[Message, ...]:
        """One warning for each deprecated spelling in the file or its overrides."""
        return self._warnings

    @property
    def findings(self) -> tuple[Finding, ...]:
        """The findings in the scenario's stack files."""
        return self._findings

    @property
    def assumptions(self) -> tuple[Assumption, ...]:
        """The values in the scenario that an importer had to estimate."""
        return self._assumptions

    @property
    def habits(self) -> tuple[Any, ...]:
        """What services have taken on of known programs, each a `netsim.scenario.software_presets.AppliedPreset`."""
        return self._habits

    @property
    def tolerant(self) -> bool:
        """Whether it is to run although a hard limit is exceeded."""
        return self._tolerant

    def tolerate(self) -> None:
        """Let it run although a hard limit is exceeded."""
        self._tolerant = True

    @property
    def overrides(self) -> Overrides:
        """What was asked for beside the file."""
        return self._overrides

    @property
    def sha256(self) -> str:
        """SHA-256 of the text that it was read from, overrides included (hex)."""
        return self._sha256

    @property
    def warmup_ps(self) -> int:
        """Warm-up (ps), the default resolved."""
        if self.warmup is not None:
            return self.warmup
        return max(5 * PS_PER_S, self.duration // 10)

    @property
    def changes(self) -> bool:
        """Whether the swarm has anything to do while the clock runs: something fails, somebody or a rule changes something,
        tasks end by themselves or for want of memory."""
        return self.planned or self._fills

    @property
    def planned(self) -> bool:
        """Whether it says itself that something is to happen."""
        return bool(self.faults or self.operations) or self._changes_itself

    @property
    def _fills(self) -> bool:
        """Whether processes may take more memory than there is: surely not if all that ever run have room on the smallest node."""
        parties = [
            (spec, 1 if spec.is_global else spec.replicas) for spec in self.services.values()
        ]
        filling: list[tuple[ServiceSpec | ContainerSpec, int]] = [
            *parties,
            *((one, 1) for one in self.containers.values()),
        ]
        large = [
            spec.memory.per_request > 0
            or spec.memory.base > (spec.resources.limits.memory or float("inf"))
            for spec, _ in filling
        ]
        sizes = [group.memory for group in self.nodes.values() if group.memory is not None]
        asked = sum(spec.memory.base * count for spec, count in filling)
        return any(large) or asked > min(sizes, default=float("inf"))

    @property
    def _changes_itself(self) -> bool:
        return any(
            s.image.job_duration is not None or s.autoscale is not None
            for s in self.services.values()
        )

    @property
    def only_rewires(self) -> bool:
        """Whether nothing happens while the clock runs but that containers join and leave networks."""
        rewires = all(o.connect is not None or o.disconnect is not None for o in self.operations)
        return rewires and not self.faults and not self._changes_itself

    @property
    def price_per_h(self) -> float | None:
        """What all nodes cost together (money per hour); None unless every group has a price."""
        prices = [(spec.price, spec.count) for spec in self.nodes.values()]
        if any(price is None for price, _ in prices):
            return None
        return sum(float(price) * count for price, count in prices if price is not None)

    @property
    def parties(self) -> dict[str, ServiceSpec | ContainerSpec]:
        """All that may ask or be asked: services, then containers."""
        return {**self.services, **self.containers}

    def node_names(self) -> list[str]:
        """The names of all nodes, group by group."""
        return [
            f"{group}-{i}" for group, spec in self.nodes.items() for i in range(1, spec.count + 1)
        ]

    def release(self, group: str | None = None) -> str:
        """The release of Docker Engine on a group of nodes, or on those that name none."""
        own = None if group is None else self.nodes[group].engine
        return (
            own
            or self.swarm.engine
            or (get_default_release() if self.cluster_store is None else list_releases()[0])
        )

    def label_values(self, key: str) -> list[str]:
        """All values that nodes have of a label, in the order of the file."""
        values = (spec.label(key, i) for spec in self.nodes.values() for i in range(spec.count))
        return list(dict.fromkeys(value for value in values if value is not None))

    def store_nodes(self) -> list[str]:
        """The nodes that the key-value store runs on; none with swarm mode."""
        names = self.node_names()
        patterns = () if self.cluster_store is None else self.cluster_store.nodes
        return list(dict.fromkeys(name for one in patterns for name in fnmatch.filter(names, one)))

    def hypervisor_of(self) -> dict[str, str]:
        """The machine that a node shares with others, by the node's name; nodes with one of their own are not in it."""
        names = self.node_names()
        return {
            node: hypervisor
            for hypervisor, spec in self.hypervisors.items()
            for pattern in spec.nodes
            for node in fnmatch.filter(names, pattern)
        }

    def container_networks(self, name: str) -> tuple[str, ...]:
        """The networks of a container, then those that it joins while the clock runs."""
        joined = (
            o.connect[name] for o in self.operations if o.connect is not None and name in o.connect
        )
        return tuple(dict.fromkeys((*self.containers[name].networks, *joined)))

    def written(self) -> Any:
        """What the file says with all that was set and added, as plain data; None for a scenario that was never written."""
        return None if self._tree is None else self._tree.plain()

    def line_of(self, path: PathTuple) -> tuple[int, int]:
        """Line and column of a value in the file; (0, 0) without one, as for what ``--set`` replaced."""
        if self._tree is None:
            return (0, 0)
        file, line, col = self._tree.place(path)
        return (line, col) if file == (self._source or self._tree.file) else (0, 0)
