"""Bottleneck candidates, and the measurements from which they are found."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import chain, product
from typing import Any, cast

from netsim.core.cause import Cause, CauseCode, get_cause_kind, has_trait
from netsim.core.data_files import load_data_table
from netsim.core.grouping import group_by_key
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.network.demand.ledger import REPLICA_RESOURCE_KINDS
from netsim.network.model.entities import Model, Task
from netsim.results.metrics.run_metrics import RunMetrics, compute_run_metrics
from netsim.results.records.accounts import ConnectionUsage
from netsim.results.records.resource_table import ResourceTable
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.place import Place
from netsim.results.schema.summary import BottleneckPart
from netsim.scenario.call_graph import Call
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import CallSpec

# A relief multiplies a resource by this factor, which is more than any trial needs.
SCALE_UP_FACTOR_TO_CONFIRM_BOTTLENECK = 8
# A candidate that has no utilization gets this one, which ranks it behind saturated resources.
PLACEHOLDER_UTILIZATION_FOR_RANKING = 0.5
# Changes aim for this utilization at the current load, so that queues stay short.
TARGET_UTILIZATION = 0.7


@dataclass(frozen=True, slots=True)
class BottleneckCandidate:
    """A resource or setting that could limit the load.

    Attributes:
        cause_code: The kind of limit, such as "cpu".
        owner_name: The service, node group or workload that it belongs to.
        description: Its name for the user, as a noun phrase.
        relief: Scenario values, by key path, that remove this limit and no other. Simulating them
            tests whether it is the real bottleneck.
        utilization: The fraction of it that is in use. 1 means saturated.
        is_utilization_analytical_estimate: Whether `utilization` comes from a formula. This is so
            for resources that take longer to run out than a short simulation lasts.
        is_on_load_generator: Whether it belongs to the clients of a workload, not to the swarm.
        is_throttling: Whether it delays requests even at a low utilization, as a CPU limit does.
        wastes_cpu: Whether it is a search of the kernel, which shows only as a busy CPU.
        parts: If it stands for several limits that are reached together, those limits.
        top_service: For the CPUs of a node, the service whose requests use most of them.
        background_service: The service whose background threads use even more.
        resource: For a link, a table or a range of ports, its name.
        demand: The multiple of it that the load needs, if the demand model does not know that.
        node: The node that it belongs to.
        services: The services that it concerns, if that is not its owner.
        calls: The key paths of the calls and workloads that it concerns.
        size: For a limit on each replica, its CPUs, threads or workers.
    """

    cause_code: str
    owner_name: str
    description: Message
    relief: Mapping[PathTuple, Any]
    utilization: float = PLACEHOLDER_UTILIZATION_FOR_RANKING
    is_utilization_analytical_estimate: bool = False
    is_on_load_generator: bool = False
    is_throttling: bool = False
    wastes_cpu: bool = False
    parts: tuple[BottleneckCandidate, ...] = ()
    top_service: str | None = None
    background_service: str | None = None
    resource: str | None = None
    demand: float = 0.0
    node: str | None = None
    services: Sequence[str] = ()
    calls: Sequence[PathTuple] = ()
    size: float | None = None

    @classmethod
    def join(cls, parts: Sequence[BottleneckCandidate]) -> BottleneckCandidate:
        """Combine limits that must be raised together into a single bottleneck candidate.

        The result takes its cause code, location and utilization from the first of `parts`.
        Limits on each replica of one service count as one, because more replicas raise them all.
        """
        if len(parts) == 1:
            return parts[0]
        names = [each.description for each in _merge_limits(parts)]
        relief = (part.relief.items() for part in parts)
        return replace(
            parts[0],
            description=message("bottleneck.together", limits=names) if names[1:] else names[0],
            relief=dict(chain.from_iterable(relief)),
            parts=tuple(parts),
        )

    @property
    def is_hardware_resource(self) -> bool:
        """Whether the resource is CPU, memory or bandwidth, as opposed to a pool or a timeout."""
        return has_trait(self.cause_code, "hardware")

    @property
    def is_packet_cost(self) -> bool:
        """Whether it is work of the network, which can be what fills a CPU or a thread."""
        return self.wastes_cpu or bool(get_cause_kind(self.cause_code).stages)

    @property
    def causal_order(self) -> int:
        """Of two limits, the one with the lower number can be the cause of the other."""
        return -1 if self.wastes_cpu else get_cause_kind(self.cause_code).order

    @property
    def is_detected_by_errors(self) -> bool:
        """Whether this limit shows as failed or slow requests, and not as a busy resource.

        Such a limit, for example a short timeout, has no real utilization. Its `utilization` only
        serves to rank the bottleneck candidates.
        """
        return has_trait(self.cause_code, "no_utilization")

    def find_candidate_for_same_resource(
        self, others: Sequence[BottleneckCandidate]
    ) -> BottleneckCandidate | None:
        """Find the same resource in a list of bottleneck candidates from another simulation.

        If the resource is not listed, return the first one of the same kind and owner, or None.
        """
        if self.parts:
            return self.join([p.find_candidate_for_same_resource(others) or p for p in self.parts])
        kind = self.cause_code, self.owner_name
        similar = [each for each in others if (each.cause_code, each.owner_name) == kind]
        location = self.node, self.resource, tuple(self.calls)
        for each in similar:
            if (each.node, each.resource, tuple(each.calls)) == location:
                return each
        return similar[0] if similar else None

    def list_limits(self) -> list[BottleneckCandidate]:
        """Return the limits that it stands for. Those on the replicas of one service are one."""
        return _merge_limits(self.parts or [self])

    def to_part(self) -> BottleneckPart:
        """Convert one of `list_limits` to its entry in `result.json`."""
        service = self.background_service or self.top_service
        return BottleneckPart(cause=self.to_cause(), service=service, resource=self.resource)

    def to_cause(self) -> Cause:
        """Convert this bottleneck candidate to the `Cause` that is stored in `result.json`."""
        return Cause(
            code=CauseCode(self.cause_code), where=self.owner_name, message=self.description
        )


def _merge_limits(parts: Sequence[BottleneckCandidate]) -> list[BottleneckCandidate]:
    groups = group_by_key(
        (part.owner_name if part.cause_code in REPLICA_RESOURCE_KINDS else index, part)
        for index, part in enumerate(parts)
    )
    return [_merge_per_replica_limits(group) for group in groups.values()]


def _merge_per_replica_limits(parts: Sequence[BottleneckCandidate]) -> BottleneckCandidate:
    """Name several limits of one service as one."""
    if len(parts) == 1:
        return parts[0]
    sizes = {part.cause_code: part.size for part in parts}
    description = message(
        "bottleneck.per_replica",
        service=parts[0].owner_name,
        cpus=sizes.get("cpu_limit"),
        threads=sizes.get("threads"),
        workers=sizes.get("workers"),
    )
    return replace(parts[0], description=description)


@dataclass
class TrialMeasurements:
    """The simulated runs of one modified scenario, from which bottlenecks are identified.

    Attributes:
        scenario: The modified scenario.
        model: The nodes, networks and tasks that were built from it.
        records: One record for each run.
    """

    scenario: Scenario
    model: Model
    records: Sequence[RunRecord]

    @cached_property
    def metrics(self) -> RunMetrics:
        """The latency, throughput, errors and utilization, estimated over all runs in `records`."""
        return compute_run_metrics(self.model, self.records, brief=len(self.records) == 1)

    @property
    def duration_s(self) -> float:
        """The simulated seconds of one run that are measured, which excludes the warm-up."""
        return self.records[0].duration_ps / PS_PER_S

    @property
    def has_mesh_traffic(self) -> bool:
        """Whether the routing mesh has forwarded anything between nodes."""
        return any(any(record.mesh_bytes.values()) for record in self.records)

    def list_places(self, code: str) -> set[str]:
        """Return where requests have failed with a cause."""
        return {x.cause.where for run in self.records for x in run.failures if x.cause.code == code}

    def get_connection_usage(self, path: PathTuple) -> ConnectionUsage | None:
        """Return how the call or workload at a key path used its connections in the first run."""
        edge = self.model.graph.edge_by_path[path]
        is_call = isinstance(edge.spec, CallSpec)
        place = Place.of_call(cast(Call, edge)) if is_call else Place("workload", str(path[1]))
        return self.records[0].connections.get(place)

    def get_task_rps(self, task: str) -> float:
        """Return the requests per second that reached a task, averaged over the runs."""
        return self.sum_worker_counter(task, "waits") / len(self.records) / self.duration_s

    def measure_cpus(self, tasks: Iterable[Task]) -> float:
        """Return the number of CPUs that some tasks keep busy, as a mean over the runs."""
        cpu_ps = 0
        for task, record in product(tasks, self.records):
            endpoint = record.endpoints.get(task.endpoint)
            if endpoint and task.name in endpoint.tasks:
                cpu_ps += endpoint.tasks[task.name].cpu_ps
        return cpu_ps / sum(record.duration_ps for record in self.records)

    def sum_worker_counter(self, task: str, counter: str) -> int:
        """Return one of the `RESOURCE_COUNTERS` of a task's worker pool, summed over the runs."""
        name = f"{task}/workers"
        return sum(
            table.get_counter(counter).item(table.index_by_name[name])
            for table in self._resource_tables
            if name in table.index_by_name
        )

    @cached_property
    def _resource_tables(self) -> list[ResourceTable]:
        return [ResourceTable.from_records(record.resources) for record in self.records]


def get_proposed(name: str) -> int:
    """Return a value that changes propose, in the unit that `data/proposals.yaml` gives."""
    return int(load_data_table("proposals.yaml")[name]["value"])
