"""Gives each process of a task its own channels and pools.

A library's sizes hold for one process, and so does nginx's `keepalive`. The task gets one pool with
the connections of all its processes. A `pool` that the scenario writes is already that total.
"""

from __future__ import annotations

from functools import partial

from netsim.scenario.calls import transform_calls, transform_endpoints
from netsim.scenario.problems import PathTuple
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import EndpointSpec
from netsim.scenario.schema.work import CallSpec

#: In the presets, a pool of this size stands for no limit.
UNLIMITED_POOL_SIZE = 10_000


def fit_pools_to_processes(scenario: Scenario) -> Scenario:
    """Return a scenario whose pools fit its processes. Apply it again after those have changed."""
    if not any(spec.work.forks for spec in scenario.endpoints.values()):
        return scenario
    return transform_endpoints(scenario, partial(_fit_endpoint, scenario))


def _fit_endpoint(scenario: Scenario, name: str, spec: EndpointSpec) -> EndpointSpec:
    if not spec.work.forks:
        return spec
    count = spec.work.process_count
    if spec.work.threads is None and identify_endpoint(scenario, name).role == "proxy":
        count = max(group.cores for group in scenario.nodes.values())
    return transform_calls(spec, partial(_fit_call, scenario, name, count))


def _fit_call(
    scenario: Scenario, name: str, count: int, path: PathTuple, call: CallSpec
) -> CallSpec:
    policy = call.connection
    if policy.pool is None or policy.processes == count:
        return call
    path = (*scenario.get_endpoint_path(name), *path)
    is_configured = scenario.is_set_by_proxy_config(path, "connection")
    given = None if is_configured else scenario.get_input_at((*path, "connection"))
    written = set(given) if isinstance(given, dict) else set()
    is_per_process = call.client or policy.is_channel or is_configured
    if not is_per_process or not written.isdisjoint({"pool", "processes"}):
        return call
    sizes = {"pool": policy.pool, "max_idle": policy.max_idle}
    if call.client and not policy.is_channel and policy.max_idle != 0:
        # No process can reuse the connection of another.
        sizes["min_size"] = max(policy.min_size, policy.processes)
    totals = {
        key: min(size // policy.processes * count, UNLIMITED_POOL_SIZE)
        for key, size in sizes.items()
        if size and size < UNLIMITED_POOL_SIZE and key not in written
    }
    return call.replace(connection=policy.replace(processes=count, **totals))
