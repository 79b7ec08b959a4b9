"""Faults and operations: what they are aimed at must exist, and their words must belong to their verb."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from pydantic import ValidationError

from netsim.core.units import format_exact_duration
from netsim.scenario.problems import PathTuple, format_yaml_value, suggest
from netsim.scenario.schema.events import OperationSpec, ScheduledEvent
from netsim.scenario.schema.services import ServiceSpec
from netsim.scenario.validation.faults import check_fault
from netsim.scenario.validation.targets import check_node

if TYPE_CHECKING:
    from netsim.scenario.validation.collector import ProblemCollector

NODE_VERBS = ("drain", "pause", "activate", "promote", "demote", "unlock")


def check_events(collector: ProblemCollector) -> None:
    """All problems of faults and operations."""
    for i, fault in enumerate(collector.scenario.faults):
        _late(collector, ("faults", i), fault)
        check_fault(collector, ("faults", i), fault)
    for i, operation in enumerate(collector.scenario.operations):
        _operation(collector, ("operations", i), operation)


def _late(collector: ProblemCollector, path: PathTuple, event: ScheduledEvent) -> None:
    if event.at >= collector.scenario.duration:
        collector.report_mismatch(
            (*path, "at"),
            "OUT_OF_RANGE",
            "a time before the end of the duration",
            format_exact_duration(event.at),
        )


def _operation(collector: ProblemCollector, path: PathTuple, operation: OperationSpec) -> None:
    _late(collector, path, operation)
    services = collector.scenario.services
    verb = operation.verb
    if verb in NODE_VERBS:
        check_node(collector, (*path, verb), getattr(operation, verb))
    elif verb == "rollback":
        collector.check_reference((*path, verb), operation.rollback or "", services, "service")
    elif verb == "scale":
        for name in operation.scale or {}:
            if (
                collector.check_reference((*path, verb, name), name, services, "service")
                and services[name].is_global
            ):
                collector.report_mismatch(
                    (*path, verb, name),
                    "BAD_VALUE",
                    "a replicated service or job",
                    f"{name}, which is {services[name].mode}",
                )
    elif verb == "update":
        for name, words in (operation.update or {}).items():
            if collector.check_reference((*path, verb, name), name, services, "service"):
                _words(collector, (*path, verb, name), words)
                for i, network in enumerate(dict(operation.new_networks()).get(name, ())):
                    known = (*collector.scenario.networks, "bridge", "host", "none")
                    collector.check_reference(
                        (*path, verb, name, "networks", i), network, known, "network"
                    )
                if words.get("mode", services[name].mode) != services[name].mode:
                    collector.report_mismatch(
                        (*path, verb, name, "mode"),
                        "BAD_VALUE",
                        f"{services[name].mode}, which it is",
                        str(words["mode"]),
                        "a swarm does not change the mode of a service",
                    )
    elif verb in ("connect", "disconnect"):
        for name, network in (operation.connect or operation.disconnect or {}).items():
            if collector.check_reference(
                (*path, verb, name), name, collector.scenario.containers, "container"
            ):
                collector.check_reference(
                    (*path, verb, name), network, collector.scenario.networks, "network"
                )


def _words(collector: ProblemCollector, path: PathTuple, words: dict[str, Any]) -> None:
    """What an update says must be words of a service with valid values."""
    try:
        ServiceSpec.model_validate(words)
    except ValidationError as error:
        for detail in error.errors(include_url=False):
            at = tuple(part for part in detail["loc"] if isinstance(part, (str, int)))
            known = [field.alias or name for name, field in ServiceSpec.model_fields.items()]
            if detail["type"] == "extra_forbidden" and len(at) == 1:
                collector.report_mismatch(
                    (*path, *at),
                    "UNKNOWN_KEY",
                    "a word of a service",
                    at[0],
                    suggest(str(at[0]), known, "keys"),
                    of_key=True,
                )
            else:
                context = detail.get("ctx", {})
                collector.report_mismatch(
                    (*path, *at),
                    str(context.get("code", "BAD_VALUE")),
                    str(context.get("expected", "a valid value")),
                    format_yaml_value(detail.get("input")),
                )
