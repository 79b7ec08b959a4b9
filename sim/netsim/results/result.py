"""The result of simulating a scenario: the root model of `result.json`."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any, Final, Literal, Self

from pydantic import Field, PrivateAttr

from netsim.core.messages import Message
from netsim.core.prices import HOURS_PER_MONTH, Price, sum_prices
from netsim.core.stats.intervals import COLUMN_SUFFIX_BY_ESTIMATE_FIELD
from netsim.network.limits.base import Limit
from netsim.results.metrics.resource_columns import (
    ColumnarResourceMetrics,
    convert_resource_metrics_to_columns,
)
from netsim.results.metrics.timeseries import WorkloadTimeSeriesRow
from netsim.results.problems import list_problems, sort_recommendations
from netsim.results.schema.base import ResultModel, SamplesByMetric
from netsim.results.schema.failovers import FailoverMetrics, TimelineEvent
from netsim.results.schema.manifest import Manifest, ScenarioIdentity
from netsim.results.schema.network import NetworkMetrics
from netsim.results.schema.resources import (
    Bottleneck,
    BurstCreditMetrics,
    FailureDomainMetrics,
    NodeGroupMetrics,
    NodeMetrics,
    ResourceMetrics,
)
from netsim.results.schema.services import (
    AutoscalingMetrics,
    CallMetrics,
    JobMetrics,
    QueueMetrics,
    ServiceMetrics,
)
from netsim.results.schema.sessions import SessionMetrics
from netsim.results.schema.setup import RequestPath, Setup
from netsim.results.schema.summary import Summary
from netsim.results.schema.thresholds import OverallResult, ThresholdResult, combine_statuses
from netsim.results.schema.workloads import WorkloadMetrics
from netsim.scenario.findings import Finding

if TYPE_CHECKING:
    import pandas as pd

SCHEMA_VERSION: Final = 2
#: `result.json` lists this many resources, the busiest. `resources.csv` lists all of them.
MAX_RESOURCES_IN_JSON = 200


class ResultData(ResultModel):
    """The result of simulating a scenario. A key ends with its unit, such as `_s` or `_bps`."""

    schema_version: Literal[2] = Field(default=SCHEMA_VERSION, serialization_alias="schema")
    """The version of this file format."""
    scenario: ScenarioIdentity
    """The scenario that was simulated."""
    summary: Summary = Field(default_factory=Summary)
    """The capacity, what limits it and what to change."""
    thresholds: list[ThresholdResult] = []
    """The verdict on each threshold, in the order of the scenario, then the implicit ones."""
    findings: list[Finding] = []
    """The problems in the input, its limits and the simulation, the most serious first."""
    workload_metrics: dict[str, WorkloadMetrics] = Field(alias="workloads")
    """The metrics of each workload, by name."""
    bottleneck: Bottleneck
    """The most utilized of the resources that can limit the load."""
    node_metrics: dict[str, NodeMetrics] = Field(alias="nodes")
    """The metrics of each node, by name."""
    resource_metrics: dict[str, ResourceMetrics] = Field(alias="resources")
    """The metrics of the 200 busiest resources, by name. `resources.csv` has all of them."""
    node_groups: list[NodeGroupMetrics] = []
    """The metrics of each node group, for each zone in which it has nodes."""
    failure_domains: list[FailureDomainMetrics] = []
    """The metrics of each rack, site and shared hypervisor."""
    burst_credit: list[BurstCreditMetrics] = []
    """The NICs that have burst credit, starting with the one that runs out first."""
    services: dict[str, JobMetrics | AutoscalingMetrics | ServiceMetrics] = {}
    """The metrics of each service, by name. Jobs and autoscaled services have additional ones."""
    calls: list[CallMetrics] = []
    """The rate and errors of the calls between services."""
    queues: dict[str, QueueMetrics] = {}
    """The metrics of each message queue, by name."""
    sessions: dict[str, SessionMetrics] = {}
    """The metrics of each workload that has sessions, by name. They are not in `workloads`."""
    failovers: list[FailoverMetrics] = []
    """The recovery from each fault and operation, in time order."""
    timeline: list[TimelineEvent] = []
    """The control-plane events of the first run."""
    limits: list[Limit] = []
    """The hard limits that `netsim check` evaluates, the worst first."""
    setup: Setup
    """The simulated system and the assumptions behind the numbers."""
    manifest: Manifest
    """How the result was produced."""
    null_reasons: dict[str, Message] = {}
    """Why a value or its interval is null, by path. Resources are grouped as `resources.*`."""
    network: NetworkMetrics = Field(default_factory=NetworkMetrics)
    """The links, tunnels, NAT tables, IPVS load balancers and backends under load."""
    paths: list[RequestPath] = []
    """The network paths of the workloads' requests and of their calls; at most 8."""
    inputs: dict[str, Any] = {}
    """The explicit settings of the scenario, by key path."""
    samples: SamplesByMetric = {}
    """The value of each run by the path of its estimate, for workloads, calls, nodes and the
    busiest resources. Null where a run has no value."""

    _all_resources: ColumnarResourceMetrics | None = PrivateAttr(default=None)
    _series: list[WorkloadTimeSeriesRow] = PrivateAttr(default_factory=list)
    _source: str | None = PrivateAttr(default=None)

    def with_tables(
        self,
        resources: ColumnarResourceMetrics | None,
        series: list[WorkloadTimeSeriesRow],
        source: str | None = None,
    ) -> Self:
        """Return a copy with the data that `result.json` does not store.

        This is the full resource table, the time series and the path of the scenario file.
        """
        copy = self.model_copy()
        copy._all_resources, copy._series, copy._source = resources, series, source
        return copy

    @property
    def all_resources(self) -> ColumnarResourceMetrics:
        """The metrics of every resource, such as a CPU or a link, by name.

        If the result was loaded without `resources.csv`, only the busiest resources are available.
        """
        if self._all_resources is None:
            return ColumnarResourceMetrics(
                partial(convert_resource_metrics_to_columns, self.resource_metrics)
            )
        return self._all_resources

    @property
    def series(self) -> list[WorkloadTimeSeriesRow]:
        """The rows of `timeseries.csv`."""
        return self._series

    @property
    def source(self) -> str | None:
        """The path of the scenario file. None if there is none, or if the result was loaded."""
        return self._source

    @property
    def name(self) -> str:
        """The name of the scenario."""
        return self.scenario.name

    @property
    def status(self) -> OverallResult:
        """The verdict: `pass`, `fail`, `inconclusive` or `estimate`, as in `summary.result`."""
        status = combine_statuses(threshold.status for threshold in self.thresholds)
        if status != "pass":
            return status
        is_unfinished = self.interrupted or "thresholds" in self.summary.skipped_steps
        if is_unfinished or any(part.affects_verdict for part in self.summary.missing_parts):
            return "inconclusive"
        is_unchecked = all(threshold.implicit for threshold in self.thresholds)
        has_no_load = self.summary.unknowns and not (
            self.workload_metrics or self.sessions or self.failovers
        )
        return (
            "estimate" if (self.summary.is_load_assumed or has_no_load) and is_unchecked else "pass"
        )

    def with_verdict(self) -> Self:
        """Return a copy whose `summary.result` and `summary.problems` match its other parts."""
        problems = list_problems(self.summary, self.findings)
        summary = self.summary.model_copy(update={"result": self.status, "problems": problems})
        return self.model_copy(update={"summary": sort_recommendations(summary)})

    @property
    def selected_events(self) -> tuple[str, ...]:
        """The values of `--event`. With any, the failure matrix has only their rows."""
        return self.manifest.command.events if self.manifest.command else ()

    @property
    def has_jobs_or_autoscaling(self) -> bool:
        """Whether the number of tasks of some service changes by itself."""
        return any(type(each) is not ServiceMetrics for each in self.services.values())

    @property
    def interrupted(self) -> bool:
        """Whether the simulation was stopped before its last run."""
        return self.manifest.interrupted

    @property
    def is_cut_short(self) -> bool:
        """Whether Ctrl-C or `--max-time` has ended the answer."""
        return self.manifest.interrupted or self.manifest.timed_out

    @property
    def warnings(self) -> list[Message]:
        """Problems that affect how far the numbers can be trusted."""
        return [each.detail for each in self.findings if each.kind.group == "simulation"]

    @property
    def price(self) -> Price | None:
        """The price of nodes and traffic, or None if a group has none or the currencies differ."""
        cost = self.summary.monthly_cost
        nodes = (
            (g.count, None if g.price_per_h is None else Price(g.price_per_h, g.currency))
            for g in self.setup.nodes
        )
        return sum_prices(
            [*nodes, (1, Price((cost.traffic or 0) / HOURS_PER_MONTH, cost.currency))]
        )

    @property
    def workloads(self) -> pd.DataFrame:
        """A DataFrame of metrics with a row for each workload.

        A metric with a confidence interval has the columns `NAME`, `NAME_low` and `NAME_high`.
        """
        rows = flatten_workloads(self.workload_metrics.values())
        return build_data_frame(dict(zip(self.workload_metrics, rows, strict=True)), "workload")

    @property
    def resources(self) -> pd.DataFrame:
        """A row for each resource, the busiest first, with the columns of `resources.csv`."""
        import pandas as pd

        return pd.DataFrame(self.all_resources.columns).set_index("resource")

    @property
    def nodes(self) -> pd.DataFrame:
        """A DataFrame with a row for each node, including its CPU and NIC utilization."""
        rows = {
            name: flatten_metrics(node.model_dump()) for name, node in self.node_metrics.items()
        }
        return build_data_frame(rows, "node")

    @property
    def timeseries(self) -> pd.DataFrame:
        """A row for each time slice and workload, with the columns of `timeseries.csv`."""
        import pandas as pd

        return pd.DataFrame(self.series, columns=list(WorkloadTimeSeriesRow._fields))

    def __repr__(self) -> str:
        """Summarize the result in one line instead of listing every field."""
        return f"<Result of {self.name}: {self.status}, runs={self.manifest.runs}>"

    __str__ = __repr__


