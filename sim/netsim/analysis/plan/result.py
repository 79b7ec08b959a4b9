"""The result of `netsim plan`, which also defines `plan.json`."""

from __future__ import annotations

import calendar
import datetime
import math
from typing import Literal

from pydantic import Field, computed_field

from netsim.analysis.result_base import AnalysisModel
from netsim.core.cause import Cause
from netsim.core.messages import Message
from netsim.core.stats.intervals import Estimate, RoundedFloat
from netsim.results.schema.failure_matrix import FailureCase, FailureImpact
from netsim.results.schema.manifest import ScenarioIdentity
from netsim.results.schema.summary import AssumedInput, ResourceLimit, Slowdown
from netsim.results.schema.thresholds import Status, ThresholdResult
from netsim.scenario.goals import Goals

PlanStatus = Literal["found", "impossible", "pass", "fail", "inconclusive"]


#: The group of `--cheapest` that stands for the whole swarm.
ALL_GROUPS = "*"
PurchaseStage = Literal["calculated", "search", "all_nodes", "verified"]
MONTHS_PER_PERIOD = {"day": 12 / 365, "week": 84 / 365, "month": 1, "quarter": 3, "year": 12}


def add_months(start: datetime.date, months: int) -> datetime.date:
    """Return the same day in a later month, or the last day of a month that is too short."""
    year, month_index = divmod(12 * start.year + start.month - 1 + months, 12)
    _, days = calendar.monthrange(year, month_index + 1)
    return datetime.date(year, month_index + 1, min(start.day, days))


class Growth(AnalysisModel):
    """The compound growth of all workloads. A `per_month` of 0.08 is 8%."""

    per_month: RoundedFloat

    def compute_factor(self, month: int) -> float:
        """Return a month's multiple of today's load, with few enough digits for `--load`."""
        return float(f"{(1 + self.per_month) ** month:.4g}")

    def count_months(self, factor: float | None) -> float | None:
        """Return the months until the load reaches a multiple of today's, or 0 if it has."""
        if not factor:
            return factor
        return max(0.0, round(math.log(factor) / math.log1p(self.per_month), 1))


class PlanQuestion(AnalysisModel):
    """What `netsim plan` was asked for: a maximum load, a minimum node count or redundancy.

    Attributes:
        max_load: Name of the workload whose maximum load was searched for.
        min_nodes: Name of the node group whose minimum size was searched for.
        n_plus: Number of nodes that may be down. Without the other fields, the question is
            whether the scenario as it is meets its thresholds with that many nodes down.
        spine_down: Whether the thresholds must also hold with one spine down.
        zone_down: The same for one zone.
        zero_downtime: Whether rolling updates must fail no request.
        cheapest: Name of the node group whose cheapest machine type and count were searched for.
            With `*`, it is all of them, and the answer is in `purchase`.
        margin: With `cheapest`, the further load and memory that the machines must allow for, as
            a fraction.
        accept: Services whose outage is accepted. Crashes that leave them no node are ignored.
        growth: Asks for a forecast. `min_nodes` and `cheapest` instead size for its last month.
        months: The length of the plan, if it was given.
        start: The date of month 0, if it was given.
    """

    max_load: str | None
    min_nodes: str | None
    n_plus: int
    spine_down: bool = False
    zone_down: bool = False
    zero_downtime: bool = False
    cheapest: str | None = None
    margin: float = 0.0
    accept: tuple[str, ...] = ()
    growth: Growth | None = None
    months: int | None = None
    start: datetime.date | None = None

    @property
    def has_search(self) -> bool:
        """Whether it asks for a max load, a count of nodes, machines or a forecast."""
        return any(
            x is not None for x in (self.max_load, self.min_nodes, self.cheapest, self.growth)
        )

    @property
    def goals(self) -> Goals:
        """The failures that the answer must survive."""
        return Goals(self.zero_downtime, self.n_plus, self.accept, self.spine_down, self.zone_down)


class PlanSummary(AnalysisModel):
    """The load or node count that the search found. Unknown values are None.

    Attributes:
        unit: "/s" (requests per second), "users" or "nodes".
        current: The load or node count in the scenario.
        value: The max load, or the lowest node count that was simulated and passed.
        low: The low end of its interval.
        high: The high end.
    """

    unit: Literal["/s", "users", "nodes"]
    current: float | None = None
    value: float | None = None
    low: float | None = None
    high: float | None = None


