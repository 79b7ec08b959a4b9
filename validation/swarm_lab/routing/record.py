"""Observes scenarios on real daemons. Each function yields the rows of a recording."""

from __future__ import annotations

import os
import socket
import time
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from itertools import product
from random import Random

from docker.errors import APIError

from validation.namespaces import run_command
from validation.swarm_lab.routing import deploy, sockets
from validation.swarm_lab.routing.generate import NODES, SMALL_MTU_BYTES, Data

#: Every container, node and external host listens here.
PORT = 80
KEPT_CONNECTIONS_PER_TOPOLOGY = 12
GOSSIP_DELAY_S = 3
_ROUTER_NAMESPACE = f"/proc/{os.getpid()}/ns/net"
_HOSTS = {node: f"/run/netns/{node}" for node in NODES} | {"outside": _ROUTER_NAMESPACE}
_SITE_ADDRESS = "203.0.113.2"


class Topology:
    """A deployed scenario in which everything listens.

    Attributes:
        containers: The namespace of each container, and of the task of each service.
    """

    def __init__(self, scenario: Data) -> None:
        self.scenario = scenario
        self._network_names = deploy.create_networks(scenario["networks"])
        for name, spec in scenario["services"].items():
            deploy.create_service(name, spec)
        places = {}
        for name, spec in scenario["containers"].items():
            deploy.start_container(name, spec)
            places[name] = spec["node"], name
        places |= deploy.wait_for_tasks(list(scenario["services"]), NODES)
        self.containers = {name: deploy.get_namespace(*place) for name, place in places.items()}
        self._listeners = [sockets.serve(each, PORT) for each in self.containers.values()]
        for name, spec in scenario["containers"].items():
            namespace = self.containers[name]
            self._listeners += [sockets.serve(namespace, port) for port in deploy.list_ports(spec)]
        time.sleep(GOSSIP_DELAY_S)

    def list_pairs(self) -> list[tuple[str, str]]:
        """Return each source with every name, node and published port that it could call."""
        specs = self.scenario["containers"].values()
        ports = [port for spec in specs for port in deploy.list_ports(spec)]
        published = [f"{node}:{port}" for node in NODES for port in ports]
        pairs = [(host, target) for host in _HOSTS for target in published]
        pairs += [(node, f"localhost:{port}") for node in NODES for port in ports]
        targets = [*self.containers, *_HOSTS, *published]
        pairs += [(name, to) for name in self.containers for to in targets if to != name]
        return pairs

    def find_address(self, source: str, target: str) -> sockets.Address | None:
        """Return the address that a source uses for a target, or None if it has none."""
        host, _, port = target.partition(":")
        known = {node: deploy.get_address(node) for node in NODES}
        known |= {"outside": deploy.OUTSIDE_ADDRESS, "localhost": "127.0.0.1"}
        if host in known:
            return known[host], int(port or PORT)
        address = sockets.resolve(self.containers[source], host)
        return (address, PORT) if address else self._find_address_without_dns(source, host)

    def _find_address_without_dns(self, source: str, target: str) -> sockets.Address | None:
        """Return an address that a user would configure: on a shared macvlan or a routed bridge."""
        spec = self.scenario["containers"].get(target)
        if spec is None:
            return None
        details = deploy.connect_to(spec["node"]).inspect_container(target)
        addresses = {k: x["IPAddress"] for k, x in details["NetworkSettings"]["Networks"].items()}
        shared = self._list_networks(source) & addresses.keys()
        for name in shared:
            if self.scenario["networks"][name]["driver"] == "macvlan":
                return addresses[name], PORT
        for name, port in product(addresses, deploy.list_ports(spec)):
            if (
                not shared
                and "routed" in self.scenario["networks"][name].get("options", {}).values()
            ):
                return addresses[name], port
        return None

    def _list_networks(self, name: str) -> set[str]:
        """Return the networks that a container is on now, or those of a service."""
        if name in self.scenario["services"]:
            return set(self.scenario["services"][name]["networks"])
        api = deploy.connect_to(self.scenario["containers"][name]["node"])
        return set(api.inspect_container(name)["NetworkSettings"]["Networks"])

    def connect(self, pair: tuple[str, str]) -> tuple[socket.socket | None, str]:
        """Return a new connection and "on NETWORK" for where it arrived, or None and the error."""
        source, target = pair
        address = self.find_address(source, target)
        if address is None:
            return None, "no name"
        try:
            connection, arrival = sockets.connect((self.containers | _HOSTS)[source], address)
        except OSError as error:
            return None, sockets.describe_error(error)
        network = "host" if target in _HOSTS else self._network_names[arrival.rpartition(".")[0]]
        return connection, f"on {network}"

    def probe(self, pairs: list[tuple[str, str]]) -> list[str]:
        """Return the result of a new connection for each pair."""
        with ThreadPoolExecutor(100) as pool:
            attempts = list(pool.map(self.connect, pairs))
        for connection, _ in attempts:
            if connection:
                connection.close()
        return [result for _, result in attempts]

    def operate(self, pairs: list[tuple[str, str]]) -> Iterator[tuple[str, str, str, str]]:
        """Run the operations. Yield each pair with the results of a kept and a new connection."""
        connections = [self.connect(pair)[0] for pair in pairs]
        for name, verb, network in _list_operations(self.scenario):
            api = deploy.connect_to(self.scenario["containers"][name]["node"])
            if verb == "connect":
                api.connect_container_to_network(name, network)
            else:
                api.disconnect_container_from_network(name, network)
        time.sleep(GOSSIP_DELAY_S)
        with ThreadPoolExecutor(len(pairs) + 1) as pool:
            kept = list(pool.map(sockets.exchange, filter(None, connections)))
        for pair, old, new in zip(pairs, kept, self.probe(pairs), strict=True):
            yield *pair, old, "works" if new.startswith("on ") else new
        for connection in filter(None, connections):
            connection.close()

    def remove(self) -> None:
        """Stop the servers, and remove everything from the daemons."""
        for listener in self._listeners:
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()
        deploy.remove_everything(NODES)


