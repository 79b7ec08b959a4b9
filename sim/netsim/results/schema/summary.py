"""The `summary` of `result.json`: capacity, bottleneck, recommendations and failure matrix."""

from __future__ import annotations

from typing import Literal

from pydantic import Field

from netsim.core.cause import Cause
from netsim.core.harm_levels import HarmLevel
from netsim.core.messages import Message, message
from netsim.core.missing_parts import MissingPart
from netsim.core.stats.intervals import Estimate, RoundedFloat
from netsim.results.schema.availability import Availability
from netsim.results.schema.base import ResultModel
from netsim.results.schema.failure_matrix import (
    FailureCase,
    FailureCoverage,
    FailureImpact,
    Imbalance,
)
from netsim.results.schema.other_work import OtherWork
from netsim.results.schema.outcome import RecoveryState
from netsim.results.schema.place import Place
from netsim.results.schema.sizing import Sizing
from netsim.results.schema.thresholds import OverallResult, Status, ThresholdResult
from netsim.scenario.assumptions import GuessKind, Unknown
from netsim.scenario.findings import Finding

LoadStatus = Literal["ok", "near_capacity", "overloaded", "failing", "idle", "unknown"]
StepName = Literal[
    "thresholds",
    "max_load",
    "capacity_range",
    "cure",
    "event_fixes",
    "further_changes",
    "other_values",
    "figures",
    "failure_fix",
    "headroom",
    "saving",
]
RecommendationGoal = Literal["thresholds", "capacity", "fault", "final_state", "failure_matrix"]
AssumptionKind = Literal[
    "cpu_time",
    "cores",
    "node_count",
    "roles",
    "load",
    "share",
    "call_count",
    "fallback",
    "release",
    "other",
    "default",
]
DefaultName = Literal[
    "protocol",
    "balancing",
    "start",
    "stop",
    "needs",
    "check_needs",
    "balancer_check",
    "open_connections",
    "member_choice",
    "fallback",
    "kept_connections",
    "balancer_algorithm",
    "host_profile",
]
DecidedPart = Literal["runs", "max_load", "failure_matrix"]
BalancingMechanism = Literal[
    "kept_connections", "same_first_tasks", "aligned_round_robin", "dns_answer", "scheduler"
]
LowEndReason = Literal["bursts", "deployment", "sampling", "rare"]
ComparedFigure = Literal["failed_requests", "p50", "p99", "max_load"]


class CapacityRange(ResultModel):
    """The maximum load in requests per second, across inputs that are not known."""

    low: RoundedFloat
    """In the worst case."""
    high: RoundedFloat
    """In the best case."""
    closing_callers: tuple[str, ...] = ()
    """The callers that run out of ports in the worst case, in which they close every connection
    before the callee does."""


class ResourceLimit(ResultModel):
    """The load at which a resource is full. It is calculated for evenly balanced replicas."""

    resource: str
    """The first of its owner's resources of this kind to be full, such as worker-1/cpu."""
    kind: str
    """cpu, cpu_credits, cpu_limit, threads, workers, pool, link, packet_rate, rate_limit,
    concurrency_limit, conntrack, snat_ports, ephemeral_ports, gateway_ports, external_rate or
    dns_queries."""
    owner: str
    """The node group, service, workload, connection or part of the fabric."""
    service: str | None = None
    """The service that it belongs to, or that uses most of a node's CPUs."""
    factor: RoundedFloat
    """The multiple of the current request rates that fills it while all nodes are up."""
    node_down_factor: RoundedFloat | None = None
    """The same after the worst crash of one node. It is 0 if the loss of the resource's node is an
    outage, and null if no crash that affects it was calculated."""
    node_down: str | None = None
    """The node of that crash."""


class CpuCeiling(ResultModel):
    """The CPUs that a service can use by its own settings, however large its nodes are."""

    service: str
    """The service."""
    replicas: int
    """The number of its tasks."""
    cpus_per_task: RoundedFloat
    """The CPUs that each of them can use."""
    kind: Literal["cpu_limit", "threads"]
    """Whether that is its CPU limit, or the number of threads that can run its code at once."""

    @property
    def cpus(self) -> float:
        """The CPUs that all tasks can use."""
        return self.replicas * self.cpus_per_task


