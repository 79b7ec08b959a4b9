"""Bottleneck candidates, and the measurements from which they are found."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from netsim.analysis.advice.change import ScenarioChange
from netsim.core.cause import Cause
from netsim.core.messages import Message
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.results.metrics.run_metrics import RunMetrics, compute_run_metrics
from netsim.results.records.resource_table import ResourceTable
from netsim.results.records.run_record import RunRecord
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.root import Scenario

# A relief multiplies a resource by this factor, which is more than any trial needs.
RELIEF_FACTOR = 8
# Changes aim for this utilization at the current load, so that queues stay short.
TARGET_UTILIZATION = 0.7


@dataclass(frozen=True, slots=True)
class BottleneckCandidate:
    """A resource or setting that could limit the load.

    Attributes:
        code: The cause code, such as "cpu".
        where: The service, node group or workload that it belongs to.
        description: Its name for the user, as a noun phrase.
        utilization: The fraction of it that is in use. 1 means saturated.
        relief: Scenario values, by key path, that remove this limit and no other.
        changes: Realistic changes that raise the limit, the most promising first.
        is_calculated: Whether it takes minutes to run out, so that its utilization is calculated
            instead of measured.
        is_load_generator: Whether it belongs to the clients of a workload, not to the swarm.
    """

    code: str
    where: str
    description: Message
    utilization: float
    relief: Mapping[PathTuple, Any]
    changes: Sequence[ScenarioChange] = ()
    is_calculated: bool = False
    is_load_generator: bool = False

    @property
    def is_hardware(self) -> bool:
        """Whether it is CPU, memory or bandwidth, as opposed to a pool or a timeout."""
        return self.code in ("cpu", "cpu_limit", "link", "memory")

    @property
    def is_error_source(self) -> bool:
        """Whether it was found through errors. Its utilization is then only a sort key."""
        return self.code in ("backlog", "timeout", "dns", "mtu")

    def has_same_cause(self, other: BottleneckCandidate) -> bool:
        """Return whether both candidates have the same code and location."""
        return (self.code, self.where) == (other.code, other.where)

    def find_match(self, others: Sequence[BottleneckCandidate]) -> BottleneckCandidate | None:
        """Find this resource among another trial's candidates, or the busiest one like it."""
        similar = list(filter(self.has_same_cause, others))
        identical = [each for each in similar if each.description == self.description]
        return next(iter(identical or similar), None)

    def to_cause(self) -> Cause:
        """Return the candidate as it appears in a result."""
        return Cause(code=self.code, where=self.where, message=self.description)


@dataclass
class TrialMeasurements:
    """The complete runs of a scenario variant.

    Attributes:
        scenario: The variant.
        model: Its model.
        records: One record for each run.
        brief: Whether to skip the confidence intervals of resources, which saves time.
        overload: The load divided by the maximum load, if that is above 1. A saturated resource
            does not show how much more of it is needed, so changes are scaled by this factor.
    """

    scenario: Scenario
    model: Model
    records: Sequence[RunRecord]
    brief: bool = True
    overload: float = 1.0

    @cached_property
    def metrics(self) -> RunMetrics:
        """The metrics of the workloads and resources."""
        return compute_run_metrics(self.model, self.records, brief=self.brief)

    @property
    def duration_s(self) -> float:
        """The measured period of one run."""
        return self.records[0].duration_ps / PS_PER_S

    def compute_scale_up(self, utilization: float) -> float:
        """Return the factor by which a resource must grow to reach `TARGET_UTILIZATION`."""
        return utilization * self.overload / TARGET_UTILIZATION

    def get_task_rps(self, task: str) -> float:
        """Return the requests per second that reached a task, averaged over the runs."""
        arrivals = sum(counts.get(f"{task}/workers", 0) for counts in self._arrivals_by_run)
        return arrivals / len(self.records) / self.duration_s

    @cached_property
    def _arrivals_by_run(self) -> list[dict[str, int]]:
        tables = [ResourceTable.from_records(record.resources) for record in self.records]
        return [
            dict(zip(table.names, table.get_counter("waits").tolist(), strict=True))
            for table in tables
        ]
