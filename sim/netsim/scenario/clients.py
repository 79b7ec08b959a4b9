"""What netsim assumes about a client whose library is not named, and where that can mislead."""

from __future__ import annotations

import math
from collections.abc import Iterator

from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.scenario.call_graph import get_call_graph, iter_endpoint_calls
from netsim.scenario.findings import Finding, make_finding
from netsim.scenario.member_access import plan_member_access
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.safety import is_assumed_service
from netsim.scenario.schema.client import ClientSpec
from netsim.scenario.schema.connection import ConnectionPolicy
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import CallSpec

#: A connection that serves this many requests is idle for most of the time that IPVS counts it.
_LONG_LIVED_REQUEST_COUNT = 50


def find_misleading_client_defaults(scenario: Scenario) -> Iterator[Finding]:
    """Yield a finding for each caller that may stand for a protocol that it does not name.

    A pool of one connection often stands for a gRPC channel, and a request that outlasts the run
    for a WebSocket. The clients of a replica set differ in whether they follow a promotion.
    """
    edges = get_call_graph(scenario).edges
    ends = dict.fromkeys((edge, member.name) for edge in edges for member in edge.serving)
    for edge, callee in ends:
        if callee not in scenario.services:
            continue
        source = edge.source
        caller = edge.spec
        location = scenario.get_location(edge.path)
        policy = caller.connection
        if (wait_ps := scenario.services[callee].work.io_wait.mean) > scenario.duration:
            detail = message("scenario.endless_request", service=callee, wait_s=wait_ps / PS_PER_S)
            yield make_finding(
                "endless-request", location, detail, message("scenario.use_sessions")
            )
        if caller.client or policy.needs_connection_manager or source not in scenario.endpoints:
            continue
        replica_set = caller.to.replica_set
        has_one_connection = policy.pool == 1 and not replica_set
        access = plan_member_access(scenario, source, caller)
        if access and access.on_promotion == "drain":
            detail = message("scenario.follows_primary", caller=source, replica_set=replica_set)
            yield make_finding("replica-set-client", location, detail)
        elif has_one_connection and not identify_endpoint(scenario, callee).is_stateful:
            detail = message("scenario.single_connection", caller=source, callee=callee)
            yield make_finding(
                "single-connection", location, detail, message("scenario.use_streams")
            )


def get_effective_policy(scenario: Scenario, client: ClientSpec) -> ConnectionPolicy:
    """Return a client's `connection`, with its server's idle timeout if that is shorter."""
    policy = client.connection
    if policy.is_channel or not (
        policy.max_kept_connections and isinstance(client, CallSpec | WorkloadSpec)
    ):
        return policy
    for target in client.to.members:
        name = get_call_graph(scenario).get_callee(getattr(client, "from_", ""), target)
        server = scenario.services.get(name) or scenario.containers.get(name)
        timeout_ps = server.work.keepalive_timeout if server else None
        if timeout_ps and timeout_ps < (policy.idle or math.inf):
            policy = policy.replace(idle=timeout_ps)
    return policy


def find_idle_races(scenario: Scenario) -> Iterator[Finding]:
    """Yield a finding for each known pool that keeps idle connections longer than its server."""
    for path, caller, call in iter_endpoint_calls(scenario):
        if is_assumed_service(caller):
            continue
        own_ps = call.connection.idle
        server_ps = get_effective_policy(scenario, call).idle
        if server_ps and server_ps != own_ps and (own_ps or not call.connection.is_pool_assumed):
            detail = message(
                "scenario.idle_race",
                caller=caller,
                callee=call.to.short_label,
                caller_s=own_ps and own_ps / PS_PER_S,
                server_s=server_ps / PS_PER_S,
            )
            yield make_finding("idle-race", scenario.get_location(path), detail)


def iter_approximated_policies(scenario: Scenario) -> Iterator[tuple[str, str, list[str]]]:
    """Yield the caller, the name and the services of each balancing policy that is not modeled."""
    for _, caller, call in iter_endpoint_calls(scenario):
        if call.approximates and call.discovery is not None:
            names = [each.name for each in call.to.members]
            yield caller, call.approximates, [x for x in names if x in scenario.endpoints]


def find_ineffective_schedulers(scenario: Scenario) -> Iterator[Finding]:
    """Yield a finding for each `algorithm` or `ipvs` setting that cannot do what it promises."""
    for path, caller, call in iter_endpoint_calls(scenario):
        if call.algorithm != "round-robin" and call.discovery is None and not call.to.replica_set:
            detail = message("scenario.algorithm_unused", caller=caller, callee=call.to.short_label)
            yield make_finding("scheduler-ineffective", scenario.get_location(path), detail)
    reconnected = {
        name
        for edge in get_call_graph(scenario).edges
        if edge.spec.connection.connects_per_request > 1 / _LONG_LIVED_REQUEST_COUNT
        for name in edge.callees
    }
    for name, service in scenario.services.items():
        scheduler = service.ipvs.scheduler
        has_weights = service.ipvs.weights is not None
        if service.endpoint_mode == "dnsrr" and (scheduler != "rr" or has_weights):
            detail = message("scenario.scheduler_bypassed", service=name)
        elif scheduler in ("rr", "lc", "dh") and has_weights:
            detail = message("scenario.weights_ignored", service=name, scheduler=scheduler)
        elif scheduler == "wrr" and not has_weights:
            detail = message("scenario.weights_missing", service=name)
        elif scheduler in ("lc", "wlc", "sed", "nq") and name not in reconnected:
            detail = message(
                "scenario.rare_connections",
                service=name,
                scheduler=scheduler,
                has_weights=has_weights,
            )
        else:
            continue
        location = scenario.get_location(("services", name, "ipvs"))
        yield make_finding("scheduler-ineffective", location, detail)