class PlanPoint(AnalysisModel):
    """One load or node count that the search evaluated, with its worst set of failed nodes.

    Attributes:
        at: The load or node count. None if the plan only checks redundancy.
        status: Whether the scenario sustains its load and meets all thresholds at this point.
        nodes_down: Names of the nodes that crashed.
        runs: Number of runs. 0 if the point was rejected without simulation.
        reason: Why the point failed or is inconclusive, unless a threshold explains it.
        thresholds: The thresholds, followed by the default checks. Empty without runs.
        worst_threshold: The threshold that is closest to its limit, or furthest beyond it.
        bottleneck: The busiest resource that can affect that threshold, such as `worker-1/cpu`.
        utilization: Utilization of that resource, from 0 to 1.
        slowdowns: What delays requests or wastes capacity, as in `summary.slowdowns` of a run.
        errors: Number of failed requests by cause.
        hostnames: The user's name for each node in `reason` and `bottleneck`, where shrinking a
            group has renumbered its nodes. It is not part of the JSON.
        notes: The lasting effects of crashes that no threshold shows. Not part of the JSON.
    """

    at: float | None
    status: Status
    nodes_down: tuple[str, ...] = ()
    runs: int = 0
    reason: Message | None = None
    thresholds: tuple[ThresholdResult, ...] = ()
    worst_threshold: ThresholdResult | None = None
    bottleneck: str | None = None
    utilization: float | None = None
    slowdowns: tuple[Slowdown, ...] = ()
    errors: dict[str, int] = {}
    hostnames: dict[str, str] = Field(default_factory=dict, exclude=True)
    notes: tuple[Message, ...] = Field(default=(), exclude=True)


class PlanCandidate(PlanPoint):
    """A machine type and node count that the search for the cheapest one considered.

    Attributes:
        status: As for a point, or "skipped" if the candidate costs more than the answer and was
            not simulated.
        machine: The name of the machine type.
        count: The number of nodes in the group.
        monthly_cost: The cost of these nodes for 730 hours, without other node groups.
        headroom: The estimated growth of all workloads that it sustains: 0.5 is 50%. It is
            measured only for candidates that pass.
        max_headroom: An upper bound on the headroom, from the CPU time of the services. It is at
            most the question's `margin` for a candidate that fails in simulation.
    """

    status: Status | Literal["skipped"]  # type: ignore[assignment]
    machine: str
    count: int
    monthly_cost: float
    headroom: float | None = None
    max_headroom: float | None = None


class Runway(AnalysisModel):
    """A simulated max load, and the time until the load reaches it, with their intervals.

    Attributes:
        factor: The max load as a multiple of today's load, as in `summary.capacity` of a run.
        months: The months from today. 0 if the load is already higher.
        node: The node that is down, if any.
    """

    factor: Estimate
    months: Estimate
    node: str | None = None


class OrderLine(AnalysisModel):
    """Some machines to buy for one group.

    Attributes:
        group: The group.
        quantity: The number of machines. It is 0 if some are only canceled.
        machine: Their type, if the group has one.
        cores: The CPUs of each.
        memory_bytes: The memory of each, if it is known.
        unit_monthly_cost: The price of each. None if it is unknown.
        replaces: Today's machines that are canceled in turn.
        price_date: The date of the catalog's price, if it is that.
    """

    group: str
    quantity: int
    machine: str | None
    cores: int
    unit_monthly_cost: RoundedFloat | None
    replaces: OrderLine | None = None
    price_date: str | None = None
    memory_bytes: RoundedFloat | None = None


class ForecastStep(AnalysisModel):
    """The swarm after some changes, and how long it lasts. Month 0 is today.

    Attributes:
        month: When the changes are due, which is the last month of the step before.
        due: The date of that month.
        last_month: The last month of the plan whose load passed a plain run. None if none did.
        status: The verdict of that run or, without one, of today's.
        command: The command for that run.
        changes: What to change or buy.
        notes: The side effects of the changes, and where the tasks go if they add nodes.
        set: The changes of this and all earlier steps, as values for `--set`.
        monthly_cost: The cost of nodes and traffic in its first month. None if a price is unknown.
        capacity: The max load, with the crashes that `n_plus` tolerates.
        bottleneck: The resource that limits it.
        limit: What fails first above it.
        node_down: The max load after the worst crash that is no outage, but at most `capacity`.
            None with `n_plus`, and after changes if each run takes a second or more.
        single_points: The nodes whose crash is an outage at any load, unless that is accepted.
        order: The machines that its changes buy.
    """

    month: int
    due: datetime.date
    last_month: int | None
    status: Status
    command: str
    changes: tuple[Message, ...] = ()
    notes: tuple[Message, ...] = ()
    set: dict[str, str] = {}
    monthly_cost: RoundedFloat | None = None
    capacity: Runway
    bottleneck: Cause | None = None
    limit: Message | None = None
    node_down: Runway | None = None
    single_points: tuple[str, ...] = ()
    order: tuple[OrderLine, ...] = ()

    @property
    def end_month(self) -> int:
        """The `last_month`, or -1 if there is none."""
        return -1 if self.last_month is None else self.last_month


