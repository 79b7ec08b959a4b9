"""Tries statements of Moby's specification of Swarm networking on a real swarm of two guests.

    python -m validation.swarm_lab.statements [PROBE...]

Each probe records what Docker does, without any netsim code. A run takes about five minutes and
updates `tests/data/swarm_lab/statements.json`, with which the conformance tests compare netsim.
"""

from __future__ import annotations

import json
import os
import re
import sys
import tarfile
import tempfile
import time
from collections import Counter
from collections.abc import Callable
from ipaddress import ip_address, ip_interface
from pathlib import Path
from typing import Any

from validation.swarm_lab.lab import BUILD_DIR, LabError, get_address, run_script, wait_until

RECORDING = Path(__file__).parents[2] / "tests/data/swarm_lab/statements.json"
NODES = (1, 2)
#: Answers `GET /hostname` with the name of its container.
SERVER = "app httpd -f -p 80 -h /etc"
#: A task that can start has left the state `new` long before this.
ALLOCATION_CEILING_S = 30
GOSSIP_S = 5
MTU_OPTION = "com.docker.network.driver.mtu"
VNI_OPTION = "com.docker.network.driver.overlay.vxlanid_list"
#: With its path, because the guests' shell would run BusyBox's `ip`.
XFRM_STATE = "/usr/sbin/ip xfrm state"
LAST_SEQUENCE_NUMBER = 2**32 - 1


def docker(command: str, *last: str, node: int = 1) -> str:
    """Return the output of Docker's client. `last` are arguments that may contain spaces."""
    return run_script("docker", node, *command.split(), *last).strip()


def try_docker(command: str, node: int) -> str:
    """Return the last line of the client's error, or "" if the command succeeds."""
    try:
        docker(command, node=node)
    except LabError as error:
        return str(error).partition("failed: ")[2].splitlines()[0]
    return ""


def inspect(command: str, node: int = 1) -> Any:
    """Return the first object of an `inspect` command."""
    return json.loads(docker(command, node=node))[0]


def create_service(name: str, options: str) -> None:
    """Create a service of web servers, without waiting for its tasks."""
    common = "-d --no-resolve-image --stop-grace-period 0s --restart-condition none"
    docker(f"service create {common} --name {name} {options} {SERVER}")


def list_tasks(service: str) -> list[Any]:
    """Return the tasks of a service, as the API describes them."""
    ids = docker(f"service ps -q {service}")
    return list(json.loads(docker(f"inspect --type task {ids}"))) if ids else []


def start_service(name: str, options: str, replicas: int) -> list[dict[str, Any]]:
    """Start a service, and return the node, container and last address of each task."""
    create_service(name, f"--replicas {replicas} {options}")
    wait_until(
        lambda: [x["Status"]["State"] for x in list_tasks(name)] == ["running"] * replicas, name
    )
    time.sleep(GOSSIP_S)
    first_node = docker("info -f {{.Swarm.NodeID}}")
    return [
        {
            "node": 1 if task["NodeID"] == first_node else 2,
            "id": task["Status"]["ContainerStatus"]["ContainerID"][:12],
            "address": (task["NetworksAttachments"][-1].get("Addresses") or [""])[0],
        }
        for task in list_tasks(name)
    ]


def execute(task: dict[str, Any], script: str) -> str:
    """Return the output of a shell script in a container, whatever its exit code."""
    return docker(f"exec {task['id']} sh -c", f"{script}; true", node=task["node"])


def fetch(task: dict[str, Any], host: str, count: int = 1) -> list[str]:
    """Return the containers that answer some requests, each on a new connection."""
    request = f"timeout 2 wget -qO- http://{host.partition('/')[0]}/hostname 2> /dev/null"
    return execute(task, "; ".join([request] * count)).split()


def get_vip(service: str) -> str:
    """Return a service's last VIP, with its prefix length."""
    return str(inspect(f"service inspect {service}")["Endpoint"]["VirtualIPs"][-1]["Addr"])


def _get_subnet(address: str) -> str:
    return str(ip_interface(address).network)


def _list_first_states(service: str) -> list[str]:
    time.sleep(ALLOCATION_CEILING_S)
    return [task["Status"]["State"] for task in list_tasks(service)]


def _list_pending_addresses(network: str, count: int) -> list[str]:
    """Return the addresses of tasks that no node can run. They get them before scheduling."""
    create_service(network, f"--network {network} --replicas {count} --constraint node.id==none")
    time.sleep(2 * GOSSIP_S)
    attachments = (x for task in list_tasks(network) for x in task.get("NetworksAttachments", ()))
    return [address for each in attachments for address in each.get("Addresses") or ()]


def probe_subnet_order() -> object:
    """Count the tasks in each of two subnets that both have room for all."""
    docker("network create -d overlay --subnet 10.21.0.0/24 --subnet 10.21.1.0/24 order")
    return Counter(map(_get_subnet, _list_pending_addresses("order", 200)))


