"""Creates the networks, services and containers of a scenario on the daemons of `daemons.sh`."""

from __future__ import annotations

import os
import time
from contextlib import suppress

import docker
from docker.errors import APIError

from validation.namespaces import run_command
from validation.swarm_lab.routing.generate import NODES, Data

IMAGE = "app"
COMMAND = ["sleep", "1d"]
#: The switch is also the nodes' router. It stands for `outside` at its second address.
ROUTER_ADDRESS = "10.77.0.1"
OUTSIDE_ADDRESS = "198.51.100.1"
START_TIMEOUT_S = 12
_BUILT_IN_NETWORKS = ("bridge", "host", "none", "ingress", "docker_gwbridge")


def get_address(node: str) -> str:
    """Return the address of a node on the LAN."""
    return f"10.77.0.1{node[-1]}"


def connect_to(node: str) -> docker.APIClient:
    """Return an API client for a node's daemon."""
    return docker.APIClient(f"unix://{os.environ['NODES_DIR']}/{node}/docker.sock", version="1.48")


def set_up_router(nodes: tuple[str, ...]) -> None:
    """Make the switch the nodes' default gateway, with a route to the bridges of each."""
    run_command("ip", "link", "set", "lo", "up")
    run_command("ip", "address", "add", f"{ROUTER_ADDRESS}/24", "dev", "br0")
    run_command("ip", "address", "add", OUTSIDE_ADDRESS, "dev", "lo")
    run_command("sysctl", "net.ipv4.ip_forward=1", "net.bridge.bridge-nf-call-iptables=0")
    for node in nodes:
        run_command("ip", "-n", node, "route", "add", "default", "via", ROUTER_ADDRESS)
        run_command("ip", "route", "add", f"10.2{node[-1]}.0.0/16", "via", get_address(node))


def create_network(node: str, name: str, spec: Data, ipam: Data | None = None) -> None:
    """Create a network. `ipam` replaces the subnet of its specification."""
    options = {key: str(value).lower() for key, value in spec.get("options", {}).items()}
    if spec.get("icc") is False:
        options["com.docker.network.bridge.enable_icc"] = "false"
    if "mtu" in spec:
        options["com.docker.network.driver.mtu"] = str(spec["mtu"])
    if "parent" in spec:
        options["parent"] = spec["parent"]
    if "subnet" in spec:
        ipam = {"Subnet": spec["subnet"]}
    connect_to(node).create_network(
        name,
        spec["driver"],
        options,
        ipam={"Config": [ipam]} if ipam else None,
        internal=spec.get("internal", False),
        attachable=spec.get("attachable", False),
    )


def create_networks(networks: Data) -> dict[str, str]:
    """Create networks on all nodes, and return their names by the first three bytes of a subnet."""
    names = {"172.17.0": "bridge", "172.18.0": "docker_gwbridge"}
    for index, (name, spec) in enumerate(networks.items()):
        nodes = NODES[:1] if spec["driver"] == "overlay" else NODES
        for number, node in enumerate(nodes, 1):
            prefixes = {"overlay": f"10.1.{index}", "bridge": f"10.2{number}.{index}"}
            prefix = prefixes.get(spec["driver"], "10.77.0")
            ipam = {"Subnet": f"{prefix}.0/24"}
            if spec["driver"] == "macvlan":
                ipam |= {"IPRange": f"{prefix}.{32 * number}/28", "Gateway": ROUTER_ADDRESS}
            create_network(node, name, spec, ipam)
            names[prefix] = name
    return names


def list_ports(spec: Data) -> list[int]:
    """Return the ports that a container publishes. Each has the same number on both sides."""
    return [int(port.partition(":")[0]) for port in spec.get("ports", ())]


def start_container(name: str, spec: Data) -> None:
    """Create and start a container. Raises APIError if the daemon refuses."""
    api = connect_to(spec["node"])
    networks = spec["networks"]
    if isinstance(networks, list):
        networks = {network: {} for network in networks}
    endpoints = {name: {"GwPriority": x.get("gw_priority", 0)} for name, x in networks.items()}
    bindings = {f"{port}/tcp": [{"HostPort": str(port)}] for port in list_ports(spec)}
    config = {
        "Image": IMAGE,
        "Cmd": COMMAND,
        "ExposedPorts": {port: {} for port in bindings},
        "HostConfig": {"NetworkMode": next(iter(networks)), "PortBindings": bindings},
        "NetworkingConfig": {"EndpointsConfig": endpoints},
    }
    api.create_container_from_config(config, name)
    # A start can fail while the node still lacks the overlay that is the first network.
    for _ in range(10):
        try:
            api.start(name)
            return
        except APIError as error:
            if "matching network mode" not in str(error):
                raise
    api.start(name)


def create_service(name: str, spec: Data) -> None:
    """Create a service with one task."""
    task = docker.types.TaskTemplate(
        docker.types.ContainerSpec(IMAGE, COMMAND, stop_grace_period=1),
        placement=spec.get("placement", {}).get("constraints"),
        networks=spec["networks"],
    )
    endpoint = docker.types.EndpointSpec(spec["endpoint_mode"])
    connect_to(NODES[0]).create_service(task, name, endpoint_spec=endpoint)


def wait_for_tasks(services: list[str], nodes: tuple[str, ...]) -> dict[str, tuple[str, str]]:
    """Return the node and container of each service whose task starts in time."""
    deadline_s = time.time() + START_TIMEOUT_S
    found: dict[str, tuple[str, str]] = {}
    while len(found) < len(services) and time.time() < deadline_s:
        time.sleep(0.5)
        for node in nodes:
            for container in connect_to(node).containers():
                if service := container["Labels"].get("com.docker.swarm.service.name"):
                    found[service] = node, container["Id"]
    return found


def get_namespace(node: str, container: str) -> str:
    """Return the path of a running container's network namespace."""
    return f"/proc/{connect_to(node).inspect_container(container)['State']['Pid']}/ns/net"


def remove_containers(nodes: tuple[str, ...]) -> None:
    """Remove all standalone containers."""
    for node in nodes:
        api = connect_to(node)
        for container in api.containers(all=True):
            if not container["Labels"]:
                api.remove_container(container["Id"], force=True)


def remove_everything(nodes: tuple[str, ...]) -> None:
    """Remove all services, containers and user-defined networks."""
    manager = connect_to(nodes[0])
    for service in manager.services():
        manager.remove_service(service["ID"])
    remove_containers(nodes)
    for _ in range(60):
        networks = [(node, each["Name"]) for node in nodes for each in connect_to(node).networks()]
        left = [(node, name) for node, name in networks if name not in _BUILT_IN_NETWORKS]
        if not left:
            return
        for node, name in left:
            with suppress(APIError):  # Its tasks are still stopping.
                connect_to(node).remove_network(name)
        time.sleep(0.5)
    raise TimeoutError("networks are still in use")
