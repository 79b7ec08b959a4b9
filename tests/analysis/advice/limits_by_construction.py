"""Swarms in which one thing is the limit by construction, and arithmetic says which and at what multiple of the load."""

from __future__ import annotations

import re
from dataclasses import replace
from functools import cache

from tests.analysis.advice import limits_of_networks, limits_of_services
from tests.analysis.advice.limit_case import LimitCase

#: What happens in the middle of a run, by the case that it is added to; what fits in normal times stays as it is.
FAULTS = {
    "web-nearly-idle": "crash: worker-2",
    "limit-of-api": "crash: worker-3",
    "gunicorn-waits-for-a-partner": "crash: worker-1",
    "pool-of-the-middle-service": "crash: worker-4",
    "middle-of-three-waits": "crash: worker-2",
    "workers-at-2-of-4": "crash: app-1",
    "workers-at-1-of-2": "crash: edge-1",
    "limit-half-a-core": "crash: worker-2",
    "jmeter-with-ten-connections": "crash: worker-2",
    "api-in-the-middle": "kill_task: api.3",
    "two-services-share-nodes": "kill_task: web.2",
    "limit-of-auth-called-thrice": "kill_task: auth.1",
    "node-single-thread": "kill_task: node-app.2",
    "php-fpm-holds-while-db-reads": "kill_task: php-fpm.4",
    "postgres-last-of-three": "kill_task: postgres.1",
    "two-database-connections-a-task": "kill_task: api.2",
    "one-host-for-all": "kill_task: mysql.1",
    "web-alone": "link_down: worker-2, for: 3s",
    "reports-from-within": "link_down: data-1, for: 2s",
    "downloads-from-two-small-lines": "link_down: worker-1, for: 3s",
    "line-between-two-sites": "link_down: branch-2, for: 4s",
    "cpu-at-3-of-4": "link_down: search-1, for: 3s",
    "web-overloaded": "link_down: worker-1, for: 2s",
}


def with_fault(case: LimitCase, fault: str) -> LimitCase:
    """The case with something that breaks; after a crash it lasts until the lost tasks are placed elsewhere."""
    crash = fault.startswith("crash")
    text = re.sub(r"(?m)^duration: \S+", f"duration: {40 if crash else 20}s", case.text)
    text += f"faults:\n- {{at: {10 if crash else 8}s, {fault}}}\n"
    return replace(case, name=f"{case.name}-{fault.partition(':')[0]}", text=text)


@cache
def calm() -> tuple[LimitCase, ...]:
    """The cases in which nothing breaks."""
    return (*limits_of_services.cases(), *limits_of_networks.cases())


@cache
def troubled() -> tuple[LimitCase, ...]:
    """A third of them once more, with a fault."""
    named = {case.name: case for case in calm()}
    return tuple(with_fault(named[name], fault) for name, fault in FAULTS.items())
