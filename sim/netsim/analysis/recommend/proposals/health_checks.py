"""Proposes changes for a service whose health checks time out under load."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.analysis.capacity.bottlenecks.base import get_proposed
from netsim.analysis.recommend.change import (
    ScenarioChange,
    change_workers,
    propose_cpu_limits,
    propose_settings,
)
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import UNLIMITED_WORKERS


def propose_tolerant_health_check(scenario: Scenario, service: str) -> Iterator[ScenarioChange]:
    """Propose a longer health check timeout and more retries, so that tasks survive load peaks."""
    check = scenario.services[service].healthcheck if service in scenario.services else None
    if not check:
        return
    path = ("services", service, "healthcheck")
    timeout_s = max(get_proposed("min_healthcheck_timeout_s"), 2 * check.timeout // PS_PER_S)
    retries = max(get_proposed("min_healthcheck_retries"), check.retries)
    step = message("change.tolerant_check", service=service, timeout_s=timeout_s, retries=retries)
    values = {(*path, "timeout"): f"{timeout_s}s", (*path, "retries"): retries}
    yield from propose_settings(scenario, values, step)


def propose_tolerant_check(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose changes for the service `where`, whose health checks time out under load.

    The first gives the health check a longer timeout and more retries. The second also doubles
    the CPU limit and the workers, for tasks that are too overloaded to pass any health check.
    """
    for change in propose_tolerant_health_check(scenario, where):
        yield change
        spec = scenario.services[where]
        larger = change
        if old := spec.resources.limits.cpus:
            for limit in propose_cpu_limits(build_model(scenario), where, 2 * old):
                larger = larger.combine(limit)
        if (old := spec.work.workers) < UNLIMITED_WORKERS:
            larger = larger.combine(change_workers(scenario, where, 2 * old))
        if larger is not change:
            yield larger