class BottleneckPart(ResultModel):
    """One of the limits that are reached at the maximum load."""

    cause: Cause
    """The limit."""
    service: str | None = None
    """For the CPUs of a node, the service that uses most of them."""
    resource: str | None = None
    """For a link, a table or a range of ports, its name."""


class Slowdown(Message):
    """A message on what delays requests or wastes capacity, and where."""

    where: str = Field(default="", description="The service, workload, node or node group.")
    zone: str | None = Field(default=None, description="The zone, if only part of a node group.")

    @classmethod
    def at(cls, where: str, text: Message, zone: str | None = None) -> Slowdown:
        """Add a location to a message."""
        return cls(**dict(text), where=where, zone=zone)


class UnevenBalancing(ResultModel):
    """A call or workload whose requests reach the tasks of a service unevenly."""

    service: str
    """The service that receives them."""
    caller: str
    """The service or workload that sends most of them."""
    mechanism: BalancingMechanism
    """kept_connections: each stays with one task. same_first_tasks: in addition, the round
    robins of all nodes started at the same task. aligned_round_robin: all entry nodes choose the
    same task at a time. dns_answer: the caller keeps taking one address. scheduler: the IPVS
    scheduler or its persistence prefers one task."""
    balancer: str
    """What chooses the task for a connection: vip, ingress or dns."""
    tasks: int
    """The number of tasks."""
    busiest_share: RoundedFloat
    """The busiest task's share of the requests."""
    connections: int
    """The connections that the caller used in one run."""
    requests: int
    """The requests that they carried."""
    even_factor: RoundedFloat | None = None
    """The multiple of the current load that fills the first resource if all calls are evenly
    balanced. It is calculated, so it is an upper bound on that max load."""

    def to_message(self) -> Message:
        """Return the sentence on the busiest task's share and the mechanism."""
        return message(
            "slowdown.imbalance",
            service=self.service,
            tasks=self.tasks,
            share=self.busiest_share,
            caller=self.caller,
            requests=self.requests,
            connections=self.connections,
            balancer=self.balancer,
            mechanism=self.mechanism,
        )


class Capacity(ResultModel):
    """The highest load at which the thresholds hold and no backlog grows, with all nodes up."""

    factor: Estimate
    """As a multiple of the current load. The value is 0 if requests fail at any load. It is null if
    no load failed; low is then the highest load that was tried."""
    rps: Estimate
    """In requests per second, counted as load_rps is."""
    is_confirmed: bool = True
    """Whether a plain verdict has passed at the low end, if there is one. Otherwise the range is
    wider, so that it contains what such a verdict would give."""
    passed_rps: RoundedFloat | None = None
    """The highest load that passed in the search. Null if none did."""
    failed_rps: RoundedFloat | None = None
    """The lowest load that failed, in its runs or by the utilization law. Null if none did."""
    saturated_rps: RoundedFloat | None = None
    """The load from which a resource is full. Callers that avoid a full task can go beyond it.
    Null if the thresholds fail first."""
    failed_check: ThresholdResult | None = None
    """The check that sets the limit, as measured at the lowest load at which it was missed."""
    low_end_reason: LowEndReason | None = None
    """Why the interval begins below `passed_rps`. bursts: a run at the next load collapsed in a
    feedback loop. deployment: a worst sample or a new deployment missed a check. rare: a lower
    load may only make the failure rarer. Only older results have sampling."""
    cause: Cause | None = None
    """The bottleneck. Null if none was found."""
    bottlenecks: tuple[BottleneckPart, ...] = ()
    """Its parts. There are several if they must be raised together."""
    imbalance: UnevenBalancing | None = None
    """For the cause imbalance: the balancing just above the maximum load. `bottlenecks` then has
    the resources that it fills."""
    utilization: RoundedFloat | None = None
    """Utilization of the bottleneck at the current load; 1 is saturated."""
    limit: Message | None = None
    """The threshold or condition that fails first above the maximum load."""
    limit_place: Place | None = None
    """The workload, call, queue or service at which it fails."""
    limits: tuple[ResourceLimit, ...] = ()
    """What runs out, in order of load. At most five of each kind are listed."""
    unmet_at_peak: tuple[str, ...] = ()
    """The metrics of the checks that fail if the current peak load lasts."""


