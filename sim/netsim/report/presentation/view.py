"""Data classes that hold the text of a run's report, independent of the output format."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Literal, NamedTuple

from netsim.core.harm_levels import HarmLevel
from netsim.results.schema.failovers import FailoverMetrics
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.scenario.findings import Severity

Tone = Literal["good", "warning", "bad", "neutral"]


AnswerKind = Literal["recommendation", "note"]


class Detail(str):
    """A sentence on a method or a further cause, which a short report leaves out."""

    __slots__ = ()


class Essential(str):
    """A sentence that explains the verdict or a main figure, which even a short report keeps."""

    __slots__ = ()


class Verdict(NamedTuple):
    """The overall result, which matches the exit code.

    Attributes:
        word: PASS, FAIL, INCONCLUSIVE, ESTIMATE, INCOMPLETE or INTERRUPTED.
        sentence: The reason for it, followed by the most important warning, if there is one.
        tone: How to color it. A PASS in spite of failing requests is not "good".
        caveat: The end of `sentence` that qualifies the word, and stays on its line if it can.
    """

    word: str
    sentence: str
    tone: Tone
    caveat: str = ""


class KeyFigure(NamedTuple):
    """A prominent number in a report, with its label and an optional detail.

    For example, the label is "Max load", the value "288 req/s" and the detail "20% headroom".
    """

    label: str
    value: str
    detail: str = ""


class ThresholdRow(NamedTuple):
    """A row of the report's threshold table, with a status such as PASS and the measured value."""

    status: str
    threshold: str
    measured: str


class EventRow(NamedTuple):
    """The impact of a fault or an operation.

    Attributes:
        event: What happened, such as "crash of worker-3 at 5 s".
        result: How it ended, such as "recovered in 19 s".
        errors_for: How long clients saw errors.
        failed_requests: The number of failed requests per run.
        cause: A sentence that explains the result, or an empty string.
        tone: How to color the result.
        impact: The measurements, for the event's timeline.
        other_effects: The effects that the figures do not show, such as lost jobs, or "".
    """

    event: str
    result: str
    errors_for: str
    failed_requests: str
    cause: str
    tone: Tone
    impact: FailoverMetrics
    other_effects: str = ""


class EventsView(NamedTuple):
    """The section of a report that shows the impact of faults and operations.

    Attributes:
        scope: What was simulated, to be shown next to the title.
        rows: The events, the worst first.
        notes: Sentences to show below the rows.
        labels: The name and time of each event, in the order of `failovers`.
        final_state: Where the events leave the tasks, or an empty string if they are spread evenly.
    """

    scope: str
    rows: list[EventRow]
    notes: list[str]
    labels: list[str]
    final_state: str = ""


class ImpactFigure(NamedTuple):
    """The mean error duration or number of failed requests in a row of the failure matrix.

    `uncertainty` is the confidence interval in parentheses, or the number of runs if they are too
    few for one. It can be empty.
    """

    value: str
    uncertainty: str


class Reproduction(NamedTuple):
    """A shell command that repeats a row of the failure matrix, and what it will show."""

    expected: str
    command: str


class FailureMatrixRow(NamedTuple):
    """A formatted row of the report's table of simulated node failures and updates.

    Attributes:
        label: What was simulated, such as "worker-1 (api, web) crashes" or "web is updated".
        errors_for: How long clients saw errors.
        failed_requests: What clients lose in 30 minutes.
        result: The outcome, such as "recovers".
        cause: The cause as a sentence, or an empty string.
        equivalent: The other nodes that the row stands for.
        tone: How to color the result.
        impact: The measurements, for the row's timeline.
        reproduction: None if the scenario did not come from a file.
        other_effects: A sentence on the effect on jobs and sessions, or an empty string.
        known_defects: One on the defects of the Docker release that can make it worse, likewise.
        short_cause: The main cause as a clause, for a line below the row, or an empty string.
        is_addressed: Whether a recommendation is for this row.
        by_workload: `failed_requests` for each workload, if there are several.
    """

    label: str
    errors_for: ImpactFigure
    failed_requests: ImpactFigure
    result: str
    cause: str
    equivalent: str
    tone: Tone
    impact: FailureImpact
    reproduction: Reproduction | None
    known_defects: str = ""
    other_effects: str = ""
    short_cause: str = ""
    is_addressed: bool = False
    by_workload: str = ""


