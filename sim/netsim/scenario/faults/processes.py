"""Tasks and containers that end or are taken for ill."""

from __future__ import annotations

from typing import TYPE_CHECKING

from pydantic import Field

from netsim.scenario.faults.base import Kind
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.types import Duration, Text
from netsim.scenario.validation.targets import check_task

if TYPE_CHECKING:
    from netsim.scenario.faults.base import Steps
    from netsim.scenario.schema.services import Service
    from netsim.scenario.validation.collector import ProblemCollector
    from netsim.simulation.controlplane.faults.injection import Faults


class KillTask(Kind):
    noun = "the end of {}"
    of_nodes = False

    kill_task: Text | None = Field(
        default=None, description="The process of a task or of a container ends."
    )

    def check(self, finder: ProblemCollector, path: PathTuple) -> None:
        check_task(
            finder, (*path, "kill_task"), self.kill_task or "", tuple(finder.scenario.containers)
        )

    def strike(self, faults: Faults) -> Steps:
        target, swarm = self.kill_task or "", faults.swarm
        if target in swarm.alone.by_name:
            faults.mark(self.told)
            if not swarm.alone.kill(target):
                swarm.log("no target", self.told)
            return
        task = faults.task(target)
        if task is None:
            swarm.log("no target", self.told)
            return
        faults.mark(self.told, tasks=[task])
        swarm.agents.kill(task)
        yield faults.env.timeout(0)


class Unhealthy(Kind):
    noun = "the failed health checks of {}"
    of_nodes = False

    unhealthy: Text | None = Field(
        default=None,
        description="A task's health checks fail; the task serves on until it is stopped.",
    )
    delay: Duration | None = None

    def check(self, finder: ProblemCollector, path: PathTuple) -> None:
        """A task of a service with a health check, from the start or by an update."""
        at, target = (*path, "unhealthy"), self.unhealthy or ""
        service = check_task(finder, at, target)
        if service is None:
            return
        updates = [(o.update or {}).get(service, {}) for o in finder.scenario.operations]
        checked = _is_checked(finder.scenario.services[service])
        if not checked and not any("healthcheck" in words for words in updates):
            help = f"give {service} a health check, like healthcheck: {{interval: 10s}}"
            finder.report_mismatch(
                at, "BAD_VALUE", "a task of a service with a health check", target, help
            )

    def strike(self, faults: Faults) -> Steps:
        """Checks of one container fail; it serves on. Found out too late or not at all, nothing has to be replaced."""
        agents, takes = faults.swarm.agents, self.delay or 0
        task = faults.task(self.unhealthy or "")
        container = agents.container(task) if task is not None and _is_checked(task.spec) else None
        if task is None or container is None:
            faults.swarm.log("no target", self.told)
            return
        mark = faults.mark(self.told, tasks=[task])
        agents.checks.falls_ill(container, takes)
        yield from faults.lasts(self)
        yield from agents.checks.recovers(container, takes)
        if container.alive and not container.unhealthy:
            mark.tasks = mark.counts = ()
            faults.swarm.log("healthy again", faults.swarm.label(task))


def _is_checked(service: Service) -> bool:
    return service.healthcheck is not None and not service.healthcheck.disable