class CurvePoint(ResultModel):
    """The main workload at one of the loads that the capacity search simulated."""

    factor: RoundedFloat
    """The load as a multiple of the current load."""
    load_rps: RoundedFloat
    """The load in requests per second, as in capacity.rps."""
    offered_per_s: RoundedFloat | None
    """Requests started per second."""
    throughput_per_s: RoundedFloat | None
    """Requests completed per second."""
    p50_s: RoundedFloat | None
    """Median latency."""
    p95_s: RoundedFloat | None = None
    """95th percentile of the latency."""
    p99_s: RoundedFloat | None
    """99th percentile of the latency."""
    error_rate: RoundedFloat | None
    """Fraction of the requests that failed."""
    status: Status | None = None
    """The verdict at this load. Null for a short run below a load that passed, which has none."""
    failed_check: ThresholdResult | None = None
    """The check that this load missed by the most. Null unless the status is fail."""
    check_value: RoundedFloat | None = None
    """The value of capacity.failed_check at this load, if it has one."""
    utilization: RoundedFloat | None = None
    """The utilization of the busiest resource."""


class Performance(OtherWork):
    """Figures before or after a recommended change. Those that were not measured are null."""

    factor: Estimate | None = None
    """Maximum load as a multiple of the current load."""
    rps: Estimate | None = None
    """Maximum load in requests per second."""
    p99_s: RoundedFloat | None = None
    """p99 of the main workload at the current load."""
    error_rate: RoundedFloat | None = None
    """Error rate of the main workload."""
    outcome: RecoveryState | None = None
    """How the fault or operation ended."""
    recovered_s: RoundedFloat | None = None
    """Time from the fault to recovery."""
    failed_requests: RoundedFloat | None = None
    """Requests, asynchronous calls and jobs per run that failed because of the fault."""
    failed_jobs: RoundedFloat = 0.0
    """The jobs among these, including those that a broker has lost."""
    thresholds: tuple[ThresholdResult, ...] = ()
    """The scenario's thresholds that are missed before or after the change."""
    default_thresholds: tuple[ThresholdResult, ...] = ()
    """The same for the default thresholds."""


class Recommendation(ResultModel):
    """A change to the scenario that helped when it was simulated."""

    goal: RecommendationGoal
    """What it improves: the thresholds at the current load, the maximum load, the impact of one of
    the scenario's faults or operations, the thresholds once those are over, or a row
    of the failure matrix."""
    title: Message
    """The change, as an instruction."""
    notes: tuple[Message, ...] = ()
    """Reasons for the change, and caveats."""
    set: dict[str, str]
    """The change as values for --set, by path."""
    diff: str = ""
    """The lines that it changes in the stack, proxy and scenario files, as a diff without context,
    which `patch -p1` applies."""
    edits_stack: bool = False
    """Whether `diff` changes a stack file or a proxy's, and not only the scenario."""
    proxy_settings: tuple[Message, ...] = ()
    """The change in the own lines of Traefik, nginx, HAProxy or Caddy, if it is one of theirs."""
    manual_steps: tuple[Message, ...] = ()
    """The parts of the change that `diff` lacks, such as a setting of the application."""
    before: Performance
    """The figures without the change."""
    after: Performance
    """The figures with the change and the same seeds."""
    price_per_h: RoundedFloat | None = None
    """Hourly price of nodes and traffic after the change, in the currency of monthly_cost."""
    failover_index: int | None = None
    """For the goal fault: the index of the event in failovers."""
    failure_matrix_index: int | None = None
    """For the goal failure_matrix: the index of the row in summary.failure_matrix."""
    is_first_step: bool = False
    """Whether it removes only the main cause. Its notes name the problem that remains."""
    is_partial: bool = False
    """Only in stored results: whether the figures cover only the first steps of the event."""
    is_approximate: bool = False
    """Whether the figures before and after are scaled from a part of the event."""
    runs: int | None = None
    """The number of runs behind the figures after the change, if the result has more."""
    duration_s: RoundedFloat | None = None
    """The duration of the runs before and after the change, if both were extended to see the
    recovery. Otherwise the figures before the change are those of the result."""
    period_s: RoundedFloat | None = None
    """The time after the event over which both counts of failed requests are taken, if an outage
    that does not end was extrapolated to it."""


class UntestedChange(ResultModel):
    """A change that the evidence suggests, but whose simulation did not fit the budget."""

    title: Message
    """The change, as an instruction."""
    set: dict[str, str]
    """The change as values for --set, by path."""