def probe_two_subnets() -> object:
    """Call a VIP and each of its tasks from both nodes, on overlays with two subnets."""
    docker("network create -d overlay --subnet 10.20.0.0/29 --subnet 10.20.1.0/29 split")
    servers = start_service("split", "--network split", 4)
    clients = start_service("client", "--network split --endpoint-mode dnsrr", 2)
    paths = _try_paths("split", clients, servers)
    # Here the load balancers come first, and the first subnet fills up among the tasks.
    docker("network create -d overlay --subnet 10.20.2.0/28 --subnet 10.20.3.0/28 mixed")
    clients = start_service("early", "--network mixed --endpoint-mode dnsrr", 2)
    create_service("filler", "--network mixed --replicas 6 --constraint node.id==none")
    return paths + _try_paths("mixed", clients, start_service("mixed", "--network mixed", 5))


def _try_paths(
    name: str, clients: list[dict[str, Any]], servers: list[dict[str, Any]]
) -> list[dict[str, object]]:
    """Try each client with each task of a service, whose network has the same name."""
    paths: list[dict[str, object]] = []
    for client in clients:
        endpoints = inspect(f"network inspect {name}", client["node"])["Containers"]
        answers = fetch(client, get_vip(name), 2 * len(servers))
        paths += (
            {
                "client": _get_subnet(client["address"]),
                "balancer": _get_subnet(endpoints[f"lb-{name}"]["IPv4Address"]),
                "vip": _get_subnet(get_vip(name)),
                "task": _get_subnet(server["address"]),
                "answers_at_vip": server["id"] in answers,
                "answers_at_address": fetch(client, server["address"]) == [server["id"]],
            }
            for server in servers
        )
    return paths


def _is_relayed(client: dict[str, Any], port: int) -> bool:
    """Return whether docker-proxy holds a container's connection to a port of its own node."""
    node = client["node"]
    if not fetch(client, f"{get_address(node)}:{port}"):
        raise LabError(f"port {port} does not answer")
    docker(f"exec -d {client['id']} sh -c", f"sleep 8 | nc {get_address(node)} {port}", node=node)
    time.sleep(3)
    return "docker-proxy" in run_script("shell", node, f"ss -Htnp state established sport {port}")


def probe_hairpin() -> object:
    """Find out which connections of containers to their own node's ports pass docker-proxy."""
    docker("network create other")
    docker("network create -d overlay hairpin")
    docker(f"run -d --name store -p 8001:80 {SERVER}")
    same = {"node": 1, "id": docker(f"run -d {SERVER}")}
    other = {"node": 1, "id": docker(f"run -d --network other {SERVER}")}
    ports = "-p mode=host,published=8002,target=80 -p 8003:80"
    (task,) = start_service("hairpin", f"{ports} --network hairpin", 1)
    return {
        "same_bridge": _is_relayed(same, 8001),
        "other_bridge": _is_relayed(other, 8001),
        "task_to_host_mode": _is_relayed(task, 8002),
        "task_to_routing_mesh": _is_relayed(task, 8003),
    }


def probe_ipv6_subnet() -> object:
    """Return the states of a task on an overlay with an IPv4 and an IPv6 subnet."""
    docker("network create -d overlay --subnet 10.22.0.0/24 --subnet fd00:22::/64 six")
    create_service("six", "--network six")
    return _list_first_states("six")


def probe_shared_vni() -> object:
    """Return the states of a task on each of two overlays that ask for one VNI."""
    for name in ("first", "second"):
        docker(f"network create -d overlay -o {VNI_OPTION}=777 {name}")
        create_service(name, f"--network {name}")
    second = _list_first_states("second")
    return {"first": [task["Status"]["State"] for task in list_tasks("first")], "second": second}


def probe_mtu_option() -> object:
    """Return the state of a task with an MTU that is no number, and the MTU that 0 gives."""
    docker(f"network create -d overlay -o {MTU_OPTION}=1400b text")
    docker(f"network create -d overlay -o {MTU_OPTION}=0 zero")
    create_service("text", "--network text")
    (task,) = start_service("zero", "--network zero", 1)
    return {
        "1400b": [task["Status"]["State"] for task in list_tasks("text")],
        "0": int(execute(task, "cat /sys/class/net/eth0/mtu")),
    }


def probe_ip_range() -> object:
    """Count the tasks that get an address from a /28 in a /16."""
    docker("network create -d overlay --subnet 10.23.0.0/16 --ip-range 10.23.5.0/28 range")
    addresses = sorted(
        ip_address(x.partition("/")[0]) for x in _list_pending_addresses("range", 20)
    )
    return {"tasks": len(addresses), "vip": get_vip("range"), "last": str(addresses[-1])}


