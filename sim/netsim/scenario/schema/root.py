"""The root model of a scenario file."""

from __future__ import annotations

import math
import os
from collections.abc import Mapping
from typing import Annotated, Any, Self, cast

from pydantic import BeforeValidator, PrivateAttr, WithJsonSchema, model_validator

from netsim.core.portability import filter_names
from netsim.core.prices import Price, sum_prices
from netsim.core.time_units import PS_PER_S
from netsim.core.units import UnitError
from netsim.scenario.assumptions import Assumption, Guess
from netsim.scenario.engine_defects import EngineDefect
from netsim.scenario.engine_versions import get_default_release, list_releases
from netsim.scenario.file_scope import COMMAND_LINE, FileScope
from netsim.scenario.findings import Finding
from netsim.scenario.ignore_rules import IgnoreRule
from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.assumed import AssumedSpec
from netsim.scenario.schema.availability import AvailabilitySpec
from netsim.scenario.schema.effects import Effect, declare_key
from netsim.scenario.schema.events import OperationSpec
from netsim.scenario.schema.external import ExternalSpec, TrafficPrices
from netsim.scenario.schema.fabric import FabricSpec, OutsideSpec, UnderlaySpec
from netsim.scenario.schema.fault_spec import FaultSpec
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.networks import NetworkSpec
from netsim.scenario.schema.nodes import Hypervisor, NodeGroup
from netsim.scenario.schema.queues import QueueSpec
from netsim.scenario.schema.replica_sets import ReplicaSetSpec
from netsim.scenario.schema.services import ContainerSpec, EndpointSpec, ExtensionSpec, ServiceSpec
from netsim.scenario.schema.software import AppliedPreset
from netsim.scenario.schema.swarm import ClusterStore, SwarmSpec
from netsim.scenario.schema.types import (
    NAME_REGEX,
    NONEMPTY_STRING_SCHEMA,
    DurationPs,
    NonEmptyText,
    PositiveDurationPs,
    RelativePrecision,
    SchemaModel,
    ThresholdText,
    ValidatedName,
    ValueParser,
    build_any_of_json_schema,
    choice,
    make_integer_range_parser,
    make_schema_error,
    wrap_in_list,
)
from netsim.scenario.stack_checks import StackChecks
from netsim.scenario.yaml_tree import YamlNode


def _parse_scenario_format_version(value: Any) -> int:
    if type(value) is not int or value != 1:
        help = 'write "netsim: 1", or upgrade netsim if the file was written for a newer version'
        raise UnitError("VERSION", "version 1 of the scenario format", help)
    return 1


def _list_files_of_all_stacks(value: Any) -> Any:
    if not isinstance(value, dict):
        return wrap_in_list(value)
    for name, files in value.items():
        if not NAME_REGEX.fullmatch(name) or not files:
            expected = "a stack's name and its files, such as shop: shop.yml"
            raise make_schema_error("BAD_VALUE", expected=expected, at=(name,))
    return [file for files in value.values() for file in wrap_in_list(files)]


_PATH_OR_PATH_LIST_SCHEMAS = (
    NONEMPTY_STRING_SCHEMA,
    {"type": "array", "items": NONEMPTY_STRING_SCHEMA, "minItems": 1},
)
#: One path or a list of paths, relative to the scenario file.
FilePathList = Annotated[
    tuple[NonEmptyText, ...],
    BeforeValidator(wrap_in_list),
    WithJsonSchema(build_any_of_json_schema(*_PATH_OR_PATH_LIST_SCHEMAS)),
]
#: The files of one stack, or of several stacks by name. The model keeps only the paths.
StackFiles = Annotated[
    tuple[NonEmptyText, ...],
    BeforeValidator(_list_files_of_all_stacks),
    WithJsonSchema(
        build_any_of_json_schema(
            *_PATH_OR_PATH_LIST_SCHEMAS,
            {
                "type": "object",
                "additionalProperties": build_any_of_json_schema(*_PATH_OR_PATH_LIST_SCHEMAS),
            },
        )
    ),
]


