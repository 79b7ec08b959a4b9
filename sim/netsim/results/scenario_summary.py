"""Builds the `setup` section: what was simulated, for readers who do not have the scenario."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.results.assumptions import describe_fabric, list_assumptions
from netsim.results.docker_releases import describe_docker_setup
from netsim.results.schema.setup import (
    ExternalSetup,
    NetworkSetup,
    NodeGroupSetup,
    ServiceSetup,
    Setup,
    WorkloadSetup,
)
from netsim.scenario.call_graph import (
    get_call_graph,
    iter_clients,
    list_broker_queues,
    list_queue_consumers,
)
from netsim.scenario.profile_files import hash_profiles_by_group
from netsim.scenario.schema.distributions import Distribution
from netsim.scenario.schema.external import ExternalSpec
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.root import Scenario


def describe_setup(model: Model, engine: str) -> Setup:
    """Describe the simulated system and the assumptions behind its numbers.

    Args:
        model: The simulated system.
        engine: The name of the engine that simulated it.
    """
    scenario = model.scenario
    profile_hashes = hash_profiles_by_group(scenario)
    return Setup(
        description=scenario.description,
        duration_s=scenario.duration / PS_PER_S,
        warmup_s=scenario.warmup_ps / PS_PER_S,
        nodes=[
            NodeGroupSetup(
                group=name,
                count=group.count,
                role=group.role,
                cores=group.cores,
                profile=group.profile,
                profile_sha256=profile_hashes.get(name),
                nic_bps=group.nic.rate,
                mtu=group.nic.mtu,
                price_per_h=group.price.per_h if group.price else None,
                currency=group.price.currency if group.price else None,
                smt=group.smt,
            )
            for name, group in scenario.nodes.items()
        ],
        services=[_describe_service(model, name) for name in scenario.services],
        external={
            target.name: _describe_external(scenario, target.name)
            for _, _, client in iter_clients(scenario)
            for target in client.to.members
            if scenario.is_external(target.name)
        },
        networks=[_describe_network(model, name) for name in model.networks],
        loads=[
            WorkloadSetup(
                name=name,
                service=model.graph.workloads[name].callee_label,
                source=str(load.from_),
                description=_describe_workload(load),
            )
            for name, load in scenario.workloads.items()
        ],
        fabric=describe_fabric(model),
        load_balancer=model.outside.load_balancer.effective_algorithm,
        docker=describe_docker_setup(model),
        assumptions=list(list_assumptions(model, engine)),
        validity=list(_list_model_validation_notes(scenario, engine)),
    )


def _list_model_validation_notes(scenario: Scenario, engine: str) -> Iterator[Message]:
    """Yield notes on how the parts of the simulator that this scenario uses were validated."""
    if scenario.load:
        yield from (
            message("validity.queues"),
            message("validity.engines"),
            message("validity.ipvs"),
            message("validity.stage_costs"),
            message("validity.service_cpu"),
            message("validity.forecasts"),
        )
    if scenario.has_task_changes:
        yield message("validity.failover")
    if engine == "flow":
        yield message("validity.flow_engine")
    if any(load.bulk is not None for load in scenario.load.values()):
        yield message("validity.bulk")


def _describe_external(scenario: Scenario, name: str) -> ExternalSetup:
    spec = scenario.external.get(name, ExternalSpec.defaults())
    return ExternalSetup(
        rtt_s=scenario.get_external_rtt_ps(name) / PS_PER_S,
        response_time_s=spec.response_time.mean / PS_PER_S,
        addresses=spec.addresses,
        uses_nat_gateway=bool(scenario.outside.nat_gateway) and scenario.is_on_internet(name),
    )


def _describe_network(model: Model, name: str) -> NetworkSetup:
    network = model.networks[name]
    tasks = [
        task for task in model.tasks.values() if name in task.networks or name in task.addresses
    ]
    groups = {task.node.group for task in tasks}
    return NetworkSetup(
        name=name,
        driver=network.spec.driver,
        subnet=network.subnet,
        endpoints=sorted({task.endpoint for task in tasks}),
        groups=[group for group in model.scenario.nodes if group in groups],
    )


def _describe_service(model: Model, name: str) -> ServiceSetup:
    service = model.scenario.services[name]
    handlers = model.graph.handlers[name]
    cpu = [(handler.route, _describe_distribution(handler.cpu)) for handler in handlers]
    wait = [(handler.route, _describe_distribution(handler.io_wait)) for handler in handlers]
    calls = (
        message(
            "setup.call",
            queue=call.publish,
            target=None if call.publish else call.to.label + (call.route or ""),
            count=call.count,
            fraction=call.share,
            waits=call.wait,
            is_optional=call.optional,
        )
        for call in (edge.spec for edge in model.graph.calls_by_caller[name])
    )
    return ServiceSetup(
        name=name,
        tasks=len(model.services.get(name, [])),
        workers=service.work.workers,
        cpu=message("setup.by_route", routes=cpu),
        wait=message("setup.by_route", routes=wait),
        calls=list(dict.fromkeys(calls)),
        callees=list(dict.fromkeys(_list_callees(model.scenario, name))),
    )


def _list_callees(scenario: Scenario, service: str) -> Iterator[str]:
    for call in get_call_graph(scenario).calls_by_caller[service]:
        yield from (member.name for member in call.serving)
    for queue in list_broker_queues(scenario, service):
        yield from list_queue_consumers(scenario, queue)


def _describe_workload(load: WorkloadSpec) -> Message:
    source = load.from_
    target = load.to.label
    if load.sessions:
        return message("sessions.workload", count=load.sessions, target=target)
    if load.bulk is not None:
        return message(
            "setup.bulk_workload",
            source=source,
            target=target,
            size_bytes=load.bulk,
            flows=load.flows,
            start_s=load.start / PS_PER_S,
        )
    if load.rate is None:
        think_time = _describe_distribution(load.think_time)
        arrivals = message("setup.users", users=load.users or 0, think_time=think_time)
    else:
        points = [(time_ps / PS_PER_S, rate_per_s) for time_ps, rate_per_s in load.rate.points]
        arrivals = message("setup.arrival_rate", process=load.rate.kind, points=points)
    if load.datagram is not None:
        return message(
            "setup.datagram_workload",
            source=source,
            target=target,
            arrivals=arrivals,
            size_bytes=load.datagram,
            sockets=load.flows,
        )
    return message(
        "setup.request_workload",
        source=source,
        target=target,
        arrivals=arrivals,
        request_bytes=load.request_size.mean,
        response_bytes=load.response_size.mean,
        pool=load.connection.pool,
        tls=bool(load.connection.tls),
        congestion=load.connection.congestion,
        timeout_s=None if load.timeout is None else load.timeout / PS_PER_S,
        retries=load.retries.max,
    )


def _describe_distribution(times: Distribution) -> Message:
    if times.kind == "uniform":
        return message("setup.uniform", low_s=times.low / PS_PER_S, high_s=times.high / PS_PER_S)
    return message("setup.distribution", kind=times.kind, mean_s=times.mean / PS_PER_S)