class Forecast(AnalysisModel):
    """When a growing load fails the thresholds, and what to change by when.

    Attributes:
        growth: The growth of all workloads.
        start: The date of month 0.
        months: The length of the plan.
        load_rps: Today's peak load.
        today: The swarm without changes.
        limits: What runs out in it, as in `summary.capacity.limits` of a run.
        steps: The changes, in order.
        defaults: The defaults that decide today's max load, as in `summary.assumptions` of a run.
    """

    growth: Growth
    start: datetime.date
    months: int
    load_rps: RoundedFloat
    today: ForecastStep
    limits: tuple[ResourceLimit, ...] = ()
    steps: tuple[ForecastStep, ...] = ()
    defaults: tuple[AssumedInput, ...] = ()

    @computed_field  # type: ignore[prop-decorator]
    @property
    def months_left(self) -> RoundedFloat | None:
        """The months until the thresholds fail without a change. None if no load failed."""
        return self.today.capacity.months.value

    @property
    def stages(self) -> tuple[ForecastStep, ...]:
        """The current swarm, followed by the steps."""
        return self.today, *self.steps


class PurchaseAlternative(AnalysisModel):
    """The cheapest hardware of the other kind, more nodes or larger ones. It is only calculated."""

    order: tuple[OrderLine, ...]
    monthly_cost: RoundedFloat


class PurchaseStep(AnalysisModel):
    """One step of a plan for a load.

    Attributes:
        kind: "buy" for new or larger hardware, "save" for cheaper hardware, and "change" for what
            needs none.
        set: The step as values for `--set`, by path.
        monthly_cost: What its nodes cost more in a month. None if a price is unknown.
        changes: What to do.
        machine: The type of the nodes that it adds.
        notes: Its side effects.
        max_rps: The max load with all nodes up, after this and all earlier steps.
        event: The failure or update that needs it, if the load alone does not.
        is_in_patch: False if it must be made by hand.
        order: The machines that it buys.
        reason: What fails without it. For a saving, how busy it leaves the nodes.
    """

    kind: Literal["change", "buy", "save"]
    set: dict[str, str]
    monthly_cost: RoundedFloat | None
    changes: tuple[Message, ...]
    machine: str | None = None
    notes: tuple[Message, ...] = ()
    max_rps: Estimate | None = None
    event: FailureCase | None = None
    is_in_patch: bool = True
    order: tuple[OrderLine, ...] = ()
    reason: Message | None = None


class Purchase(AnalysisModel):
    """What to change and to buy for a load.

    Attributes:
        load_rps: The load that the plan is for.
        current_rps: Today's load.
        max_rps: Today's max load.
        bottleneck: What limits that.
        current_monthly_cost: The cost of today's nodes, without those that netsim has assumed.
        steps: The changes and purchases, in an order in which none lowers the max load.
        verified_rps: The load at which a plain run with all steps has passed. It is below
            `load_rps` if no plan reaches that.
        command: The command for that run.
        limit: Why there is no plan, if there is none.
        event: The failure or update that no plan lets the swarm survive.
        worst_before: Today's worst loss of a node or a zone.
        worst_after: The same after all steps, at `verified_rps`.
        defaults: The defaults that decide today's max load.
        assumed: The keys whose values an import has only assumed.
        patch: The steps as a diff for `git apply`.
        patch_folder: The folder to which its paths are relative.
        stage: How far the steps have got: only `calculated`, passed by the runs of the `search`,
            verified with `all_nodes` up, or `verified` with the goals.
        alternative: Other hardware that would do as well.
    """

    load_rps: RoundedFloat
    current_rps: RoundedFloat
    max_rps: Estimate
    bottleneck: Cause | None = None
    current_monthly_cost: RoundedFloat | None = None
    steps: tuple[PurchaseStep, ...] = ()
    verified_rps: RoundedFloat | None = None
    command: str | None = None
    limit: Message | None = None
    event: FailureCase | None = None
    worst_before: FailureImpact | None = None
    worst_after: FailureImpact | None = None
    defaults: tuple[AssumedInput, ...] = ()
    assumed: tuple[str, ...] = ()
    patch: str = ""
    patch_folder: str = "."
    stage: PurchaseStage | None = None
    alternative: PurchaseAlternative | None = None

    @computed_field  # type: ignore[prop-decorator]
    @property
    def monthly_cost(self) -> RoundedFloat | None:
        """What all steps cost more in a month. None if a price is unknown."""
        costs = [step.monthly_cost for step in self.steps]
        return None if None in costs else math.fsum(filter(None, costs))

    @property
    def new_monthly_cost(self) -> float | None:
        """What all nodes cost after the steps. None if a price is unknown."""
        current, added = self.current_monthly_cost, self.monthly_cost
        return None if current is None or added is None else current + added


