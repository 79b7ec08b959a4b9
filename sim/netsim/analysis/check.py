"""Validation of a scenario and its limits, without simulation."""

from __future__ import annotations

from collections.abc import Mapping

from pydantic import Field, computed_field

from netsim.analysis.inputs.loading import InputFiles, load_as_written
from netsim.analysis.result_base import AnalysisModel, get_hostnames
from netsim.core.missing_parts import MissingPart, collect_missing_parts, list_missing_parts
from netsim.network.build import build_model
from netsim.network.limits import Limit, check_limits
from netsim.network.model.required_ports import RequiredPort, list_required_ports
from netsim.results.findings import collect_findings
from netsim.scenario.assumptions import Unknown
from netsim.scenario.findings import Finding
from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import Problem, ScenarioError
from netsim.scenario.safety import is_assumed_service
from netsim.scenario.schema.root import Scenario
from netsim.scenario.unknowns import list_unknowns


class CheckData(AnalysisModel):
    """The result of `netsim check`: a scenario's problems, object counts and limits.

    If the scenario has problems, the other fields are empty.

    Attributes:
        problems: The reasons why the scenario cannot be loaded.
        nodes: Number of nodes.
        networks: Number of networks.
        services: Number of services.
        tasks: Number of tasks.
        workloads: Number of workloads.
        thresholds: Number of thresholds.
        limits: The usage of every limit, worst first.
        required_ports: The ports and protocols that firewalls between the nodes must allow.
        findings: The problems in the input and its limits, the most serious first.
        not_modeled: The settings that can affect the result but are not simulated.
        unknowns: The inputs that are only assumed. No finding depends on them.
        hostnames: The user's hostnames by node name.
        missing_parts: The limits that an internal error has left out. They may be exceeded.
    """

    problems: tuple[Problem, ...] = ()
    nodes: int = 0
    networks: int = 0
    services: int = 0
    tasks: int = 0
    workloads: int = 0
    thresholds: int = 0
    limits: tuple[Limit, ...] = ()
    required_ports: tuple[RequiredPort, ...] = ()
    findings: tuple[Finding, ...] = ()
    not_modeled: tuple[Finding, ...] = ()
    unknowns: tuple[Unknown, ...] = ()
    hostnames: dict[str, str] = Field(default_factory=dict)
    missing_parts: tuple[MissingPart, ...] = ()

    @computed_field  # type: ignore[prop-decorator]
    @property
    def valid(self) -> bool:
        """Whether the scenario loads, Docker accepts its stack files and its services can serve."""
        return not (
            self.problems or any(x.stops_deployment or x.stops_service for x in self.findings)
        )

    @property
    def unable_to_serve(self) -> list[str]:
        """The services that answer no request, although Docker deploys them."""
        return sorted({name for x in self.findings if x.stops_service for name in x.subjects})

    @property
    def exceeded(self) -> list[Limit]:
        """The limits, such as a subnet's size, that are exceeded for certain and not ignored."""
        reported = {finding.detail for finding in self.findings}
        failing = {each.detail for each in self.findings if each.verdict_effect == "fails"}
        return [
            limit
            for limit in self.limits
            if limit.detail in (reported if limit.status == "exceeded" else failing)
        ]


@collect_missing_parts()
def check(
    scenario: Scenario | InputFiles,
    overrides: Mapping[str, object] | Overrides | None = None,
) -> CheckData:
    """Validate a scenario and compare it with capacity limits, such as subnet sizes.

    `netsim.check` documents the arguments.
    """
    try:
        if not isinstance(scenario, Scenario):
            scenario = load_as_written(scenario, overrides)
        model = build_model(scenario, audit=True)
        if scenario.thresholds:
            # This module imports NumPy, which takes longer than most checks.
            from netsim.results.thresholds.evaluate import check_threshold_resources

            check_threshold_resources(model)
    except ScenarioError as error:
        return CheckData(problems=tuple(error.problems))
    return CheckData(
        nodes=len(model.nodes),
        networks=len(scenario.networks),
        services=sum(not is_assumed_service(name) for name in model.services),
        tasks=len(model.tasks),
        workloads=len(scenario.workloads),
        thresholds=len(scenario.thresholds),
        limits=tuple(check_limits(model)),
        required_ports=tuple(list_required_ports(model)),
        findings=tuple(collect_findings(model)),
        not_modeled=scenario.not_modeled,
        unknowns=list_unknowns(scenario),
        hostnames=get_hostnames(scenario),
        missing_parts=list_missing_parts(),
    )
