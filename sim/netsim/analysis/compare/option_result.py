"""The result of `compare --try`."""

from __future__ import annotations

from pydantic import Field

from netsim.analysis.result_base import AnalysisModel
from netsim.core.cause import Cause
from netsim.core.messages import Message
from netsim.core.missing_parts import MissingPart
from netsim.core.stats.intervals import Estimate, RoundedFloat
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.scenario.assumptions import Unknown


class FailoverChange(AnalysisModel):
    """The crash of the same node without an option and with it."""

    before: FailureImpact
    after: FailureImpact


class OptionEffect(AnalysisModel):
    """What one option changes. Each change is a paired difference with its 95% interval.

    The intervals of CPU time, its cost and a calculated max load also cover a faster and a slower
    kernel.

    Attributes:
        name: The option as it was given.
        reason: Why it cannot apply. It then has no figures.
        changes: Its values for `--set`, by key path.
        additions: Those for `--add`.
        network_cpu_change_s: The change of the network's CPU time along the path of a request.
        cpus_change: The change of the busy CPUs in the whole swarm.
        monthly_cost_change: Their share of the nodes' price, plus any nodes and traffic that it
            adds. Null without prices.
        steps: What the operator must do for it.
        latency_changes_s: The changes of the latencies, by metric.
        max_load_ratio: Its max load divided by today's, or else the same for the throughput.
        is_calculated: Whether that ratio comes from the utilization law instead of two searches.
        stage_changes_s: The CPU time that a request gains in each stage, such as `esp.encrypt`.
        added_stages: The stages that requests pass only with it.
        removed_stages: Those that they pass only without it.
        new_failures: The thresholds that fail only with it.
        findings: The codes of the errors and warnings that only it has.
        failure_cause: Why most requests fail, if it has such thresholds.
        bottleneck: What limits its max load, if a search finds another limit than today's.
        lost_vips: The services with several tasks whose calls no VIP balances any longer.
        failover: What it changes when a node crashes.
    """

    name: str
    reason: Message | None = None
    changes: dict[str, str] = {}
    additions: dict[str, str] = {}
    network_cpu_change_s: Estimate = Estimate()
    cpus_change: Estimate = Estimate()
    monthly_cost_change: Estimate | None = None
    steps: tuple[Message, ...] = ()
    latency_changes_s: dict[str, Estimate] = {}
    max_load_ratio: Estimate = Estimate()
    is_calculated: bool = False
    stage_changes_s: dict[str, RoundedFloat] = {}
    added_stages: tuple[str, ...] = ()
    removed_stages: tuple[str, ...] = ()
    new_failures: tuple[str, ...] = ()
    findings: tuple[str, ...] = ()
    failure_cause: Cause | None = None
    bottleneck: Cause | None = None
    lost_vips: tuple[str, ...] = ()
    failover: FailoverChange | None = None


class OptionComparisonData(AnalysisModel):
    """A scenario as it is today, and what each of some options would change.

    Attributes:
        scenario: Its name.
        runs: The number of runs of each variant.
        workload: The workload with the most requests, to which the network CPU refers.
        network_cpu_s: Today's mean CPU time of the network along the path of a request.
        latencies_s: Today's latencies, by metric.
        max_load_rps: Today's max load, if it has one.
        goodput_bps: Otherwise today's throughput, if the clients send as fast as they can.
        unknowns: The inputs that are only assumed.
        failures: The thresholds that already fail today.
        options: The options, in the given order.
        cpus: The CPUs of all nodes.
        busy_cpus: Those that are busy today.
        monthly_cost: Today's price of the nodes and the traffic, if it is known.
        currency: Its currency, if one was given.
        missing_parts: What internal errors have left out.
    """

    schema_version: int = Field(default=1, alias="schema")
    scenario: str
    runs: int
    workload: str
    network_cpu_s: Estimate
    latencies_s: dict[str, Estimate]
    max_load_rps: Estimate | None
    goodput_bps: Estimate | None
    unknowns: tuple[Unknown, ...]
    failures: tuple[str, ...] = ()
    options: tuple[OptionEffect, ...]
    cpus: RoundedFloat | None = None
    busy_cpus: Estimate = Estimate()
    monthly_cost: RoundedFloat | None = None
    currency: str | None = None
    missing_parts: tuple[MissingPart, ...] = ()
