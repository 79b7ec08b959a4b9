"""Checks of services and containers: names, attachments, links, jobs, autoscaling and ports."""

from __future__ import annotations

from netsim.scenario.calls import format_name_with_kind
from netsim.scenario.problems import PathTuple, suggest_valid_names
from netsim.scenario.schema.attachments import get_static_address
from netsim.scenario.schema.networks import BUILT_IN_NETWORKS
from netsim.scenario.schema.services import Autoscale, ContainerSpec, EndpointSpec, ServiceSpec
from netsim.scenario.schema.work import LOCALHOST
from netsim.scenario.validation.collector import ProblemCollector
from netsim.scenario.validation.networks import RESERVED_NETWORKS
from netsim.scenario.validation.targets import check_one_node


def check_endpoints(collector: ProblemCollector) -> None:
    """Report the problems of all services and standalone containers."""
    scenario = collector.scenario
    for index, name in enumerate(scenario.just_updated):
        collector.check_reference(("just_updated", index), name, scenario.services, "service")
    # Workloads and faults refer to nodes, services and containers in one namespace.
    taken = dict.fromkeys(scenario.node_names(), "already the name of a node")
    taken |= dict.fromkeys(("outside", "leader"), "a reserved name")
    for name, service in scenario.services.items():
        _check_name_and_networks(collector, ("services", name), service, taken.get(name))
        _check_job_service(collector, name, service)
        _check_ipvs_weights(collector, name, service)
        if service.autoscale is not None:
            _check_autoscale(collector, name, service, service.autoscale)
    taken |= dict.fromkeys(scenario.services, "already the name of a service")
    for name, container in scenario.containers.items():
        path = ("containers", name)
        _check_name_and_networks(collector, path, container, taken.get(name))
        check_one_node(collector, (*path, "node"), container.node)
        _check_container_links(collector, name, container)
        if container.count is not None:
            _check_counted_container(collector, name, container)
    taken |= dict.fromkeys(scenario.containers, "already the name of a container")
    taken[LOCALHOST] = "a reserved name"
    for name in filter(taken.__contains__, scenario.external):
        text = f'"{name}" is {taken[name]}'
        help = f'rename it, as in "external: {{{name}-provider: ...}}" and "to: {name}-provider"'
        collector.report(("external", name), "NAME_CLASH", text, help, of_key=True)


def _check_ipvs_weights(collector: ProblemCollector, name: str, service: ServiceSpec) -> None:
    groups = collector.scenario.nodes
    weights = service.ipvs.weights
    if not isinstance(weights, dict):
        return
    for group in weights:
        if group not in groups:
            path = ("services", name, "ipvs", "weights", group)
            text = f'unknown node group "{group}"'
            help = suggest_valid_names(group, groups, "node groups")
            collector.report(path, "UNKNOWN_NODE", text, help, of_key=True)


def _check_name_and_networks(
    collector: ProblemCollector, path: PathTuple, spec: EndpointSpec, name_clash: str | None
) -> None:
    if name_clash:
        text = f'"{path[-1]}" is {name_clash}'
        collector.report(path, "NAME_CLASH", text, "choose another name", of_key=True)
    known = [*collector.scenario.networks, *BUILT_IN_NETWORKS]
    for index, network in enumerate(spec.networks):
        network_path = (*path, "networks", index)
        if network not in RESERVED_NETWORKS:  # The driver checks cover the reserved ones.
            collector.check_reference(network_path, network, known, "network")
        if network in spec.networks[:index]:
            text = f'the network "{network}" is listed twice'
            collector.report(network_path, "BAD_VALUE", text, "remove the duplicate")


def _check_container_links(
    collector: ProblemCollector, name: str, container: ContainerSpec
) -> None:
    """Report the legacy `links` of the container `name` that Docker would reject.

    Linked containers must be on the same node, share a network and not link to each other. See
    "cannot link to" in Docker's daemon/container_operations.go.
    """
    containers = collector.scenario.containers
    order = list(containers)
    local = [other for other in order if other != name and containers[other].node == container.node]
    for index, link in enumerate(container.links):
        path = ("containers", name, "links", index)
        if link == name:
            collector.report(path, "BAD_VALUE", "a container cannot link to itself", "remove it")
        elif link in containers and link not in local:
            text = (
                f'container "{link}" runs on node "{containers[link].node}", but links work '
                "only within one node"
            )
            help = f'move it to node "{container.node}", or use an overlay network'
            collector.report(path, "LINK_ACROSS_NODES", text, help)
        elif collector.check_reference(path, link, local, "container"):
            linked = containers[link]
            if name in linked.links and order.index(link) > order.index(name):
                text = f'containers "{name}" and "{link}" link to each other, so neither can start'
                collector.report(path, "LINK_CYCLE", text, "remove one of the links")
            elif set(container.networks or ["bridge"]).isdisjoint(linked.networks or ["bridge"]):
                text = f'the linked containers "{name}" and "{link}" have no network in common'
                collector.report(path, "NO_COMMON_NETWORK", text, "attach both to the same network")


def _check_counted_container(
    collector: ProblemCollector, name: str, container: ContainerSpec
) -> None:
    """Report the settings that need a single container, but name one with a `count`."""
    scenario = collector.scenario
    help = 'describe that container separately, without "count"'
    for network in filter(get_static_address, container.networks):
        path: PathTuple = ("containers", name, "networks", str(network), "ipv4_address")
        text = 'containers with a "count" cannot share a static address'
        collector.report(path, "STATIC_ADDRESS", text, help)
    for other, spec in scenario.containers.items():
        if name in spec.links:
            path = ("containers", other, "links", spec.links.index(name))
            collector.report(
                path, "BAD_VALUE", f'a link needs one container, not all of "{name}"', help
            )
    for index, operation in enumerate(scenario.operations):
        if name in (operation.connect or operation.disconnect or {}):
            text = f'"{operation.verb}" needs one container, not all of "{name}"'
            collector.report(("operations", index, operation.verb, name), "BAD_VALUE", text, help)