class UntriedChange(ResultModel):
    """A change that the evidence suggests, but that has a veto."""

    title: Message
    """The change, as an instruction."""
    reason: Message
    """Why it was not simulated."""


class SimulatedChange(ResultModel):
    """A change that was simulated for an incident, but is not recommended."""

    title: Message
    """The change, as an instruction."""
    set: dict[str, str]
    """The change as values for --set, by path."""
    failed_requests: RoundedFloat
    """What still failed with it, as in `Performance`. A trial has fewer runs than the incident."""
    failed_before: RoundedFloat
    """What failed without it in those runs."""


class Problem(ResultModel):
    """Something that harms users, or would under a condition."""

    source: Literal["finding", RecommendationGoal]
    """What showed it: a finding alone, or the part of the result that `Recommendation.goal` names.
    That is also its condition. For `capacity`, the load must grow."""
    harm: HarmLevel
    """What it does to the users."""
    cause: str = ""
    """The code of its cause or finding. Empty if none was found."""
    subjects: tuple[str, ...] = ()
    """The services, nodes or workloads that it is about."""
    is_present: bool = False
    """Whether it shows in the scenario's own runs, or misses one of its thresholds."""
    finding: Finding | None = None
    """The finding that predicts it without a simulation, with its place and its fix."""
    failure_matrix_index: int | None = None
    """The index of the row in summary.failure_matrix that has its event and its figures."""
    failover_index: int | None = None
    """For one of the scenario's own events: its index in failovers."""
    cures: tuple[int, ...] = ()
    """The indexes of the changes in summary.recommendations that help."""
    reason: Message | None = None
    """Why a search found none."""
    untried_changes: tuple[UntriedChange, ...] = ()
    """The changes that the search has ruled out without a run."""
    other_changes: tuple[SimulatedChange, ...] = ()
    """For an incident of `--event`: the other changes that were simulated, the best first."""
    untested_cure: UntestedChange | None = None
    """The change that its cause suggests, if the budget had no room to simulate one."""
    client_change: Recommendation | None = None
    """A change that helped, but is not recommended because it edits a load generator."""

    @property
    def rank(self) -> tuple[int, bool, int]:
        """A sort key for the order of harm. Of the outages, those that are present come first."""
        return (
            min(self.harm.rank, HarmLevel.LASTING_OUTAGE.rank),
            not self.is_present,
            self.harm.rank,
        )


class OtherValueResult(ResultModel):
    """What the first alternative of a default gave in a simulation."""

    figure: ComparedFigure
    """What is compared: the requests that the events fail in a run, a percentile of the latency in
    seconds, or the maximum load in requests per second."""
    with_default: RoundedFloat
    """Its value with the default."""
    with_alternative: RoundedFloat
    """Its value with the alternative."""
    status: Status | None = None
    """The worst status of any check in the runs with the alternative. Null for a maximum load."""


class DecisiveDefault(ResultModel):
    """A default in which real systems differ, and which decides a part of this result."""

    name: DefaultName
    """What the default is about."""
    decides: DecidedPart
    """The part of the result. `runs` stands for the scenario's own runs, which give the verdict."""
    paths: tuple[str, ...]
    """The keys that were left to it, as --set takes them."""
    subjects: tuple[str, ...]
    """The services or workloads that it affects. Empty for the load balancer."""
    alternatives: tuple[str, ...]
    """Other values that real systems have."""
    result: OtherValueResult | None = None
    """Null if the first alternative was not simulated."""


class AssumedInput(ResultModel):
    """An input that was estimated or left to its default, and its effect on the result."""

    path: str
    """The scenario key, as --set takes it."""
    kind: AssumptionKind
    """What the input describes."""
    name: str
    """The service, node group or workload that it belongs to."""
    value: str
    """The assumed value."""
    low: str
    """The lowest plausible value."""
    high: str
    """The highest plausible value."""
    at_low_per_s: RoundedFloat | None = None
    """Maximum load at the lowest value. Null if the input matters little."""
    at_high_per_s: RoundedFloat | None = None
    """Maximum load at the highest value."""
    default: DecisiveDefault | None = None
    """Null for an estimate."""


class ServiceLimit(ResultModel):
    """The most requests that a service with a given CPU time can serve, whatever the others do."""

    service: str
    """Its name."""
    max_rps: RoundedFloat
    """The requests of its own that fill its CPUs or workers, by calculation."""
    rps: RoundedFloat
    """Those that it gets at the current load."""
    is_rps_guessed: bool
    """Whether `rps` depends on a guessed share of the load."""


