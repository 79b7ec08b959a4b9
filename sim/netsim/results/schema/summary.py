"""The `summary` of `result.json`: capacity, bottleneck, recommendations and node failure."""

from __future__ import annotations

from typing import Literal

from pydantic import BaseModel, ConfigDict, Field

from netsim.core.cause import Cause
from netsim.core.messages import Message

LoadStatus = Literal["ok", "near_capacity", "overloaded", "failing", "idle", "unknown"]
FaultOutcome = Literal["recovered", "degraded", "not_recovered"]


class _SummaryModel(BaseModel):
    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)


class CapacityEstimate(_SummaryModel):
    """A maximum load with its 95% confidence interval."""

    value: float | None = Field(
        description="0 if requests fail at any load. Null if the search did not reach the maximum."
    )
    low: float | None = Field(description="Lower bound. This load was sustained.")
    high: float | None = Field(description="Upper bound. This load was not sustained.")


class Capacity(_SummaryModel):
    """The highest load that meets the thresholds while all nodes are up."""

    factor: CapacityEstimate = Field(description="As a multiple of the current load.")
    rps: CapacityEstimate = Field(description="In requests per second, counted as load_rps is.")
    cause: Cause | None = Field(default=None, description="The bottleneck. Null if none was found.")
    utilization: float | None = Field(
        default=None,
        description="Utilization of the bottleneck at the current load; 1 is saturated.",
    )
    limit: Message | None = Field(
        default=None,
        description="The threshold or condition that fails first above the maximum load.",
    )


class CurvePoint(_SummaryModel):
    """The main workload at one of the loads that the capacity search simulated."""

    factor: float = Field(description="The load as a multiple of the current load.")
    load_rps: float = Field(description="The load in requests per second, as in capacity.rps.")
    offered_per_s: float | None = Field(description="Requests started per second.")
    throughput_per_s: float | None = Field(description="Requests completed per second.")
    p50_s: float | None = Field(description="Median latency.")
    p99_s: float | None = Field(description="99th percentile of the latency.")
    error_rate: float | None = Field(description="Fraction of the requests that failed.")


class Performance(_SummaryModel):
    """Figures before or after a recommended change. Those that were not measured are null."""

    factor: CapacityEstimate | None = Field(
        default=None, description="Maximum load as a multiple of the current load."
    )
    rps: CapacityEstimate | None = Field(
        default=None, description="Maximum load in requests per second."
    )
    p99_s: float | None = Field(
        default=None, description="p99 of the main workload at the current load."
    )
    error_rate: float | None = Field(default=None, description="Error rate of the main workload.")
    outcome: FaultOutcome | None = Field(
        default=None, description="How the fault or operation ended."
    )
    recovered_s: float | None = Field(default=None, description="Time from the fault to recovery.")
    failed_requests: float | None = Field(
        default=None, description="Requests per run that failed because of the fault."
    )


class Recommendation(_SummaryModel):
    """A change to the scenario that helped when it was simulated."""

    goal: Literal["capacity", "fault", "node_failure"] = Field(
        description="What it improves: the maximum load, the impact of one of the scenario's "
        "faults or operations, or the impact of the simulated node failure."
    )
    title: Message = Field(description="The change, as an instruction.")
    notes: tuple[Message, ...] = Field(
        default=(), description="Reasons for the change, and caveats."
    )
    set: dict[str, str] = Field(description="The change as values for --set, by path.")
    before: Performance = Field(description="The figures without the change.")
    after: Performance = Field(description="The figures with the change and the same seeds.")
    price_per_h: float | None = Field(
        default=None, description="Price of all nodes after the change."
    )
    failover_index: int | None = Field(
        default=None, description="For the goal fault: the index of the event in failovers."
    )
    runs: int | None = Field(
        default=None, description="Runs behind the figures, if fewer than the result has."
    )
    duration_s: float | None = Field(
        default=None,
        description="Duration of these runs, if recovery took longer than the scenario.",
    )


class RequestRates(_SummaryModel):
    """Requests of all workloads that ended in one time slice."""

    t_s: float = Field(description="Start of the slice, from the end of the warm-up.")
    completed_per_s: float = Field(description="Requests completed per second.")
    failed_per_s: float = Field(description="Requests failed per second.")