def flatten_metrics(metrics: Mapping[str, Any], prefix: str = "") -> dict[str, Any]:
    """Flatten nested metrics into one table row.

    Keys are joined with underscores. The estimate `wait_s.mean` becomes the columns `wait_s_mean`,
    `wait_s_mean_low` and `wait_s_mean_high`.
    """
    row: dict[str, Any] = {}
    for key, value in metrics.items():
        name = f"{prefix}_{key}" if prefix else key
        if not isinstance(value, Mapping):
            row[name] = value
        elif set(value) == set(COLUMN_SUFFIX_BY_ESTIMATE_FIELD):
            row |= {
                name + suffix: value[end] for end, suffix in COLUMN_SUFFIX_BY_ESTIMATE_FIELD.items()
            }
        else:
            row |= flatten_metrics(value, name)
    return row


def flatten_workloads(workloads: Collection[WorkloadMetrics]) -> list[dict[str, Any]]:
    """Return a table row for each workload or route, without its own routes and chart data.

    Each error that occurred in any of them has a count in every row.
    """
    nested = {"routes", "attribution", "latency_histogram", "errors_over_time"}
    no_errors = dict.fromkeys(sorted({error for each in workloads for error in each.errors}), 0)
    return [
        flatten_metrics(
            each.model_dump(exclude={key for key, value in each if value is None} | nested)
            | {"errors": no_errors | each.errors}
        )
        for each in workloads
    ]


def build_data_frame(rows: dict[str, dict[str, Any]], index_name: str) -> pd.DataFrame:
    """Build a pandas DataFrame from a mapping of row labels to dictionaries of column values.

    `index_name` becomes the name of the DataFrame's index.
    """
    import pandas as pd

    return pd.DataFrame(list(rows.values()), index=pd.Index(list(rows), name=index_name))