def probe_direct_return() -> object:
    """Look for the VIP in a task with `dsr=false`, and count who answers it at that VIP."""
    docker("network create -d overlay -o dsr=false dsr")
    task, _ = start_service("dsr", "--network dsr", 2)
    vip = get_vip("dsr").partition("/")[0]
    answers = fetch(task, vip, 6)
    return {
        "task_has_vip": f"{vip}/" in execute(task, "ip address"),
        "own_answers": answers.count(task["id"]),
        "requests": 6,
    }


def probe_local_network_names() -> object:
    """Look up a service's names on a swarm-scoped network of a node-local driver."""
    docker("network create -d bridge --scope swarm local")
    (task,) = start_service("nearby", "--network local", 1)
    own_name = inspect(f"inspect {task['id']}", task["node"])["Name"].lstrip("/")
    names = {"service": "nearby", "tasks": "tasks.nearby", "container": own_name}
    return {kind: bool(fetch(task, name)) for kind, name in names.items()}


def probe_sequence_numbers() -> object:
    """Set the sequence number of an IPsec association near its end, and count the answers."""
    docker("network create -d overlay -o encrypted secret")
    client, server = start_service("secret", "--network secret --replicas-max-per-node 1", 2)
    ends = f"src {get_address(client['node'])} dst {get_address(server['node'])}"
    before = len(fetch(client, server["address"], 5))
    state = run_script("shell", client["node"], f"{XFRM_STATE} list {ends}")
    found = re.search(r"spi (\S+) reqid (\d+).*?aead (\S+) (\S+) (\d+)", state, re.DOTALL)
    if found is None:
        raise LabError("there is no IPsec association")
    spi, reqid, algorithm, key, bits = found.groups()
    name = f"{ends} proto esp spi {spi}"
    settings = f"reqid {reqid} mode transport aead '{algorithm}' {key} {bits}"
    replace = f"{XFRM_STATE} delete {name}; {XFRM_STATE} add {name} {settings}"
    run_script("shell", client["node"], f"{replace} replay-oseq {LAST_SEQUENCE_NUMBER - 20}")
    near_end = len(fetch(client, server["address"], 8))
    return {
        "has_extended_numbers": "esn" in state,
        "answers_of_5_before": before,
        "answers_of_8_with_20_numbers_left": near_end,
        "answers_of_3_afterward": len(fetch(client, server["address"], 3)),
    }


def probe_paused_node() -> object:
    """Start a container on an attachable overlay, on a node that is active and then paused."""
    docker("network create -d overlay --attachable open")
    errors = {}
    for availability in ("active", "pause"):
        docker(f"node update --availability {availability} node-2")
        errors[availability] = try_docker(f"run -d --network open {SERVER}", 2)
    docker("node update --availability active node-2")
    return errors


def probe_mask_length() -> object:
    """Create a swarm whose address pool has the longest mask, and one longer. It removes node-2."""
    docker("swarm leave", node=2)
    pool = "swarm init --advertise-addr eth0 --default-addr-pool 10.30.0.0/16"
    return {
        length: try_docker(f"{pool} --default-addr-pool-mask-length {length}", 2)
        for length in ("30", "29")
    }


PROBES: dict[str, Callable[[], object]] = {
    name.removeprefix("probe_"): probe
    for name, probe in list(globals().items())
    if name.startswith("probe_")
}


def _load_image() -> None:
    with tempfile.NamedTemporaryFile(suffix=".tar") as file:
        with tarfile.open(file.name, "w", dereference=True) as archive:
            archive.add(BUILD_DIR / "node/usr/bin/busybox", "bin/busybox")
            for name in ("sh", "httpd", "wget", "timeout", "nc", "sleep", "ip", "cat"):
                link = tarfile.TarInfo(f"bin/{name}")
                link.type = tarfile.SYMTYPE
                link.linkname = "busybox"
                archive.addfile(link)
        for node in NODES:
            docker(f"import {file.name} app", node=node)


def main() -> None:
    """Run the named probes, or all, and keep each result as soon as it is known."""
    os.environ["BARE"] = "1"
    recording = json.loads(RECORDING.read_text()) if RECORDING.exists() else {}
    try:
        run_script("up", len(NODES), 1)
        _load_image()
        recording["engine"] = docker("version -f {{.Server.Version}}")
        for name in sys.argv[1:] or PROBES:
            try:
                recording[name] = PROBES[name]()
            except LabError as error:
                print(f"{name}: {error}", flush=True)
                continue
            print(f"{name}: {json.dumps(recording[name])}", flush=True)
            RECORDING.write_text(json.dumps(recording, indent=1) + "\n")
            if services := docker("service ls -q"):
                docker(f"service rm {services}")
    finally:
        run_script("down")


if __name__ == "__main__":
    main()