class UnmodeledOption(ResultModel):
    """An option of a program or proxy that may change the verdict, but is not simulated."""

    service: str
    """The service that has it."""
    name: str
    """The flag, variable, directive or label, without its value."""
    is_reached: bool = True
    """False only in results of earlier releases, for a `--cpu` that no request reached."""


class FactValue(ResultModel):
    """A value that a guessed fact can have."""

    value: str
    """The value, as a scenario has it."""
    set: dict[str, str]
    """The options for --set that state it, by path."""


class GuessedFact(ResultModel):
    """A discrete fact about the system that no input states."""

    kind: GuessKind
    """What the fact is about."""
    subject: str
    """The service, node label or first workload."""
    values: tuple[FactValue, ...]
    """The value that was simulated, followed by its alternatives."""
    nodes_by_service: dict[str, tuple[str, ...]] = {}
    """For a label: the services that require it, and the nodes on which they can therefore run."""


class TrafficCost(ResultModel):
    """One kind of traffic of a workload or call, in a month."""

    caller: str
    """The workload, service or container that sends the requests."""
    callee: str
    """Their destination."""
    kind: str
    """The key in traffic_prices: between_zones, outbound or nat_gateway."""
    gb: RoundedFloat
    """The amount, in units of 10^9 bytes."""
    cost: RoundedFloat
    """What it costs."""


class MonthlyCost(ResultModel):
    """The cost of 730 hours. A constant load lasts all month; a profile counts with its mean."""

    nodes: RoundedFloat | None = None
    """The cost of all nodes. Null if a group has no price, or the currencies differ."""
    traffic: RoundedFloat | None = None
    """The calculated cost of requests and responses. Null without traffic_prices."""
    currency: str | None = None
    """The currency, if any price names one."""
    calls: tuple[TrafficCost, ...] = ()
    """The parts of the traffic, the most expensive first."""