def _check_job_service(collector: ProblemCollector, name: str, service: ServiceSpec) -> None:
    if service.is_job and service.image.job_duration is None:
        text, help = (
            "a job needs a duration for its tasks",
            'set "image.job_duration", for example to 30s',
        )
        collector.report(("services", name), "MISSING", text, help)
    if service.max_concurrent and service.mode != "replicated-job":
        text = f'"max_concurrent" does not apply to a service in mode "{service.mode}"'
        help = 'remove it, or set "mode: replicated-job"'
        collector.report(("services", name, "max_concurrent"), "BAD_VALUE", text, help)


def _check_autoscale(
    collector: ProblemCollector, name: str, service: ServiceSpec, rule: Autoscale
) -> None:
    path = ("services", name, "autoscale")
    if service.mode != "replicated":
        text = f'a service in mode "{service.mode}" cannot be autoscaled'
        collector.report(path, "BAD_VALUE", text, 'set "mode: replicated", or remove "autoscale"')
    if not collector.scenario.load:
        text = "autoscaling needs traffic to measure, but there is no workload"
        help = 'add a workload under "load", or remove "autoscale"'
        collector.report(path, "UNSUPPORTED", text, help)
    if rule.min > rule.max:
        text = f'"min" ({rule.min}) must not exceed "max" ({rule.max})'
        collector.report((*path, "min"), "BAD_VALUE", text, 'lower "min" or raise "max"')
    elif not rule.min <= service.replicas <= rule.max:
        text = f'"replicas" is {service.replicas}, which is outside the range of "autoscale"'
        help = f'set "replicas" to a value from {rule.min} to {rule.max}'
        collector.report(("services", name), "BAD_VALUE", text, help)
    if not rule.target.target_value_per_task:
        collector.report_mismatch((*path, "target"), "BAD_VALUE", "a target greater than zero", 0)
    if rule.target.workers is not None and "workers" not in service.work.model_fields_set:
        text = "a target for worker utilization needs the number of workers per task"
        help = 'add "work: {workers: 8}" to the service, or use a target such as {requests: 50/s}'
        collector.report((*path, "target", "workers"), "MISSING", text, help)
    for index, operation in enumerate(collector.scenario.operations):
        if name in (operation.scale or {}):
            text = f'service "{name}" is autoscaled, so the autoscaler would undo this operation'
            help = 'remove this operation, or remove "autoscale" from the service'
            collector.report(("operations", index, "scale", name), "BAD_VALUE", text, help)


def check_published_ports(collector: ProblemCollector) -> None:
    """Report ports that are published twice, and routing mesh ports of services without a VIP."""
    service_by_port = _check_service_ports(collector)
    _check_container_ports(collector, service_by_port)


def _report_port_clash(
    collector: ProblemCollector, path: PathTuple, key: tuple[int, str], owner: str
) -> None:
    number, protocol = key
    publisher = format_name_with_kind(collector.scenario, owner)
    text = f"port {number}/{protocol} is already published by {publisher}"
    collector.report(path, "PORT_CLASH", text, "publish a different port")


def _check_service_ports(collector: ProblemCollector) -> dict[tuple[int, str], str]:
    """Check the services' ports, and return the first service for each port and protocol."""
    first_service: dict[tuple[int, str], tuple[str, str]] = {}
    for name, service in collector.scenario.services.items():
        own_keys = set()
        for index, port in enumerate(service.ports):
            path = ("services", name, "ports", index)
            if port.published is not None:
                key = (port.published, port.protocol)
                owner, mode = first_service.setdefault(key, (name, port.mode))
                # Host-mode services can share a port by running on different nodes
                # (checkPortConflicts in SwarmKit's manager/controlapi/service.go).
                can_share = mode == "host" and port.mode == "host"
                if key in own_keys or (owner != name and not can_share):
                    _report_port_clash(collector, path, key, owner)
                own_keys.add(key)
            if port.mode == "ingress" and service.endpoint_mode == "dnsrr":
                text = (
                    'the routing mesh needs a virtual IP, but "endpoint_mode: dnsrr" provides none'
                )
                help = 'publish the port with "mode: host", or use "endpoint_mode: vip"'
                collector.report(path, "DNSRR_INGRESS", text, help)
    return {key: name for key, (name, _) in first_service.items()}


def _check_container_ports(
    collector: ProblemCollector, service_by_port: dict[tuple[int, str], str]
) -> None:
    """Report container ports that the routing mesh or another container on the node has taken."""
    scenario = collector.scenario
    mesh_ports = {
        port.published
        for service in scenario.services.values()
        for port in service.ports
        if port.mode == "ingress"
    }
    mesh_owners = {key: name for key, name in service_by_port.items() if key[0] in mesh_ports}
    owners_by_node: dict[str, dict[tuple[int, str], str]] = {}
    for name, container in scenario.containers.items():
        owners = owners_by_node.setdefault(container.node, dict(mesh_owners))
        for index, port in enumerate(container.ports):
            path = ("containers", name, "ports", index)
            keys = [(number, port.protocol) for number in port.published_ports]
            if taken := next((key for key in keys if key in owners), None):
                _report_port_clash(collector, path, taken, owners[taken])
            elif keys and (container.count or 1) > 1:
                text = f"{container.count} containers cannot all publish port {port.published}"
                help = f'write only "{port.target}" to let Docker choose ports, or remove "count"'
                collector.report(path, "PORT_CLASH", text, help)
            for key in keys:
                owners.setdefault(key, name)