class Scenario(SchemaModel):
    """A swarm, the load and faults to apply to it, and the thresholds that it must meet."""

    netsim: Annotated[int, ValueParser(_parse_scenario_format_version, {"enum": [1]})] = (
        declare_key(Effect.NONE, description="Version of the scenario language. Must be `1`.")
    )
    name: ValidatedName = declare_key(
        Effect.NONE,
        default="scenario",
        description="Name of the scenario, shown in results. If omitted, the file's name is used.",
    )
    description: NonEmptyText | None = declare_key(
        Effect.NONE, default=None, description="Free text that describes the scenario."
    )
    extends: NonEmptyText | None = declare_key(
        Effect.NONE,
        default=None,
        description="Scenario to build on, relative to this file. This file's keys are merged "
        "over it, as by `--set`: a list is replaced whole, and `null` removes a key.",
    )
    stack: StackFiles = declare_key(
        Effect.NONE,
        default=(),
        description="Stack files to include, merged as by `docker stack deploy -c A -c B`. Their "
        "services and networks become part of the scenario. Values in the scenario take "
        "precedence. For several stacks on one swarm, give each its name, as in `{shop: shop.yml, "
        "blog: blog.yml}`. Their services are then called `shop_web` and `blog_web`.",
    )
    env_file: FilePathList = declare_key(
        Effect.NONE,
        default=(),
        description="Files with variables to substitute in the stack files. Environment variables "
        "take precedence. Note that `docker stack deploy` itself reads no such file.",
    )
    seed: Annotated[int, make_integer_range_parser(0, 2**63 - 1)] = declare_key(
        Effect.STEADY,
        default=1,
        description="Random seed. The same seed gives the same results.",
    )
    duration: PositiveDurationPs = declare_key(
        Effect.STEADY,
        default=60 * PS_PER_S,
        description="Simulated time to measure, after the warm-up.",
    )
    warmup: DurationPs | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Simulated time before measurement starts at t = 0. Default: 10% of "
        "`duration`, but at least 5s.",
    )
    start: Annotated[str, choice("steady", "cold")] = declare_key(
        Effect.TIMED,
        default="steady",
        description="State in which the warm-up begins. `steady`: the load of t = 0 has been "
        "running for a long time, so pools are open, connection tables are filled and round robins "
        "have moved on. `cold`: the services have just been deployed and have no connections.",
    )
    just_updated: tuple[ValidatedName, ...] = declare_key(
        Effect.TIMED,
        default=(),
        description="Services whose rolling update has just ended in a `steady` start. Every "
        "node's round robin has sent the pools of their callers to nearly the same tasks.",
    )
    draw: Annotated[int, make_integer_range_parser(0, 1_000_000)] = declare_key(
        Effect.STEADY,
        default=0,
        description="Number of one of the placements that Swarm may choose, to repeat one that a "
        "report names. With 0, figures are for a typical placement, and a pass also has to hold "
        "for the worst placement sample.",
    )
    runs: Annotated[int, make_integer_range_parser(1, 10_000)] = declare_key(
        Effect.NONE,
        default=5,
        description="Number of independent runs. More runs give narrower confidence intervals.",
    )
    precision: RelativePrecision | None = declare_key(
        Effect.NONE,
        default=None,
        description="Add runs until the 95% confidence intervals of throughput, mean latency and "
        "p99 latency are within this fraction of their values, such as `5%`.",
    )
    max_runs: Annotated[int, make_integer_range_parser(2, 10_000)] | None = declare_key(
        Effect.NONE,
        default=None,
        description="Maximum number of runs to spend on reaching `precision`. Default: 100.",
    )
    max_time: PositiveDurationPs | None = declare_key(
        Effect.NONE,
        default=None,
        description="Wall-clock budget for reaching `precision`. No new run starts after it.",
    )
    swarm: SwarmSpec = declare_key(
        Effect.STEADY,
        default=SwarmSpec.defaults(),
        description="Swarm-wide settings and the Docker Engine version.",
    )
    nodes: dict[ValidatedName, NodeGroup] = declare_key(
        Effect.STEADY, description="Groups of identical nodes, by group name."
    )
    hypervisors: dict[ValidatedName, Hypervisor] = declare_key(
        Effect.STEADY,
        default={},
        description="Physical hosts that several nodes share, by name.",
    )
    cluster_store: ClusterStore | None = declare_key(
        Effect.TIMED,
        default=None,
        description="External key-value store for overlay networks without swarm mode. Cannot be "
        "combined with services or managers.",
    )
    fabric: FabricSpec = declare_key(
        Effect.STEADY,
        default=FabricSpec.defaults(),
        description="Physical network between the nodes.",
    )
    underlay: UnderlaySpec = declare_key(
        Effect.STEADY,
        default=UnderlaySpec.defaults(),
        description="VPN or private network between the nodes.",
    )
    outside: OutsideSpec = declare_key(
        Effect.STEADY,
        default=OutsideSpec.defaults(),
        description="External clients and the load balancer in front of the swarm.",
    )
    networks: dict[ValidatedName, NetworkSpec] = declare_key(
        Effect.STEADY, default={}, description="Docker networks, by name."
    )
    services: dict[ValidatedName, ServiceSpec] = declare_key(
        Effect.STEADY, default={}, description="Swarm services, by name."
    )
    replica_sets: dict[ValidatedName, ReplicaSetSpec] = declare_key(
        Effect.TIMED,
        experimental=True,
        default={},
        description="Replicated services with one primary, by name.",
    )
    queues: dict[ValidatedName, QueueSpec] = declare_key(
        Effect.STEADY, default={}, description="Message queues, by name."
    )
    containers: dict[ValidatedName, ContainerSpec] = declare_key(
        Effect.STEADY, default={}, description="Standalone containers, by name."
    )
    external: dict[ValidatedName, ExternalSpec] = declare_key(
        Effect.STEADY,
        default={},
        description="Services outside the swarm, by name. Tasks reach them along their default "
        "route, which normally is the NAT of docker_gwbridge.",
    )
    traffic_prices: TrafficPrices = declare_key(
        Effect.NONE,
        default=TrafficPrices.defaults(),
        description="Prices of traffic, for the monthly cost.",
    )
    load: dict[ValidatedName, WorkloadSpec] = declare_key(
        Effect.STEADY,
        default={},
        description="Workloads that send traffic, by name.",
    )
    faults: tuple[FaultSpec, ...] = declare_key(
        Effect.TIMED, default=(), description="Failures to inject during the run."
    )
    operations: tuple[OperationSpec, ...] = declare_key(
        Effect.TIMED,
        default=(),
        description="Operator actions during the run, such as scaling, updates and drains.",
    )
    availability: AvailabilitySpec = declare_key(
        Effect.NONE,
        default=AvailabilitySpec.defaults(),
        description="How often failures and deployments happen, to calculate the availability.",
    )
    thresholds: tuple[ThresholdText, ...] = declare_key(
        Effect.NONE,
        default=(),
        description="Pass/fail criteria, such as `users.latency.p99 < 50ms`. An empty list also "
        "turns off the default thresholds.",
    )
    assumed: dict[NonEmptyText, AssumedSpec] = declare_key(
        Effect.NONE,
        default={},
        description="The values that are only estimates, by key path. `netsim import` writes them. "
        "A path can name a call by its target, as in `calls[to=api]`. The entry of a part that you "
        "have deleted is ignored. "
        "While a workload's rate is one, failed requests alone do not fail a run.",
    )
    extension: ExtensionSpec = declare_key(
        Effect.NONE,
        default=ExtensionSpec.defaults(),
        alias="x-netsim",
        description="Findings to silence.",
    )

    # Unlike a private attribute, a slot is not copied, compared or pickled.
    __slots__ = ("_derived", "_reductions")

    _file_scope: FileScope = PrivateAttr(default=COMMAND_LINE)
    _source: str | None = PrivateAttr(default=None)
    _base_files: tuple[str, ...] = PrivateAttr(default=())
    _input_files: tuple[str, ...] = PrivateAttr(default=())
    _sha256: str = PrivateAttr(default="")
    _tree: YamlNode | None = PrivateAttr(default=None)
    _overrides: Overrides = PrivateAttr(default=Overrides())
    _stated_load_rps: float | None = PrivateAttr(default=None)
    _assumed_load_rps: float | None = PrivateAttr(default=None)
    _ignore_rules: tuple[IgnoreRule, ...] = PrivateAttr(default=())
    _ignores_limits: bool = PrivateAttr(default=False)
    _findings: tuple[Finding, ...] = PrivateAttr(default=())
    _stack_checks: StackChecks = PrivateAttr(default=StackChecks())
    _assumptions: tuple[Assumption, ...] = PrivateAttr(default=())
    #: The `MeasurementFit` that was applied, if the scenario was checked against measurements.
    _measurement_fit: Any = PrivateAttr(default=None)
    _guesses: tuple[Guess, ...] = PrivateAttr(default=())
    _sessions: dict[str, WorkloadSpec] = PrivateAttr(default={})
    _proxies_of_unknown_release: tuple[str, ...] = PrivateAttr(default=())
    _presets: tuple[AppliedPreset, ...] = PrivateAttr(default=())

    @model_validator(mode="before")
    @classmethod
    def _require_nodes(cls, value: Any) -> Any:
        if isinstance(value, dict) and "nodes" in value and value["nodes"] in ({}, None):
            help = 'add a node group, such as "manager: {role: manager}"'
            raise make_schema_error(
                "BAD_VALUE", "the scenario has no nodes", help=help, at=("nodes",)
            )
        return value

    @property
    def derived(self) -> dict[object, Any]:
        """The results of `cached_per_scenario` that this object has been asked for."""
        return self._get_slot("_derived")

    @property
    def reductions(self) -> dict[object, Scenario | None]:
        """Storage for `netsim.scenario.variants`."""
        return self._get_slot("_reductions")

    def _get_slot(self, name: str) -> dict[object, Any]:
        try:
            return cast(dict[object, Any], object.__getattribute__(self, name))
        except AttributeError:
            object.__setattr__(self, name, {})
            return self._get_slot(name)

    def __setattr__(self, name: str, value: Any) -> None:
        """Set a private attribute, and forget what was calculated without it."""
        super().__setattr__(name, value)
        self.derived.clear()
        self.reductions.clear()

    @property
    def source(self) -> str | None:
        """The path of the scenario file, or None if the scenario was not read from a file."""
        return self._source

    @property
    def base_files(self) -> tuple[str, ...]:
        """The paths of the scenarios that it extends, the nearest first."""
        return self._base_files

    @property
    def is_generated(self) -> bool:
        """Whether stack files were given without a scenario."""
        is_named = bool(self._input_files) and self._input_files[0] != self._source
        return is_named or os.path.basename(self._source or "") in self.stack

    @property
    def file_scope(self) -> FileScope:
        """The files that the scenario may name."""
        return self._file_scope

    @property
    def input_files(self) -> tuple[str, ...]:
        """The files that it was loaded from, as they were given: `FILE` or `NAME=FILE`."""
        return self._input_files or ((self._source,) if self._source else ())

    @property
    def sessions(self) -> dict[str, WorkloadSpec]:
        """The workloads with `sessions`. The loader takes them out of `load`."""
        return self._sessions

    @property
    def workloads(self) -> dict[str, WorkloadSpec]:
        """All workloads by name: those in `load`, followed by the `sessions`."""
        return self.load | self._sessions

    def with_thresholds(self, thresholds: list[str]) -> Self:
        """Return a copy that is judged by these thresholds and by all default checks.

        The defaults then apply even if the list is empty or the load was assumed.
        """
        scenario = self.model_copy(update={"thresholds": tuple(thresholds)})
        scenario.model_fields_set.discard("thresholds")
        scenario._assumptions = tuple(each for each in self._assumptions if not each.is_load)
        return scenario

    def with_workloads(self, workloads: dict[str, WorkloadSpec]) -> Self:
        """Return a copy with these workloads, divided between `load` and `sessions`."""
        load = {name: each for name, each in workloads.items() if not each.sessions}
        scenario = self.model_copy(update={"load": load})
        scenario._sessions = {name: each for name, each in workloads.items() if each.sessions}
        return scenario

    @property
    def findings(self) -> tuple[Finding, ...]:
        """The problems that were found while loading the scenario and its stack files."""
        return tuple(each for each in self._findings if each.kind.group != "not_modeled")

    @property
    def not_modeled(self) -> tuple[Finding, ...]:
        """The settings that can affect performance or availability but are not simulated."""
        return tuple(each for each in self._findings if each.kind.group == "not_modeled")

    @property
    def ignore_rules(self) -> tuple[IgnoreRule, ...]:
        """The `x-netsim` rules of the scenario and its stack files."""
        return self._ignore_rules

    @property
    def assumptions(self) -> tuple[Assumption, ...]:
        """The entries of `assumed` whose value the scenario still has."""
        return self._assumptions

    @property
    def stated_load_rps(self) -> float | None:
        """The rate with which `--load` has replaced an assumed load, if it has."""
        return self._stated_load_rps

    @property
    def known_load_rps(self) -> float | None:
        """The same rate, times any factor by which the load has been scaled since."""
        assumed_rps = self._assumed_load_rps
        return assumed_rps and float(f"{assumed_rps * self.overrides.load:.12g}")

    @property
    def guesses(self) -> tuple[Guess, ...]:
        """The discrete facts about an imported system that the user has not confirmed."""
        return self._guesses

    @property
    def are_nodes_assumed(self) -> bool:
        """Whether the number of nodes is an estimate."""
        return any(each.is_node_count for each in self.assumptions)

    @property
    def is_load_assumed(self) -> bool:
        """Whether an importer had to estimate the load, as for a stack file without a scenario."""
        return any(each.is_load for each in self.assumptions)

    @property
    def has_implicit_thresholds(self) -> bool:
        """Whether the implicit thresholds apply, which they do unless `thresholds` is `[]`."""
        return bool(self.thresholds) or "thresholds" not in self.model_fields_set

    @property
    def applied_presets(self) -> tuple[AppliedPreset, ...]:
        """The software presets that supplied values to services and containers."""
        return self._presets

    @property
    def ignores_limits(self) -> bool:
        """Whether to simulate the scenario even if it exceeds a hard limit, such as an MTU."""
        return self._ignores_limits

    def ignore_limits(self) -> None:
        """Allow the scenario to be simulated even though it exceeds a hard limit."""
        self._ignores_limits = True

    @property
    def overrides(self) -> Overrides:
        """The changes from `--set`, `--add` and `--load` that were applied to the scenario file."""
        return self._overrides

    @property
    def sha256(self) -> str:
        """The hexadecimal SHA-256 hash of the file, the files it includes, and the overrides."""
        return self._sha256

    @property
    def warmup_ps(self) -> int:
        """The simulated time before measurement starts, in picoseconds.

        If the scenario does not set `warmup`, this is 10% of `duration`, but at least 5 s.
        """
        return max(5 * PS_PER_S, self.duration // 10) if self.warmup is None else self.warmup

    @property
    def undisturbed_ps(self) -> int:
        """The time until the first fault or operation, or the duration if there is none."""
        return min([self.duration, *(event.at for event in (*self.faults, *self.operations))])

    def with_only_warmup_events(self) -> Scenario:
        """Return a copy without the faults and operations of the measured time.

        A standing fault is a part of the system, so it stays, and holds from the warm-up on.
        """
        kept = (fault for fault in self.faults if fault.at < 0 or fault.is_standing)
        start = {"at": -max(1, self.warmup_ps)}
        faults = tuple(x.model_copy(update=start) if x.is_standing else x for x in kept)
        operations = tuple(operation for operation in self.operations if operation.at < 0)
        return self.model_copy(update={"faults": faults, "operations": operations})

    @property
    def has_warmup_events(self) -> bool:
        """Whether a fault or operation starts in the warm-up. A standing fault is no event."""
        faults = (fault for fault in self.faults if not fault.is_standing)
        return any(event.at < 0 for event in (*faults, *self.operations))

    @property
    def has_events(self) -> bool:
        """Whether the scenario has faults or operations."""
        return bool(self.faults or self.operations)

    @property
    def has_task_changes(self) -> bool:
        """Whether tasks or nodes can change during the run, by an event or by themselves."""
        if self.has_planned_events or self.has_request_limit_exits:
            return True
        fails = any(spec.image.fails_after is not None for spec in self.services.values())
        return fails or self._can_run_out_of_memory

    def list_current_findings(self) -> list[Finding]:
        """Return `findings` for its values, also those that were replaced after loading."""
        findings = self._stack_checks.update(self, self._findings)
        return [each for each in findings if each.kind.group != "not_modeled"]

    def loses_traffic_by(self, defect: EngineDefect) -> bool:
        """Return whether the nodes lose the traffic that a defect of Docker Engine drops."""
        has_other_port = self.swarm.has_other_data_path_port
        return defect.drops_traffic_with(
            map(self.release, self.nodes), has_other_port=has_other_port
        )

    @property
    def has_request_limit_exits(self) -> bool:
        """Whether a limit of requests ends the tasks of a service."""
        return any(spec.work.exits_after_requests for spec in self.endpoints.values())

    @property
    def is_autoscaled(self) -> bool:
        """Whether any service has an autoscaler."""
        return any(spec.autoscale for spec in self.services.values())

    @property
    def has_planned_events(self) -> bool:
        """Whether the scenario has faults, operations, autoscaling or tasks that exit."""
        return self.has_events or self._has_jobs_or_autoscaling

    @property
    def _can_run_out_of_memory(self) -> bool:
        """Whether a task could be killed for lack of memory during the run.

        This is ruled out only if memory use is constant and within each task's limit, and all tasks
        together fit on the smallest node.
        """
        total_bytes = 0
        for spec in self.endpoints.values():
            limit_bytes = spec.resources.limits.memory or math.inf
            if spec.memory.per_request or spec.memory.base > limit_bytes:
                return True
            if isinstance(spec, ServiceSpec):
                count = 1 if spec.is_global else spec.replicas
            else:
                count = spec.count or 1
            total_bytes += spec.memory.base * count
        return any(total_bytes > (group.memory or math.inf) for group in self.nodes.values())

    @property
    def _has_jobs_or_autoscaling(self) -> bool:
        return any(
            service.image.job_duration is not None or service.autoscale is not None
            for service in self.services.values()
        )

    @property
    def has_only_connect_events(self) -> bool:
        """Whether the only planned changes are containers joining or leaving networks.

        This is also true if the scenario plans no changes at all. Faults, other operations, jobs
        and autoscaling make it false.
        """
        return (
            all(operation.verb in ("connect", "disconnect") for operation in self.operations)
            and not self.faults
            and not self._has_jobs_or_autoscaling
        )

    @property
    def has_swarm(self) -> bool:
        """Whether the nodes form a swarm. It takes a manager."""
        return any(group.role == "manager" for group in self.nodes.values())

    @property
    def has_cluster(self) -> bool:
        """Whether the nodes know each other, through a swarm or a key-value store."""
        return self.has_swarm or self.cluster_store is not None

    @property
    def price(self) -> Price | None:
        """The price of all nodes, or None if a node group has none or the currencies differ."""
        return sum_prices((group.count, group.price) for group in self.nodes.values())

    @property
    def endpoints(self) -> Mapping[str, EndpointSpec]:
        """The services, followed by the standalone containers, by name."""
        return {**self.services, **self.containers} if self.containers else self.services

    def is_external(self, name: str) -> bool:
        """Return whether a name is that of an external service, or `outside`."""
        return name == "outside" or name in self.external

    def is_on_internet(self, name: str) -> bool:
        """Return whether a name is `outside`, or an external service that is not private."""
        return not self.external[name].private if name in self.external else name == "outside"

    def uses_public_address(self, name: str) -> bool:
        """Return whether the nodes call an external service from their own public addresses."""
        return self.is_on_internet(name) and self.outside.nat_gateway is None

    def get_external_rtt_ps(self, name: str) -> int:
        """Return the round-trip time to an external service, or else to `outside`."""
        rtt_ps = self.external[name].rtt if name in self.external else None
        return self.outside.rtt if rtt_ps is None else rtt_ps

    def list_external_hosts(self, target: str | None = None) -> tuple[str, ...]:
        """Return a name for each address of the external services, such as `payments.2`.

        `target` selects one service or one address. Any other name selects nothing.
        """
        return tuple(
            f"{name}.{number}"
            for name, spec in self.external.items()
            for number in range(1, spec.addresses + 1)
            if target in (None, name, f"{name}.{number}")
        )

    def get_endpoint_path(self, name: str) -> PathTuple:
        """Return the key path of a service or container, such as `("services", "web")`."""
        if name in self.external and name not in self.endpoints:
            return ("external", name)
        return ("services" if name in self.services else "containers", name)

    def node_names(self) -> list[str]:
        """Return the names of all nodes (`worker-1`, `worker-2`, ...), group by group."""
        return [
            f"{group}-{i}" for group, spec in self.nodes.items() for i in range(1, spec.count + 1)
        ]

    def match_nodes(self, *selectors: str) -> list[str]:
        """Return the nodes of names, groups, patterns (`worker-*`), labels or hostnames."""
        names = self.node_names()
        matches = []
        for text in selectors:
            nodes = filter_names(names, text) or [
                f"{group}-{index + 1}"
                for group, spec in self.nodes.items()
                for index in range(spec.count)
                if filter_names(
                    [group, *(f"{x}={spec.label(x, index)}" for x in spec.labels)], text
                )
            ]
            matches += nodes or self._match_hostname(text)
        return list(dict.fromkeys(matches))

    def _match_hostname(self, text: str) -> list[str]:
        """Return the node with a hostname, unless a service or a container has that name too."""
        if text in self.services or text in self.containers:
            return []
        node = self.map_hostnames_to_nodes().get(text)
        return [node] if node else []

    def map_hostnames_to_nodes(self) -> dict[str, str]:
        """Return the name of the node with each hostname that the scenario gives."""
        return {
            hostname: f"{group}-{number}"
            for group, spec in self.nodes.items()
            for number, hostname in enumerate(spec.hostnames[: spec.count], 1)
        }

    def list_node_selectors(self) -> list[str]:
        """Return the names, groups and labels that select nodes."""
        keys = dict.fromkeys(key for spec in self.nodes.values() for key in spec.labels)
        labels = (f"{key}={value}" for key in keys for value in self.list_label_values(key))
        return [*self.node_names(), *self.nodes, *labels]

    def list_ingress_nodes(self) -> list[str]:
        """Return the nodes of the external load balancer."""
        chosen = self.outside.load_balancer.nodes
        return self.node_names() if chosen == "all" else self.match_nodes(*chosen)

    def get_scheduler(self, service: str) -> str:
        """Return the IPVS scheduler of a service, or `numgen` for the random choice of nftables."""
        if not self.swarm.uses_ipvs:
            return "numgen"
        return self.services[service].ipvs.scheduler if service in self.services else "rr"

    def release(self, group: str | None = None) -> str:
        """Return the Docker Engine version that the named node group runs.

        If `group` is None, return the default version of the whole swarm.
        """
        return (
            (None if group is None else self.nodes[group].engine)
            or self.swarm.engine
            or (get_default_release() if self.cluster_store is None else list_releases()[0])
        )

    def list_zone_labels(self) -> list[str]:
        """Return the labels whose nodes can fail together, such as `node.labels.rack`.

        They are those of sites and racks, those that a service is spread over, and `zone`.
        """
        names = [layer.label for layer in (self.fabric.wan, self.fabric.leaf_spine) if layer]
        if any("zone" in group.labels for group in self.nodes.values()):
            names.append("zone")
        spread = {x for spec in self.services.values() for x in spec.placement.preferences}
        return sorted(spread.union(f"node.labels.{name}" for name in names))

    def list_label_values(self, key: str) -> list[str]:
        """Return the distinct values that a node label has, in file order."""
        values = (spec.label(key, i) for spec in self.nodes.values() for i in range(spec.count))
        return list(dict.fromkeys(value for value in values if value is not None))

    def list_cluster_store_nodes(self) -> list[str]:
        """Return the nodes that run the external key-value store (`cluster_store`), if any."""
        return self.match_nodes(*self.cluster_store.nodes) if self.cluster_store else []

    def map_nodes_to_hypervisors(self) -> dict[str, str]:
        """Map node names to hypervisor names. Nodes on dedicated hardware are omitted."""
        return {
            node: hypervisor
            for hypervisor, spec in self.hypervisors.items()
            for node in self.match_nodes(*spec.nodes)
        }

    def list_container_names(self, name: str) -> list[str]:
        """Return the names of the containers that an entry of `containers` stands for."""
        count = self.containers[name].count
        return [name] if count is None else [f"{name}.{k}" for k in range(1, count + 1)]

    def list_container_networks(self, name: str) -> tuple[str, ...]:
        """Return a container's networks, followed by those that it connects to during the run."""
        connects = [operation.connect or {} for operation in self.operations]
        later = (connect[name] for connect in connects if name in connect)
        return tuple(dict.fromkeys((*self.containers[name].networks, *later)))

    def get_input_at(self, path: PathTuple) -> Any:
        """Return the value at a key path as it was written, or None if it was omitted."""
        node = self._tree and self._tree.find(path)
        return node and node.to_python()

    def to_input_data(self, *path: str) -> Any:
        """Return the scenario's YAML input as dicts and lists, with overrides already applied.

        With a key path, only that part is returned. Returns None if the input has no such part, or
        the scenario was not loaded from YAML.
        """
        node = None if self._tree is None else self._tree.find(path)
        return None if node is None else node.to_python()

    def get_location(self, path: PathTuple) -> tuple[str, int]:
        """Return the scenario, stack or proxy file, and the line in it, closest to a key path.

        The line is 0 if no file has the value, as for an assumed one or a `--set` option.
        """
        folder = os.path.dirname(self._source or "")
        files = {self._source, *self._base_files, *(os.path.join(folder, x) for x in self.stack)}
        if self._tree is not None:
            # A stack file's service always has networks, located at the name of the service.
            for candidate in (path, (*path[:2], "networks")):
                file, line, _ = self._tree.get_position(candidate)
                is_proxy_file = "calls" in path and file != self._tree.file and os.path.isfile(file)
                if file in files or is_proxy_file or (self._source is None and line):
                    return file, line
        return self._source or "", 0

    def is_set_by_proxy_config(self, call: PathTuple, key: str) -> bool:
        """Return whether a key of the call at a key path was read from a proxy's configuration."""
        if self._tree is None:
            return False
        file = self._tree.get_position((*call, key))[0]
        return file != self._tree.get_position(call)[0] and os.path.isfile(file)

    def locate(self, path: PathTuple) -> tuple[str, int, int]:
        """Return the scenario file that has a value, followed by its position as `get_position`."""
        position = self._tree.get_position(path) if self._tree else None
        if position and position[0] in self._base_files:
            return position
        return self._source or "<scenario>", *self.get_position(path)

    def get_position(self, path: PathTuple) -> tuple[int, int]:
        """Return the line and column in the scenario file of the value at a key path.

        Returns (0, 0) if the value comes from elsewhere, such as a stack file or a `--set` option.
        """
        if self._tree is None:
            return (0, 0)
        file, line, col = self._tree.get_position(path)
        return (line, col) if file == (self._source or self._tree.file) else (0, 0)
