"""The CPUs that each service can use by its own settings, whatever a request costs."""

from __future__ import annotations

from typing import Literal

from netsim.results.schema.summary import CpuCeiling
from netsim.scenario.fan_out import list_used_endpoints
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.safety import is_assumed_service
from netsim.scenario.schema.root import Scenario


def list_cpu_ceilings(scenario: Scenario) -> tuple[CpuCeiling, ...]:
    """Return the ceilings of the applications that get requests, the lowest first.

    A request costs far less in a proxy or a cache, so their CPUs cannot be compared with these.
    """
    used = [name for name in list_used_endpoints(scenario) if name in scenario.services]
    programs = {x: identify_endpoint(scenario, x) for x in used if not is_assumed_service(x)}
    apps = [name for name, program in programs.items() if program.role == "app"]
    # Without a known application, whatever answers the requests is one.
    names = apps or [name for name, program in programs.items() if not program.is_stateful]
    found = (_find_ceiling(scenario, name) for name in names)
    return tuple(sorted(filter(None, found), key=lambda ceiling: ceiling.cpus))


def _find_ceiling(scenario: Scenario, name: str) -> CpuCeiling | None:
    spec = scenario.services[name]
    if spec.is_global or not spec.replicas:
        return None
    limit = spec.resources.limits.cpus
    threads = None if _follows_node_cpus(scenario, name) else spec.work.threads
    cpus = min(filter(None, (limit, threads)), default=None)
    if cpus is None:
        return None
    kind: Literal["cpu_limit", "threads"] = "cpu_limit" if cpus == limit else "threads"
    return CpuCeiling(service=name, replicas=spec.replicas, cpus_per_task=cpus, kind=kind)


def _follows_node_cpus(scenario: Scenario, name: str) -> bool:
    """Return whether a program starts more processes on a larger node."""
    program = identify_endpoint(scenario, name)
    options = scenario.services[name].software_options
    counts = {program.compute_settings(options, cores).get("work.threads") for cores in (1, 1024)}
    return len(counts) > 1