def _list_operations(scenario: Data) -> list[tuple[str, str, str]]:
    """Return the container, verb and network of each operation."""
    return [
        (name, verb, network)
        for operation in scenario["operations"]
        for verb in ("connect", "disconnect")
        for name, network in operation.get(verb, {}).items()
    ]


def _choose_pairs_to_keep(scenario: Data, working: list[tuple[str, str]]) -> list[tuple[str, str]]:
    """Return some of the pairs of which the operations change one end."""
    changed = [name for name, _, _ in _list_operations(scenario)]
    ports = [str(x) for name in changed for x in deploy.list_ports(scenario["containers"][name])]
    ends = {*changed, *ports}
    pairs = [
        (source, target)
        for source, target in working
        # A scenario cannot send load to a node itself.
        if target not in NODES and ends & {source, target.rpartition(":")[2]}
    ]
    return Random(0).sample(pairs, min(len(pairs), KEPT_CONNECTIONS_PER_TOPOLOGY))


def record_topologies(scenarios: Iterable[Data]) -> Iterator[Data]:
    """Yield who reaches whom in each scenario, and what its operations do to some connections."""
    deploy.set_up_router(NODES)
    for namespace in _HOSTS.values():
        sockets.serve(namespace, PORT)
    for scenario in scenarios:
        topology = Topology(scenario)
        pairs = topology.list_pairs()
        results = dict(zip(pairs, topology.probe(pairs), strict=True))
        reached: dict[str, dict[str, str]] = {}
        for (source, target), result in results.items():
            reached.setdefault(source, {})[target] = result
        working = [pair for pair in pairs if results[pair].startswith("on ")]
        kept = list(topology.operate(_choose_pairs_to_keep(scenario, working)))
        yield {"scenario": scenario, "reached": reached, "kept": kept}
        topology.remove()