class NodeFailure(_SummaryModel):
    """One simulated crash of one node, observed for a limited time."""

    node: str = Field(description="The node that crashed.")
    services: tuple[str, ...] = Field(description="The services with a task on that node.")
    at_s: float = Field(description="Time of the crash, from the end of the warm-up.")
    observed_s: float = Field(description="How long the simulation went on after the crash.")
    outcome: FaultOutcome | None = Field(
        description="The state when the observation ended. Null if tasks were still starting."
    )
    cause: Cause | None = Field(
        default=None, description="Why the swarm had not recovered by then."
    )
    failed_requests: float = Field(description="Requests that failed because of the crash.")
    errors_for_s: float | None = Field(description="How long clients saw errors.")
    replaced_s: float | None = Field(description="Time until all tasks were replaced.")
    recovered_s: float | None = Field(description="Time until the new tasks received traffic.")
    series: tuple[RequestRates, ...] = Field(default=(), description="Request rates over time.")
    recommendation: Recommendation | None = Field(
        default=None, description="A change that at least halves the failed requests."
    )


class CapacityRange(_SummaryModel):
    """The maximum load in requests per second across the ranges of the assumed inputs."""

    low: float = Field(description="With the most influential inputs at their worst values.")
    high: float = Field(description="With the most influential inputs at their best values.")


class AssumedInput(_SummaryModel):
    """An input that the stack file does not give, and its effect on the maximum load."""

    path: str = Field(description="The scenario key, as --set takes it.")
    kind: Literal["cpu_time", "cores", "node_count", "load", "other"] = Field(
        description="What the input describes."
    )
    name: str = Field(description="The service, node group or workload that it belongs to.")
    value: str = Field(description="The assumed value.")
    low: str = Field(description="The lowest plausible value.")
    high: str = Field(description="The highest plausible value.")
    at_low_per_s: float | None = Field(
        default=None,
        description="Maximum load at the lowest value. Null if the input matters little.",
    )
    at_high_per_s: float | None = Field(
        default=None, description="Maximum load at the highest value."
    )


class Summary(_SummaryModel):
    """The conclusions from a simulation and from the trials that followed it."""

    load_status: LoadStatus = Field(
        default="unknown",
        description="How the swarm handles the current load while all nodes are up. ok: it is "
        "sustained. near_capacity: it is above 70% of the maximum. overloaded: it is above the "
        "maximum. failing: requests fail, and not for lack of capacity. idle: there are no "
        "requests. unknown: it was not simulated without faults.",
    )
    overload_reason: Message | None = Field(
        default=None, description="Why the current load is not sustained."
    )
    workload: str | None = Field(
        default=None,
        description="The main workload, which the curve and the recommendations describe.",
    )
    load_rps: float | None = Field(
        default=None,
        description="The current load in requests per second: the sum of the workloads from "
        "outside, or of all workloads if there are none. A ramp counts with its peak.",
    )
    is_load_assumed: bool = Field(default=False, description="Whether the input gives no load.")
    failing_workloads: tuple[str, ...] = Field(
        default=(), description="Workloads that fail at any load and are left out of the capacity."
    )
    capacity: Capacity | None = Field(
        default=None, description="Null if there was no capacity search."
    )
    notes: tuple[Message, ...] = Field(
        default=(), description="Conditions under which the capacity holds."
    )
    causes: tuple[Cause, ...] = Field(
        default=(),
        description="Causes of problems at the current load and after faults or operations.",
    )
    recommendations: tuple[Recommendation, ...] = Field(
        default=(), description="Changes that helped: first against faults, then for capacity."
    )
    curve: tuple[CurvePoint, ...] = Field(
        default=(), description="Latency and errors by increasing load."
    )
    node_failure: NodeFailure | None = Field(
        default=None, description="Simulated only if the scenario has no faults or operations."
    )
    range_per_s: CapacityRange | None = Field(
        default=None, description="Null if no input is assumed."
    )
    assumptions: tuple[AssumedInput, ...] = Field(
        default=(), description="The assumed inputs, the most influential first."
    )
    hostnames: dict[str, str] = Field(
        default_factory=dict,
        description="Hostnames from the scenario by node name. All other parts of the result "
        "call a node GROUP-NUMBER.",
    )
    trials: int = Field(
        default=0, description="Number of additional simulations behind this summary."
    )
