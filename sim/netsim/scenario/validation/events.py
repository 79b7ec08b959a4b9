"""Checks of the times of faults and operations, and of the targets of operations."""

from __future__ import annotations

from pydantic import ValidationError

from netsim.core.units import format_exact_duration
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.events import (
    OPERATIONS_TARGETING_NODES,
    OperationSpec,
    ScheduledEvent,
    parse_service_update,
)
from netsim.scenario.schema.networks import BUILT_IN_NETWORKS
from netsim.scenario.validation.collector import ProblemCollector
from netsim.scenario.validation.faults import check_fault
from netsim.scenario.validation.schema_errors import translate_schema_errors
from netsim.scenario.validation.targets import check_multi_node_target


def check_events(collector: ProblemCollector) -> None:
    """Report the problems of all faults and operations."""
    for index, fault in enumerate(collector.scenario.faults):
        _check_event_time(collector, ("faults", index), fault)
        check_fault(collector, ("faults", index), fault)
    for index, operation in enumerate(collector.scenario.operations):
        _check_event_time(collector, ("operations", index), operation)
        _check_operation(collector, ("operations", index, operation.verb), operation)


def _check_event_time(collector: ProblemCollector, path: PathTuple, event: ScheduledEvent) -> None:
    if event.at >= collector.scenario.duration:
        time, end = map(format_exact_duration, (event.at, collector.scenario.duration))
        text = f"the event at {time} would never happen because the run ends at {end}"
        collector.report((*path, "at"), "OUT_OF_RANGE", text, 'lower "at" or raise "duration"')
    elif event.at < -collector.scenario.warmup_ps:
        time, start = map(format_exact_duration, (-event.at, collector.scenario.warmup_ps))
        text = f"the event at -{time} would never happen because the run starts at -{start}"
        collector.report((*path, "at"), "OUT_OF_RANGE", text, 'raise "at" or "warmup"')


def _check_operation(
    collector: ProblemCollector, path: PathTuple, operation: OperationSpec
) -> None:
    scenario = collector.scenario
    services = scenario.services
    if operation.verb in OPERATIONS_TARGETING_NODES:
        check_multi_node_target(collector, path, getattr(operation, operation.verb))
    if operation.verb in ("rollback", "reload"):
        collector.check_reference(path, getattr(operation, operation.verb), services, "service")
    for name in operation.scale or {}:
        exists = collector.check_reference((*path, name), name, services, "service")
        if exists and services[name].is_global:
            text = f'service "{name}" cannot be scaled because its mode is "{services[name].mode}"'
            collector.report(
                (*path, name),
                "BAD_VALUE",
                text,
                'set "mode: replicated" on the service, or remove this operation',
            )
    for name in operation.update or {}:
        if collector.check_reference((*path, name), name, services, "service"):
            _check_service_update(collector, (*path, name), name, operation)
    for name, network in (operation.connect or operation.disconnect or {}).items():
        if collector.check_reference((*path, name), name, scenario.containers, "container"):
            collector.check_reference((*path, name), network, scenario.networks, "network")


def _check_service_update(
    collector: ProblemCollector, path: PathTuple, name: str, operation: OperationSpec
) -> None:
    update = (operation.update or {})[name]
    mode = collector.scenario.services[name].mode
    try:
        parse_service_update(update)
    except ValidationError as error:
        collector.problems += translate_schema_errors(collector.tree, error, path)
    known = (*collector.scenario.networks, *BUILT_IN_NETWORKS)
    for index, network in enumerate(dict(operation.list_network_updates()).get(name, ())):
        collector.check_reference((*path, "networks", index), network, known, "network")
    if update.get("mode", mode) != mode:
        text = f'an update cannot change the mode of service "{name}", which is "{mode}"'
        collector.report((*path, "mode"), "BAD_VALUE", text, 'remove "mode" from the update')
