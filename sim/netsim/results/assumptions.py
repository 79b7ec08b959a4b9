"""Lists the modeling assumptions that apply to a scenario."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from netsim.core.grouping import group_by_key
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.network.linux.sysctl import ConfiguredValue
from netsim.network.model.entities import Model
from netsim.network.model.fabric import nodes_by_rack
from netsim.network.model.gossip_load import steady_gossip_bps
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.results.docker_releases import list_docker_release_assumptions
from netsim.scenario.engine_versions import get_engine_behavior_value
from netsim.scenario.fan_out import compute_call_depth_limit
from netsim.scenario.instance_types import load_machine_catalog
from netsim.scenario.schema.connection import ConnectionPolicy
from netsim.scenario.schema.external import NatGatewaySpec
from netsim.scenario.schema.ingress import LoadBalancerSpec
from netsim.scenario.schema.root import Scenario


def list_assumptions(model: Model, engine: str) -> Iterator[Message]:
    """Yield the assumptions about the network, hardware, software and measurement."""
    scenario = model.scenario
    yield _describe_ingress(model)
    yield from _describe_imported_clients(scenario)
    yield message(
        "modeling.external_clients",
        clients=scenario.outside.clients,
        rtt_s=scenario.outside.rtt / PS_PER_S,
    )
    for name, external in scenario.external.items():
        yield message(
            "modeling.external_service",
            service=name,
            addresses=external.addresses,
            rtt_s=scenario.get_external_rtt_ps(name) / PS_PER_S,
            response_s=external.response_time.mean / PS_PER_S,
        )
    if scenario.outside.nat_gateway:
        yield _describe_nat_gateway(scenario.outside.nat_gateway)
    yield from _list_fabric_assumptions(model)
    yield from _list_hardware_assumptions(scenario)
    yield from _list_host_profile_source_notes(model)
    yield from list_docker_release_assumptions(scenario)
    yield from _list_software_assumptions(scenario)
    yield from _list_control_plane_assumptions(model, engine)
    yield message("modeling.warmup", warmup_s=scenario.warmup_ps / PS_PER_S)
    yield message("modeling.latency")


def _describe_imported_clients(scenario: Scenario) -> Iterator[Message]:
    """Yield the client settings of an imported scenario, which no stack file specifies."""
    clients = group_by_key(
        ((_get_pool_size(load.connection), load.connection.new_share, load.timeout), name)
        for name, load in scenario.load.items()
        if scenario.assumptions and load.bulk is None and load.datagram is None
    )
    for (pool, new_share, timeout_ps), names in clients.items():
        timeout_s = timeout_ps and timeout_ps / PS_PER_S
        yield message(
            "modeling.client", workloads=names, pool=pool, new_share=new_share, timeout_s=timeout_s
        )


def _get_pool_size(connection: ConnectionPolicy) -> int:
    return connection.pool or connection.max_kept_connections


def describe_fabric(model: Model) -> Message:
    """Describe the topology of the physical network in a few words."""
    leaf_spine = model.fabric.leaf_spine
    wan = model.fabric.wan
    racks = leaf_spine and message(
        "setup.leaf_spine",
        racks=len(nodes_by_rack(model)),
        spines=leaf_spine.spines,
        uplink_bps=leaf_spine.uplink,
    )
    sites = wan and message(
        "setup.wan",
        sites=len({model.switch.site_of(node) for node in model.nodes.values()}),
        rate_bps=wan.rate if "rate" in wan.model_fields_set else None,
        latency_s=wan.latency / PS_PER_S,
    )
    return message("setup.fabric", layers=[layer for layer in (racks, sites) if layer])


def _describe_nat_gateway(gateway: NatGatewaySpec) -> Message:
    return message(
        "modeling.nat_gateway",
        preset=gateway.preset,
        ports=gateway.port_count,
        per_node=bool(gateway.ports_per_node),
        delay_s=gateway.reuse_delay / PS_PER_S,
        idle_s=(gateway.idle_timeout or 0) / PS_PER_S,
    )


def _describe_ingress(model: Model) -> Message:
    balancer = model.scenario.outside.load_balancer
    vrrp = balancer.vrrp
    check = balancer.healthcheck
    if vrrp is not None:
        return message(
            "modeling.vrrp",
            nodes=model.entry_nodes(),
            version=vrrp.version,
            advert_interval_s=vrrp.advert_int / PS_PER_S,
            preempts=not vrrp.nopreempt,
        )
    return message(
        "modeling.load_balancer",
        nodes=None if balancer.nodes == "all" else model.entry_nodes(),
        algorithm=balancer.algorithm,
        check_interval_s=None if check is None else check.interval / PS_PER_S,
        check_failures=None if check is None else check.failures,
        is_default=balancer == LoadBalancerSpec(),
    )


def _list_fabric_assumptions(model: Model) -> Iterator[Message]:
    fabric = model.scenario.fabric
    latency_s = fabric.latency / PS_PER_S
    if fabric.leaf_spine is None and fabric.wan is None:
        yield message(
            "modeling.single_switch",
            capacity_bps=fabric.rate,
            latency_s=latency_s,
            buffer_bytes=fabric.buffer,
        )
    else:
        yield message(
            "modeling.several_switches",
            topology=describe_fabric(model),
            latency_s=latency_s,
            buffer_bytes=fabric.buffer,
        )
    node = next(iter(model.nodes.values()))
    if node.vpn is not None:
        name = model.scenario.underlay.vpn
        yield message("modeling.vpn", name=name, mtu_bytes=node.underlay_mtu_bytes)
    if fabric.alpha is not None:
        yield message("modeling.shared_buffer", alpha=fabric.alpha)


def _list_hardware_assumptions(scenario: Scenario) -> Iterator[Message]:
    currencies = {group.price.currency or "" for group in scenario.nodes.values() if group.price}
    if len(currencies) > 1:
        yield message("modeling.currencies", currencies=sorted(currencies - {""}))
    for name, group in scenario.nodes.items():
        if group.cpu_baseline < 1:
            yield message("modeling.cpu_credits", group=name, baseline=group.cpu_baseline)
        if group.machine is not None:
            facts = load_machine_catalog()[group.machine].values()
            uncertain = sorted({fact.source for fact in facts if fact.confidence == "low"})
            yield message(
                "modeling.machine", group=name, machine=group.machine, uncertain=uncertain
            )
        if group.smt is not None:
            yield message("modeling.smt", group=name, speed=group.smt)
        if group.sockets > 1:
            yield message("modeling.numa", group=name, sockets=group.sockets)
        if (burst := group.nic.burst) is not None:
            yield message(
                "modeling.burst_credit",
                group=name,
                credit_bytes=burst.credit,
                baseline_bps=burst.baseline,
            )
    for name, hypervisor in scenario.hypervisors.items():
        if hypervisor.nic is not None:
            yield message("modeling.shared_nic", hypervisor=name)


def _list_host_profile_source_notes(model: Model) -> Iterator[Message]:
    """Yield a note for each host profile in use, saying where its per-packet costs come from."""
    groups_by_reference = group_by_key(
        (group.profile, name) for name, group in model.scenario.nodes.items()
    )
    profile_by_group = {node.group: node.profile for node in model.nodes.values()}
    name_counts = Counter(
        profile_by_group[groups[0]].name for groups in groups_by_reference.values()
    )
    for reference, groups in groups_by_reference.items():
        profile = profile_by_group[groups[0]]
        yield message(
            "modeling.host_profile",
            groups=sorted(groups),
            # Profile files in different directories can have the same name.
            profile=profile.name if name_counts[profile.name] == 1 else reference,
            description=profile.description,
        )
        if isinstance(profile.kernel["tcp_keepalive_time"], ConfiguredValue):
            yield message("modeling.keepalive_time", groups=sorted(groups))


def _list_software_assumptions(scenario: Scenario) -> Iterator[Message]:
    for preset in scenario.applied_presets:
        yield message(
            "modeling.software_preset",
            endpoint=preset.endpoint,
            software=preset.description,
            is_explicit=preset.is_explicit,
            settings=[(setting.key, setting.value) for setting in preset.values],
        )
    if depth := compute_call_depth_limit(scenario):
        yield message("modeling.call_cycle", depth=depth)
    if (store := scenario.cluster_store) is not None:
        yield message(
            "modeling.cluster_store",
            store=store.kind,
            nodes=len(scenario.list_cluster_store_nodes()),
        )
    live_restore = [name for name, group in scenario.nodes.items() if group.live_restore]
    if live_restore and scenario.services:
        yield message("modeling.live_restore", groups=live_restore)
    services = scenario.services.items()
    if sticky := [name for name, service in services if service.ipvs.persistence is not None]:
        yield message("modeling.persistence", services=sticky)
    if probing := [name for name, service in services if service.sysctls.tcp_keepalive_time]:
        yield message("modeling.socket_keepalive", services=probing)
    if cpu_bound := [
        name
        for name, service in services
        if service.work.background_threads and service.image.job_duration is not None
    ]:
        yield message("modeling.cpu_bound_jobs", services=cpu_bound)


def _list_control_plane_assumptions(model: Model, engine: str) -> Iterator[Message]:
    """Yield the assumptions about faults and about how the load and the control plane interact."""
    scenario = model.scenario
    constants = load_swarm_constants()
    if any(
        fault.steal and constants.is_machine_frozen(fault.share or 0) for fault in scenario.faults
    ):
        yield message("modeling.standstill", stolen_fraction=1 - constants.freeze_cpu_fraction)
    if scenario.load and scenario.services and engine != "flow":
        gossip_bps = steady_gossip_bps(model, constants)
        if gossip_bps.any():
            low_bps = float(gossip_bps.min())
            high_bps = float(gossip_bps.max())
            yield message("modeling.gossip", low_bps=low_bps, high_bps=high_bps)
    if not scenario.has_task_changes:
        yield message("modeling.no_faults")
    elif scenario.load:
        if scenario.services:
            speeds = {node.group: node.profile.speed for node in model.nodes.values()}
            start_cpu_s = {
                get_engine_behavior_value("start_work_s", scenario.release(group)) / speed
                for group, speed in speeds.items()
            }
            yield message(
                "modeling.container_cpu",
                start_s=sorted(start_cpu_s),
                stop_s=constants.stop_work_ps / PS_PER_S / min(speeds.values()),
            )
        yield message("modeling.control_traffic")
