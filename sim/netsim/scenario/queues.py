"""Queues of messages: who is asked where somebody publishes, who works them off, and what is wrong with them."""

from __future__ import annotations

from typing import TYPE_CHECKING, TypeVar

from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import ContainerSpec, ServiceSpec
from netsim.scenario.schema.work import CallSpec

if TYPE_CHECKING:
    from netsim.scenario.validation.collector import ProblemCollector

Spec = TypeVar("Spec", ServiceSpec, ContainerSpec)


def at_brokers(scenario: Scenario) -> Scenario:
    """The scenario with the broker as the target of each call that publishes."""
    if not scenario.queues:
        return scenario

    def asked(calls: tuple[CallSpec, ...]) -> tuple[CallSpec, ...]:
        known = scenario.queues
        return tuple(
            call.model_copy(update={"to": known[call.publish].at})
            if call.publish in known
            else call
            for call in calls
        )

    def of(spec: Spec) -> Spec:
        more: dict[str, object] = {"calls": asked(spec.calls)}
        if isinstance(spec, ServiceSpec):
            more["routes"] = {
                name: route
                if route.calls is None
                else route.model_copy(update={"calls": asked(route.calls)})
                for name, route in spec.routes.items()
            }
        return spec.model_copy(update=more)

    services = {name: of(spec) for name, spec in scenario.services.items()}
    containers = {name: of(spec) for name, spec in scenario.containers.items()}
    return scenario.model_copy(update={"services": services, "containers": containers})


def check_queues(collector: ProblemCollector) -> None:
    """Brokers, publishers and consumers have to be there, and on one network."""
    from netsim.scenario.validation.validate import shares_network

    scenario = collector.scenario
    for name, queue in scenario.queues.items():
        if not collector.check_reference(
            ("queues", name, "at"), queue.at, scenario.services, "service"
        ):
            continue
        if not any(service.consume == name for service in scenario.services.values()):
            help = f"say consume: {name} at a service"
            collector.report_mismatch(
                ("queues", name),
                "BAD_VALUE",
                "a queue that somebody works off",
                name,
                help,
                of_key=True,
            )
    for name, service in scenario.services.items():
        path: PathTuple = ("services", name, "consume")
        if service.consume is not None and collector.check_reference(
            path, service.consume, scenario.queues, "queue"
        ):
            at = scenario.queues[service.consume].at
            if at in scenario.services:
                shares_network(collector, path, name, at)
