"""Reads the counters of network devices on the lab and in a simulation, for one workload at a time.

Both give, for each node, the bytes in both directions on the NIC, the VXLAN devices and
docker_gwbridge, the conntrack entries of all namespaces, and IPVS's connections.
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import netsim
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from validation.swarm_lab.lab import SCRIPT, Lab, run_script

#: By hostname, the value of each counter.
Counters = dict[str, Counter[str]]
HOST_ADDRESS, PEER_PORT = "10.77.0.1", 8000
#: Preamble, checksum and gap, which are on the wire but not in the counters of Linux.
ETHERNET_FRAMING_BYTES = 24
#: IPVS updates its statistics every two seconds.
IPVS_STATS_DELAY_S = 2.5
IN_EACH_NAMESPACE = (
    "for ns in /proc/1/ns/net /run/docker/netns/*; do "
    "echo namespace $ns; nsenter --net=$ns {} 2>&1; done"
)
READ_COMMAND = (
    "cat /proc/sys/net/netfilter/nf_conntrack_count /proc/net/dev /proc/net/ip_vs "
    "/proc/net/ip_vs_stats"
)


def parse_counters(text: str, services: dict[str, str]) -> Counter[str]:
    """Parse the output of `READ_COMMAND` for all namespaces of a node, the host's first.

    `services` has the name of the task's counter by its address, in IPVS's hexadecimal form.
    """
    counters = Counter[str]()
    for index, part in enumerate(text.split("namespace ")[1:]):
        path, entries = part.splitlines()[:2]
        counters[f"conntrack {_classify_namespace(path)}"] += int(entries)
        for device, columns in re.findall(r"^ *(\w+): +(\d.*)$", part, re.MULTILINE):
            name = "vxlan" if device.startswith("vxlan") else None
            if index == 0:
                name = {"eth0": "nic", "docker_gwbridge": "gwbridge"}.get(device)
            if name:
                values = list(map(int, columns.split()))
                counters[f"{name}_bytes"] += values[0] + values[8]
                counters[f"{name}_packets"] += values[1] + values[9]
        counters["ipvs_scheduled"] += int(re.findall(r"Bytes +Bytes\n *(\w+)", part)[0], 16)
        for address, active in re.findall(r"-> ([0-9A-F]{8}):\w+ +\w+ +\d+ +(\d+)", part):
            counters[f"ipvs_active {services[address]}"] += int(active)
    return counters


def _classify_namespace(path: str) -> str:
    name = Path(path).name
    if name == "ingress_sbox" or name.startswith("lb_"):
        return "balancer"
    if name == "net":
        return "host"
    return "overlay" if "-" in name else "container"


def measure_counters(lab: Lab, folder: Path) -> Iterator[dict[str, Any]]:
    """Yield the increase of the counters without load, and then under each workload."""
    duration_s = lab.model.scenario.duration / PS_PER_S
    backends = {
        bytes(map(int, address.partition("/")[0].split("."))).hex().upper(): f"node-{task['node']}"
        for task in lab.list_running_tasks()
        for network in task["NetworksAttachments"]
        for address in network["Addresses"]
    }

    def read() -> Counters:
        script = IN_EACH_NAMESPACE.format(READ_COMMAND)
        texts = {f"node-{n}": run_script("shell", n, script) for n in lab.addresses}
        return {node: parse_counters(text, backends) for node, text in texts.items()}

    with _start([sys.executable, folder / "peer.py", "serve", PEER_PORT]):
        for name in ("idle", *lab.model.scenario.load):
            for node in lab.addresses:  # Older entries would expire during the measurement.
                run_script("shell", node, IN_EACH_NAMESPACE.format("conntrack -F"))
            start_s = time.time()
            before = read()
            with _start(_build_client_command(lab, folder, name, duration_s)) as client:
                client.stdout.readline()
                time.sleep(IPVS_STATS_DELAY_S)
                seconds = time.time() - start_s
                after = read()
            increase = {node: after[node] - before[node] for node in after}
            yield {"workload": name, "seconds": round(seconds, 1), "counters": increase}
            time.sleep(2)  # The pool closes.


@contextmanager
def _start(command: list[object]) -> Iterator[subprocess.Popen[bytes]]:
    pipe = subprocess.PIPE
    with subprocess.Popen(list(map(str, command)), stdin=pipe, stdout=pipe) as process:
        try:
            yield process
        finally:
            process.stdin.close()
            process.terminate()


def _build_client_command(lab: Lab, folder: Path, name: str, duration_s: float) -> list[object]:
    if name == "idle":
        return ["sleep", duration_s]
    load = lab.model.scenario.load[name]
    rate_per_s = round(load.rate.peak_per_s)
    count = round(rate_per_s * duration_s)
    pool = load.connection.pool or 0
    arguments = ["call", load.to.port or PEER_PORT, count, rate_per_s, pool]
    tasks = lab.list_running_tasks()
    if load.from_ == "outside":
        ports = lab.model.scenario.services[load.to.host].ports
        nodes = list(lab.addresses)
        if any(port.published == load.to.port and port.mode == "host" for port in ports):
            nodes = [task["node"] for task in tasks if task["service"] == load.to.host]
        return [sys.executable, folder / "peer.py", *arguments, *map(lab.addresses.get, nodes)]
    task = next(task for task in tasks if task["service"] == load.from_)
    container = task["Status"]["ContainerStatus"]["ContainerID"]
    host = HOST_ADDRESS if load.to.host == "outside" else load.to.host
    command = ["exec", "-i", container, "python3", "/srv/peer.py", *arguments, host]
    return [SCRIPT, "docker", task["node"], *command]


def read_counters(folder: Path) -> dict[str, Counters]:
    """Return the recorded counters of each workload, without the idle traffic.

    `conntrack` is the sum of all kinds of namespace.
    """
    idle, *recordings = map(json.loads, (folder / "measured.jsonl").read_text().splitlines())
    by_workload: dict[str, Counters] = {}
    for recording in recordings:
        share = recording["seconds"] / idle["seconds"]
        for node, values in recording["counters"].items():
            usual = Counter({name: round(share * n) for name, n in idle["counters"][node].items()})
            counters = Counter(values) - usual
            counters["conntrack"] = sum(n for x, n in counters.items() if x.startswith("conntrack"))
            by_workload.setdefault(recording["workload"], {})[node] = counters
    return by_workload


def simulate_counters(folder: Path, workload: str) -> Counters:
    """Return the counters after a simulation of one workload, as Linux would count.

    A VXLAN device of Linux counts only the inner IP packets.
    """
    path = folder / "scenario.yaml"
    others = {f"load.{name}": None for name in netsim.load(path).load if name != workload}
    simulation = netsim.Simulation(netsim.load(path, others))
    simulation.env.run(simulation.scenario.duration / PS_PER_S - 1e-3)
    model = build_model(simulation.scenario)
    counters = {}
    for node in model.nodes.values():
        host = simulation.hosts[node.name]
        nic = host.nic
        vxlan = host.vxlan
        bridge = host.bridges["docker_gwbridge"]
        frames = nic.tx_packets + nic.rx_packets
        tunneled = vxlan.tx_packets + vxlan.rx_packets
        each = counters[node.hostname] = Counter(
            nic_bytes=nic.tx_bytes + nic.rx_bytes - ETHERNET_FRAMING_BYTES * frames,
            nic_packets=frames,
            vxlan_bytes=vxlan.tx_bytes + vxlan.rx_bytes - vxlan.header_bytes * tunneled,
            vxlan_packets=tunneled,
            gwbridge_bytes=bridge.bytes,
            gwbridge_packets=bridge.packets,
            conntrack=host.nat.conntrack_entries,
            ipvs_scheduled=host.ipvs.scheduled_connections,
        )
        for task, count in host.ipvs.active_connections.items():
            each[f"ipvs_active {model.tasks[task].node.hostname}"] += count
    return counters
