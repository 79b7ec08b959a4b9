"""The entry point of validation, and the checks of run settings and thresholds."""

from __future__ import annotations

from dataclasses import replace

from netsim.scenario.problems import PathTuple, Problem
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import (
    BASELINE_THRESHOLD_PREFIX,
    ThresholdSyntaxError,
    parse_scenario_threshold,
)
from netsim.scenario.validation.availability import check_availability
from netsim.scenario.validation.calls import check_calls, check_queues
from netsim.scenario.validation.collector import DriverCheckerFactory, ProblemCollector
from netsim.scenario.validation.endpoints import check_endpoints, check_published_ports
from netsim.scenario.validation.engine_versions import check_engine_versions
from netsim.scenario.validation.events import check_events
from netsim.scenario.validation.groups import check_multi_service_targets, check_replica_sets
from netsim.scenario.validation.ingress import check_load_balancer
from netsim.scenario.validation.load import check_workloads
from netsim.scenario.validation.needs import check_needs
from netsim.scenario.validation.networks import check_networks
from netsim.scenario.validation.nodes import check_infrastructure
from netsim.scenario.validation.software import check_software_options
from netsim.scenario.validation.unsupported import report_unsupported_features
from netsim.scenario.yaml_tree import YamlNode


def validate_scenario(
    scenario: Scenario, tree: YamlNode, driver_checks: DriverCheckerFactory
) -> list[Problem]:
    """Return all problems of a scenario whose values are each valid on their own.

    Args:
        scenario: The scenario to check.
        tree: Its YAML tree, for the positions of problems.
        driver_checks: The checks that depend on network drivers.
    """
    collector = ProblemCollector(scenario, tree, driver_checks)
    for check in (
        _check_max_runs_and_max_time,
        check_infrastructure,
        check_engine_versions,
        check_load_balancer,
        check_networks,
        check_endpoints,
        check_published_ports,
        check_software_options,
        check_replica_sets,
        check_calls,
        check_needs,
        check_queues,
        check_workloads,
        check_multi_service_targets,
        check_events,
        check_availability,
        _check_thresholds,
        report_unsupported_features,
    ):
        check(collector)
    return collector.problems


def _check_max_runs_and_max_time(collector: ProblemCollector) -> None:
    scenario = collector.scenario
    if scenario.precision is None:
        for key in ("max_runs", "max_time"):
            if getattr(scenario, key) is not None:
                text = f'"{key}" has no effect without "precision"'
                help = 'add "precision: 5%", or use "runs" for a fixed number of runs'
                collector.report((key,), "MISSING", text, help, of_key=True)
    elif scenario.max_runs is not None and scenario.max_runs < scenario.runs:
        text = f'"max_runs" must be at least "runs" ({scenario.runs})'
        collector.report(("max_runs",), "OUT_OF_RANGE", text, 'raise "max_runs" or lower "runs"')


def _check_thresholds(collector: ProblemCollector) -> None:
    scenario = collector.scenario
    for index, text in enumerate(scenario.thresholds):
        try:
            parse_scenario_threshold(scenario, text)
        except ThresholdSyntaxError as error:
            collector.problems.append(
                _convert_threshold_error_to_problem(collector.tree, index, error)
            )


def _convert_threshold_error_to_problem(
    tree: YamlNode, index: int, error: ThresholdSyntaxError
) -> Problem:
    """Convert a threshold's syntax error to a `Problem` with a position in the scenario file.

    The position is the column of the error, unless the threshold spans several lines.
    """
    path: PathTuple = ("thresholds", index)
    offset = error.column - 1
    if tree.find((*path, "baseline")) is not None:  # YAML reads "baseline: +5%" as a mapping.
        path = (*path, "baseline")
        offset = offset - len(BASELINE_THRESHOLD_PREFIX)
    problem = tree.create_problem(path, error.code, str(error), error.help)
    node = tree.find(path)
    if node is None or node.opening_quote_length is None or offset < 0:
        return problem
    return replace(problem, line=node.line, col=node.col + node.opening_quote_length + offset)