class FailureMatrixView(NamedTuple):
    """A report's table of simulated node failures and updates, worst first, with notes below it.

    Without a known load, it has no counts of failed requests.
    """

    rows: list[FailureMatrixRow]
    notes: list[str]
    scope: str
    has_counts: bool = True


class BudgetRow(NamedTuple):
    """A class of events, how often it happens, its downtime, and its share of the error budget."""

    label: str
    frequency: str
    downtime: str
    share: float


class AvailabilityView(NamedTuple):
    """The availability of a workload, and what uses up its error budget.

    Without a threshold, the budget is the downtime that there is. `budget` says which applies.
    `is_known` is false if too few rows have a run for a bound below 100%. `budget_size` is the
    downtime per month that a threshold allows.
    """

    workload: str
    value: str
    downtime: str
    range: str
    budget: str
    rows: list[BudgetRow]
    is_known: bool = True
    budget_size: str = ""


class SizingRow(NamedTuple):
    """The nodes that a group has and needs, its busiest CPU then, and why it needs that many."""

    group: str
    nodes: int
    needed: str
    spare: str
    cpu: str
    reason: str


class SizingView(NamedTuple):
    """The nodes that each group needs, with a command for each that has more, the most first.

    `saving` is empty unless a simulation has confirmed one.
    """

    saving: str
    scope: str
    rows: list[SizingRow]
    note: str
    commands: list[str]


class RecommendationEffect(NamedTuple):
    """The formatted value of one metric before and after a recommended change.

    `is_trade_off` is true if the change makes this metric worse.
    """

    label: str
    before: str
    after: str
    is_trade_off: bool = False


class RecommendationView(NamedTuple):
    """The report text for a recommended change to the scenario and its simulated effects.

    Attributes:
        title: An imperative sentence.
        note: Reasons and caveats, or an empty string.
        effects: The figures that change, including the cost.
        flags: The `--set` options that apply the change, quoted for a shell.
        command: The complete command with these options; only `flags` without a scenario file.
        diff: The lines that it changes in the user's files, or an empty string.
        is_manual: Whether a part of the change is not in `diff`.
        steps: What to set in the real system, unless `diff` shows that in a stack file.
        caveat: What the change risks or leaves wrong, which even a short report says.
        is_first_step: Whether a change that goes further follows.
        settings_in_diff: The keys that `diff` sets in a stack file.
        values: The values of `flags`, by path.
        is_for_incident: Whether it is about the events of `--event`.
    """

    title: str
    note: str
    effects: list[RecommendationEffect]
    flags: str
    command: str
    diff: str = ""
    is_manual: bool = False
    steps: tuple[str, ...] = ()
    caveat: str = ""
    is_first_step: bool = False
    settings_in_diff: tuple[str, ...] = ()
    values: Mapping[str, str] = {}
    is_for_incident: bool = False


class AssumptionRow(NamedTuple):
    """A table row for a value that netsim assumed because the stack file does not specify it.

    Attributes:
        input: The name of the input, such as "CPU per request (web)".
        assumed: The value that was used.
        effect: The range of the maximum load across the plausible values. Empty if the input
            matters little.
        flag: The command-line option that replaces the value.
        is_prominent: Whether a short report should show the row.
        plausible: The range of plausible values. Empty if `effect` is.
        is_time: Whether the value is a part of each request's latency.
    """

    input: str
    assumed: str
    effect: str
    flag: str
    is_prominent: bool
    plausible: str = ""
    is_time: bool = False


class FindingRow(NamedTuple):
    """A problem in a stack file, a limit that is at risk, or a warning about the simulation.

    Attributes:
        severity: error, warning or note.
        code: Identifies the kind of problem, such as "local-data".
        location: "FILE:LINE", or an empty string.
        problem: One or two sentences.
        fix: An imperative sentence, or an empty string.
        is_prominent: Whether a short report should show it.
        harm: What it does to the users.
        headline: Its short form, such as "Each update takes api or db down".
        has_recommendation: Whether the first recommendation makes its `fix` a repeat.
    """

    severity: Severity
    code: str
    location: str
    problem: str
    fix: str
    is_prominent: bool
    harm: HarmLevel = HarmLevel.NONE
    headline: str = ""
    has_recommendation: bool = False


class NodeLossRow(NamedTuple):
    """What the loss of their node does to some services, such as "api or web"."""

    services: str
    effect: str
    harm: HarmLevel
    tone: Tone