class PlanPrice(AnalysisModel):
    """The cost of nodes and traffic, in the currency of the scenario's prices.

    Attributes:
        per_h: Cost per hour of the planned cluster.
        current_per_h: Cost per hour of the cluster in the scenario.
        per_million_requests: Cost of a million requests at the maximum load, if that is a rate.
    """

    per_h: float
    current_per_h: float | None
    per_million_requests: float | None = None


class PlanManifest(AnalysisModel):
    """The settings and the cost of a `netsim plan` search.

    `runs` and `events` are totals over all loads or node counts that were evaluated.
    `interrupted` is for Ctrl-C, and `timed_out` for `--max-time`.
    """

    seed: int
    engine: str
    runs: int
    events: int
    wall_s: float
    tolerance: float
    interrupted: bool = False
    timed_out: bool = False


class PlanData(AnalysisModel):
    """The answer to a capacity question, with the evidence for it.

    Attributes:
        thresholds: The thresholds that every point had to meet.
        implicit_thresholds: Number of thresholds at the end of the list that netsim added.
        status: For a search, "found", "impossible" (no value passes) or "inconclusive". For a
            redundancy check, "pass", "fail" or "inconclusive". A plan for a load has "pass" if it
            is verified, and "impossible" if there is none.
        machine: The cheapest machine type that passes, if that was the question.
        count: The number of those machines.
        monthly_cost: Their cost per month, without other node groups.
        changes: The settings, replicas, workers and limits that the answer needs and includes.
        set: The same changes as values for `--set`, by path.
        diff: The lines of the stack file or scenario that they and the new size alter.
        patch: The same as a diff for `git apply`. It is empty if files cannot express all of it.
        patch_folder: The folder to which its paths are relative.
        candidates: The answer, why each type fails at a lower cost, and some more expensive
            alternatives, ordered by cost.
        limited_by: The failing point next to the answer, which shows what sets the limit.
        forecast: The forecast, if that was the question.
        purchase: The steps for a load, if that was the question.
        price: The cost, if every node group has a price.
        counts_traffic: Whether traffic has a price, which `price` and `forecast` then include.
        currency: The currency of all costs, such as "EUR". None if the prices name none.
        contradictions: Pairs of a passing and a failing point that are in the wrong order. The
            search assumes that there are none.
        points: All evaluated points in ascending order.
        notes: Caveats about the answer.
        hostnames: The user's hostnames by node name.
    """

    schema_version: int = Field(default=2, serialization_alias="schema")
    scenario: ScenarioIdentity
    question: PlanQuestion
    thresholds: tuple[str, ...]
    implicit_thresholds: int
    status: PlanStatus
    summary: PlanSummary
    machine: str | None = None
    count: int | None = None
    monthly_cost: float | None = None
    changes: tuple[Message, ...] = ()
    set: dict[str, str] = {}
    diff: str = ""
    patch: str = ""
    patch_folder: str = "."
    candidates: tuple[PlanCandidate, ...] = ()
    limited_by: PlanPoint | None = None
    forecast: Forecast | None = None
    purchase: Purchase | None = None
    price: PlanPrice | None = None
    counts_traffic: bool = False
    currency: str | None = None
    contradictions: tuple[tuple[float, float], ...] = ()
    points: tuple[PlanPoint, ...] = ()
    notes: tuple[Message, ...] = ()
    hostnames: dict[str, str] = Field(default_factory=dict)
    manifest: PlanManifest

    @computed_field  # type: ignore[prop-decorator]
    @property
    def monotone(self) -> bool:
        """Whether no load or node count failed although a more demanding one passed."""
        return not self.contradictions