class Summary(ResultModel):
    """The conclusions from a simulation and from the trials that followed it."""

    result: OverallResult = "inconclusive"
    """The verdict, which is also the last line of the output and sets the exit code: the worst
    status of any threshold, or estimate if the load is assumed and no threshold was set."""
    load_status: LoadStatus = "unknown"
    """How the swarm handles the current load while all nodes are up. ok: it is sustained.
    near_capacity: it is above 70% of the maximum, or a resource is full. overloaded: it is above
    the maximum. failing: requests fail, and not for lack of capacity. idle: there are no requests.
    unknown: it was not simulated without faults."""
    overload_reason: Message | None = None
    """Why the current load is not sustained."""
    workload: str | None = None
    """The workload that is closest to failing, which the curve and the recommendations describe."""
    load_rps: RoundedFloat | None = None
    """The current load in requests per second: the sum of the workloads from outside, or of all
    workloads if there are none. Profiles count with the peak of their sum."""
    peak_latency_s: dict[str, RoundedFloat | None] = {}
    """If the load varies: the main workload's latency while load_rps is held, by percentile."""
    load_workloads: tuple[str, ...] = ()
    """The workloads that load_rps counts."""
    is_load_assumed: bool = False
    """Whether the input gives no load."""
    unknowns: tuple[Unknown, ...] = ()
    """The inputs that are only assumed: `nodes`, `load`, and `cpu` if every CPU time on the path of
    the requests is. The figures of the scenario's own runs depend on them, so reports leave those
    out, or name the condition."""
    missing_options: tuple[str, ...] = ()
    """The arguments of `netsim run` that would state them, with example values."""
    cpu_ceilings: tuple[CpuCeiling, ...] = ()
    """If the CPU times are unknown: the limits that the input sets for its applications."""
    service_limits: tuple[ServiceLimit, ...] = ()
    """While other inputs are guesses: the limit of each service whose CPU time is given."""
    conditions: tuple[Message, ...] = ()
    """The guesses within whose ranges a pass would end, each with the point at which it does."""
    fails_by_guess: bool = False
    """Whether the runs fail, but not with other plausible values of the guesses."""
    failing_workloads: tuple[str, ...] = ()
    """Workloads that fail at any load. The max load and the matrix keep their load, and waive their
    checks."""
    capacity: Capacity | None = None
    """Null if there was no capacity search, as when every CPU time on the path is assumed."""
    notes: tuple[Message, ...] = ()
    """Conditions under which the capacity holds."""
    slowdowns: tuple[Slowdown, ...] = ()
    """What delays requests or wastes capacity at the current load: SYN retransmissions, uneven
    balancing, CPU throttling and the traffic that the routing mesh adds."""
    causes: tuple[Cause, ...] = ()
    """Why requests failed in all runs, with shares that add up to 1. Other problems at the current
    load and after faults or operations follow, without a share."""
    final_placement: Imbalance | None = None
    """Where the scenario's own events leave the tasks in the first run. Null unless an available
    node stays empty, or all tasks of a service end up on one node."""
    missed_in_final_state: tuple[ThresholdResult, ...] = ()
    """The thresholds that this placement misses. It is simulated only if they are in doubt."""
    recommendations: tuple[Recommendation, ...] = ()
    """Changes that helped: first for the verdict, then against failures, then for headroom."""
    problems: tuple[Problem, ...] = ()
    """What the findings, the thresholds, the max load and the matrix have shown, worst first."""
    skipped_steps: tuple[StepName, ...] = ()
    """The steps of the analysis that did not fit its budget, in whole or in part."""
    missing_parts: tuple[MissingPart, ...] = ()
    """What internal errors have left out. The exit code is then 1. If a limit or the step
    thresholds is missing, the result is fail or inconclusive."""
    curve: tuple[CurvePoint, ...] = ()
    """Latency and errors by increasing load."""
    failure_matrix: tuple[FailureImpact, ...] = ()
    """A row for each class of events, by what clients lose. Empty if the matrix is off."""
    failure_coverage: FailureCoverage | None = None
    """How many calls its runs have hit. Null without a matrix."""
    availability: dict[str, Availability] = {}
    """The availability of each workload. Empty without the matrix, or without rates of events."""
    spare_nodes: dict[str, int] = {}
    """How many nodes of each group could go, by calculation and with the worst zone or node down.
    Each count assumes that the other groups stay, and only that of `sizing.confirmed` was
    simulated. Empty if `sizing` is null."""
    sizing: Sizing | None = None
    """The basis of the counts. Null if an input is assumed, a threshold fails with all nodes up,
    or the load is not made of requests alone."""
    monthly_cost: MonthlyCost = MonthlyCost()
    """The cost of the nodes and of the traffic."""
    failure_matrix_skipped: tuple[FailureCase, ...] = ()
    """The cases that were only screened, and so have no figure."""
    unreached_services: tuple[str, ...] = ()
    """The services that get no requests, so that the matrix does not show what their loss costs."""
    failure_matrix_note: Message | None = None
    """Why the matrix is empty or incomplete."""
    range_per_s: CapacityRange | None = None
    """The maximum load with the most influential assumed inputs at their worst and best values, and
    on faster and slower machines if the kernel's work limits it. Null if neither applies."""
    guesses: tuple[GuessedFact, ...] = ()
    """The discrete facts that were assumed. `netsim fix` also simulates their alternatives."""
    assumptions: tuple[AssumedInput, ...] = ()
    """The assumed inputs, the most influential first, followed by the defaults that decide."""
    not_modeled: tuple[Finding, ...] = ()
    """The settings in the input that can affect performance or availability but are not
    simulated."""
    unmodeled_options: tuple[UnmodeledOption, ...] = ()
    """The part of `not_modeled` that the verdict names."""
    hostnames: dict[str, str] = {}
    """Hostnames from the scenario by node name. All other parts of the result call a node GROUP-
    NUMBER."""
    trials: int = 0
    """Number of additional simulations behind this summary."""

    def with_sizing(self, sizing: Sizing | None) -> Summary:
        """Return a copy with `sizing`, and the `spare_nodes` that follow from it."""
        spare_nodes = sizing.spare_nodes if sizing else {}
        return self.model_copy(update={"sizing": sizing, "spare_nodes": spare_nodes})

    @property
    def open_problems(self) -> list[Problem]:
        """The `problems` for which a search found no recommendation."""
        return [each for each in self.problems if each.reason]

    @property
    def estimates(self) -> list[AssumedInput]:
        """The `assumptions` that are not defaults."""
        return [each for each in self.assumptions if each.default is None]