class UnknownsView(NamedTuple):
    """What a report says in place of guesses, if the nodes, the load or the CPU times are unknown.

    Attributes:
        scope: What is unknown, and what the report therefore shows.
        request_path: Where the requests are taken to go, or an empty string.
        node_losses: The worst first. Empty if crashes were simulated.
        ceilings: Sentences on the CPUs that the services can use. Empty if a CPU time is known.
        not_checked: The variables and files that are missing, or an empty string.
        not_modeled: The kinds of settings that the simulation leaves out, or an empty string.
        next_gain: What the missing values would add.
        next_command: The command that states them.
    """

    scope: str
    request_path: str
    node_losses: list[NodeLossRow]
    ceilings: list[str]
    not_checked: str
    not_modeled: str
    next_gain: str
    next_command: str

    @property
    def closing_notes(self) -> list[str]:
        """The sentences before `next_command`."""
        return [text for text in (self.not_checked, self.not_modeled, self.next_gain) if text]


class RunView(NamedTuple):
    """Everything that the terminal, Markdown and HTML reports of a run have in common.

    Attributes:
        name: The name of the scenario.
        header: Its size, such as "11 nodes, 3 services, 240 req/s".
        runs: The number and length of the runs, such as "5 runs of 25 s".
        verdict: The overall result.
        thresholds: The thresholds in scenario order.
        threshold_scope: What the thresholds were checked on, such as "all nodes up".
        current_load: The load in req/s. None if there are no requests.
        max_load: The maximum load with its headroom. None if there are no requests.
        bottleneck: The resource that limits the load, with its utilization. None if it is unknown.
        slowdowns: What delays requests or wastes capacity at the current load.
        service_limits: What each service with a given CPU time can serve by itself.
        capacity_notes: Sentences that qualify the maximum load or explain an overload.
        network_range_notes: Sentences with the ranges of results that the network dominates.
        events: Faults and operations. None if the scenario has none.
        matrix: The failure matrix.
        availability: That of each workload, the lowest first.
        availability_notes: What it leaves out.
        costs: The item, amount and monthly cost of each part of the bill, if traffic has a price.
        cost_note: How they were calculated.
        untried_changes: The changes that have a veto, each with its reason.
        recommendation_notes: Why the verdict or the worst failure has no recommendation.
        first_answer: Which of these lists begins with the answer to the worst problem.
        is_all_advice_simulated: Whether the heading above both lists may say so.
        recommendations: The simulated changes, those for the largest harm first.
        assumptions: The assumed inputs, the most influential first.
        assumption_notes: Sentences on assumptions that are not values, such as an added proxy.
        default_notes: A paragraph on each default that decides a part of the result.
        next_step: How to replace the most influential assumption, or an empty string.
        risks: The problems that the input alone shows, the worst first.
        findings: The findings by decreasing severity.
        not_modeled: The settings that the simulation leaves out.
        data_loss_hint: How to keep the data that a failure would lose, or an empty string.
        unknowns: None if the nodes, the load and a CPU time are known.
        sizing: The nodes that could go. None if that was not calculated.
        open_parts: What the budget has left unconfirmed, or an empty string.
    """

    name: str
    header: str
    runs: str
    verdict: Verdict
    thresholds: list[ThresholdRow]
    threshold_scope: str
    current_load: KeyFigure | None
    max_load: KeyFigure | None
    bottleneck: KeyFigure | None
    slowdowns: list[str]
    service_limits: list[KeyFigure]
    capacity_notes: list[str]
    network_range_notes: list[str]
    events: EventsView | None
    matrix: FailureMatrixView
    availability: list[AvailabilityView]
    availability_notes: list[str]
    costs: list[tuple[str, str, str]]
    cost_note: str
    untried_changes: list[str]
    recommendation_notes: list[str]
    first_answer: AnswerKind
    is_all_advice_simulated: bool
    recommendations: list[RecommendationView]
    assumptions: list[AssumptionRow]
    assumption_notes: list[str]
    default_notes: list[str]
    next_step: str
    risks: list[FindingRow]
    findings: list[FindingRow]
    not_modeled: list[FindingRow]
    data_loss_hint: str = ""
    unknowns: UnknownsView | None = None
    sizing: SizingView | None = None
    open_parts: str = ""