def record_subnet_layouts(scenarios: Iterable[Data]) -> Iterator[Data]:
    """Yield the subnets of each scenario in a new swarm, and the tasks that do not start."""
    node = NODES[0]
    api = deploy.connect_to(node)
    for scenario in scenarios:
        _create_new_swarm(scenario["swarm"])
        for name, spec in scenario["networks"].items():
            with suppress(APIError):  # Its containers then do not start.
                deploy.create_network(node, name, spec)
            time.sleep(0.5)  # The manager allocates a subnet after it has answered.
        started = set()
        for name, spec in scenario["containers"].items():
            with suppress(APIError):
                deploy.start_container(name, spec)
                started.add(name)
        for name, spec in scenario["services"].items():
            deploy.create_service(name, spec)
        started.update(deploy.wait_for_tasks(list(scenario["services"]), (node,)))
        configs = {each["Name"]: each["IPAM"]["Config"] for each in api.networks()}
        subnets = {name: each[0]["Subnet"] for name, each in sorted(configs.items()) if each}
        stopped = sorted({*scenario["containers"], *scenario["services"]} - started)
        yield {"scenario": scenario, "subnets": subnets, "stopped": stopped}
        deploy.remove_everything((node,))


def _create_new_swarm(settings: Data) -> None:
    api = deploy.connect_to(NODES[0])
    api.leave_swarm(force=True)
    time.sleep(2)
    with suppress(APIError):
        api.remove_network("docker_gwbridge")
    api.init_swarm(
        deploy.get_address(NODES[0]),
        default_addr_pool=settings["default_addr_pool"],
        subnet_size=settings["default_addr_pool_mask_length"],
    )
    time.sleep(3)  # The node creates its ingress sandbox and docker_gwbridge.


def record_transfers(scenarios: Iterable[Data]) -> Iterator[Data]:
    """Yield whether the transfer of each scenario of `iter_mtu_cases` works or hangs."""
    deploy.set_up_router(NODES)
    _set_up_small_mtu()
    site = "/run/netns/site"
    sockets.serve(site, PORT)
    app = None
    for scenario in scenarios:
        if app is None:
            deploy.create_networks(scenario["networks"])
        if app != scenario["containers"]["app"]:
            app = scenario["containers"]["app"]
            deploy.remove_containers(NODES)
            deploy.start_container("app", app)
            namespace = deploy.get_namespace(NODES[0], "app")
            sockets.serve(namespace, deploy.list_ports(app)[0])
        transfer = scenario["load"]["transfer"]
        source = {"app": namespace, "outside": site, "large-1": _HOSTS[NODES[1]]}[transfer["from"]]
        address = deploy.get_address(NODES[0]), deploy.list_ports(app)[0]
        if transfer["to"] == "outside":
            address = _SITE_ADDRESS, PORT
        _set_icmp_filter(is_blocked="faults" in scenario)
        # Either end could remember the path MTU. The container would then announce a smaller MSS.
        for each in (site, namespace):
            run_command("nsenter", f"--net={each}", "ip", "route", "flush", "cache")
        connection, _ = sockets.connect(source, address)
        with connection:
            result = sockets.exchange(
                connection, transfer["request_size"], transfer["response_size"]
            )
        yield {"scenario": scenario, "result": result}


def _set_up_small_mtu() -> None:
    """Lower the MTU of the first node and its router, and put a site with 1,500 bytes behind it."""
    commands = (
        f"-n {NODES[0]} link set eth0 mtu {SMALL_MTU_BYTES}",
        f"link set port1 mtu {SMALL_MTU_BYTES}",
        # A veth pair would otherwise pass large segments in one piece, whatever the MTU.
        f"-n {NODES[1]} link set eth0 gso_max_segs 1",
        "netns add site",
        "link add wan up type veth peer name eth0 netns site",
        "address add 203.0.113.1/24 dev wan",
        f"-n site address add {_SITE_ADDRESS}/24 dev eth0",
        "-n site link set eth0 up",
        "-n site route add default via 203.0.113.1",
    )
    for command in commands:
        run_command("ip", *command.split())


def _set_icmp_filter(*, is_blocked: bool) -> None:
    """Let the router's ICMP errors pass or not."""
    if "blackhole" in run_command("ip", "rule"):
        run_command("ip", "rule", "delete", "ipproto", "1", "blackhole")
    if is_blocked:
        run_command("ip", "rule", "add", "ipproto", "1", "blackhole")
