"""Expands the scenario's node groups into nodes, each with its labels and host profile."""

from __future__ import annotations

from dataclasses import replace
from functools import partial

from netsim.network.devices.nic import TUNNEL_TSO_OFFLOAD
from netsim.network.devices.vpn import VPN_STAGE
from netsim.network.linux.cpu_speed import (
    load_cpu_generation_speeds,
    scale_cost_to_speed,
    scale_to_cpu_generation,
    scale_to_cpu_socket_count,
)
from netsim.network.linux.host_profile import (
    HostProfile,
    StageCost,
    load_profile,
)
from netsim.network.linux.sysctl import (
    KernelVersion,
    change_kernel_version,
    scale_sysctls_to_memory,
)
from netsim.network.model.entities import SwarmNode
from netsim.network.model.fabric import check_rack_and_site_labels
from netsim.network.model.problems import ModelProblems
from netsim.scenario.file_scope import FileScope
from netsim.scenario.instance_types import get_architecture, get_provider_mtu_bytes
from netsim.scenario.problems import ScenarioError, format_yaml_value
from netsim.scenario.schema.nodes import NicSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.vpns import VpnImplementation, load_vpns


def build_nodes(scenario: Scenario, problems: ModelProblems) -> dict[str, SwarmNode]:
    """Create all nodes, by name, in the order of the scenario."""
    profiles: dict[tuple[str, str | None], HostProfile | None] = {}
    nodes: dict[str, SwarmNode] = {}
    hypervisor_by_node = scenario.map_nodes_to_hypervisors()
    check_rack_and_site_labels(scenario, problems)
    vpn = load_vpns().get(scenario.underlay.vpn or "")
    nics = _join_provider_network(scenario)
    for group, spec in scenario.nodes.items():
        kind = spec.profile, spec.cpu_model
        if kind not in profiles:
            profiles[kind] = _load_group_profile(*kind, scenario.file_scope, group, problems)
        profile = profiles[kind]
        if profile is None:
            continue
        nic = nics[group]
        inter_node_interface_mtu_bytes = scenario.underlay.mtu
        if vpn is not None:
            profile = _add_vpn_cost(profile, vpn, spec.cpu_model)
            inter_node_interface_mtu_bytes = (
                inter_node_interface_mtu_bytes or vpn.get_default_mtu_bytes(nic.mtu)
            )
        if spec.kernel is not None:
            profile = replace(
                profile, kernel=change_kernel_version(profile.kernel, KernelVersion(spec.kernel))
            )
        if spec.memory is not None:
            profile = replace(profile, kernel=scale_sysctls_to_memory(profile.kernel, spec.memory))
        if sysctls := spec.sysctls.configured:
            profile = replace(profile, kernel={**profile.kernel, **sysctls})
        for i in range(spec.count):
            labels = {
                key: value for key in spec.labels if (value := spec.label(key, i)) is not None
            }
            name = f"{group}-{i + 1}"
            machine = hypervisor_by_node.get(name, name)
            nodes[name] = SwarmNode(
                name=name,
                index=len(nodes),
                group=group,
                role=spec.role,
                availability=spec.availability,
                architecture=get_architecture(spec.machine),
                cores=spec.cores,
                profile=scale_to_cpu_socket_count(profile, spec.sockets),
                nic=_as_virtual_nic(nic) if name in hypervisor_by_node else nic,
                rx_queues=spec.rx_queues(),
                labels=labels,
                machine=machine,
                physical_machine_core_count=scenario.hypervisors[machine].cores
                if name in hypervisor_by_node
                else spec.cores,
                speed_with_busy_smt_sibling=spec.smt,
                fabric_mtu_bytes=scenario.fabric.mtu,
                memory_bytes=spec.memory,
                hostname=spec.hostname(group, i),
                engine_labels=spec.engine_labels,
                vpn=vpn,
                inter_node_interface_mtu_bytes=inter_node_interface_mtu_bytes,
                hypervisor_nic=scenario.hypervisors[machine].nic
                if name in hypervisor_by_node
                else None,
            )
    return nodes


def _join_provider_network(scenario: Scenario) -> dict[str, NicSpec]:
    """Return each group's NIC, with at most the MTU of the providers unless it has its own.

    The nodes of a swarm share one network, even if only some groups name a `machine`.
    """
    given = {name: get_provider_mtu_bytes(spec.machine) for name, spec in scenario.nodes.items()}
    nics = {name: spec.nic for name, spec in scenario.nodes.items()}
    provided = [nic.mtu for name, nic in nics.items() if nic.mtu == given[name]]
    for name, nic in nics.items():
        is_own = "mtu" in nic.model_fields_set and nic.mtu != given[name]
        if provided and not is_own and nic.mtu > min(provided):
            nics[name] = nic.replace(mtu=min(provided))
    return nics


def _add_vpn_cost(
    profile: HostProfile, vpn: VpnImplementation, cpu_model: str | None
) -> HostProfile:
    """Return a host profile with the CPU cost of a VPN, unless the profile has its own."""
    if profile.cost(VPN_STAGE).has_cost:
        return profile
    cost = StageCost(
        fixed_ps=round(vpn.per_buffer_ns * 1e3),
        per_packet_ps=round(vpn.per_packet_ns * 1e3),
        per_byte_fs=round(vpn.per_byte_ns * 1e6),
        cold_start_ps=round(vpn.wakeup_ns * 1e3),
    )
    if cpu_model is not None:
        cost = scale_cost_to_speed(cost, load_cpu_generation_speeds()[cpu_model])
    return replace(profile, stages={**profile.stages, VPN_STAGE: cost})


def _as_virtual_nic(nic: NicSpec) -> NicSpec:
    """Return a virtual machine's NIC settings, without TCP segmentation offload for tunnels.

    The settings are unchanged if the scenario lists the offloads explicitly. virtio_net supports
    this offload only since Linux 6.17, and only if the host does too
    (VIRTIO_NET_F_HOST_UDP_TUNNEL_GSO). moby#37214 measured 3.25 instead of 19.3 Gbit/s over an
    overlay.
    """
    if "offloads" in nic.model_fields_set:
        return nic
    return nic.model_copy(
        update={"offloads": tuple(name for name in nic.offloads if name != TUNNEL_TSO_OFFLOAD)}
    )


def _load_group_profile(
    name: str, cpu_model: str | None, scope: FileScope, group: str, problems: ModelProblems
) -> HostProfile | None:
    """Load the host profile (CPU costs and kernel settings) that a node group names.

    If it cannot be loaded, the errors are added to `problems` and None is returned.
    """
    scale = partial(scale_to_cpu_generation, generation=cpu_model) if cpu_model else None
    try:
        return load_profile(name, scope.folder or ".", scale, scope)
    except ScenarioError as error:
        for problem in error.problems:
            if problem.line:  # It has a position in the profile file.
                problems.problems.append(problem)
            else:
                text = f"cannot load profile {format_yaml_value(name)}: {problem.message}"
                problems.report(("nodes", group, "profile"), problem.code, text, problem.help)
        return None
