"""Tests the live counters of devices against packet and byte counts that are calculated by hand.

A packet has 52 bytes of IP and TCP headers. VXLAN adds 50, ESP 26 and Ethernet framing 38. At an
overlay's MTU of 1450, a packet carries 1398 bytes, so a response of 5000 bytes takes four packets.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from netsim.network.devices import Host
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.measurement.device_counters import DataPlaneCounters, attach_hosts
from tests.helpers import SECOND_PS
from tests.simulation.dataplane.planes import build_plane, run_to_completion

SCENARIO = """
netsim: 1
duration: 2s
warmup: 1s
nodes: {{m: {{role: manager, count: 3, cores: 2, nic: {nic}}}}}
outside: {{load_balancer: {{algorithm: first}}}}
networks: {{net: {{driver: overlay, attachable: true, {network}}}}}
containers:
  client: {{node: m-1, networks: [net]}}
  neighbor: {{node: m-2, networks: [net]}}
services:
  web:
    replicas: {replicas}
    networks: [net]
    ports: ["8080:80"]
    placement: {{constraints: [node.hostname == m-2]}}
    work: {{cpu: {{constant: 1ms}}, workers: 8}}
load: {{x: {{{load}}}}}
"""
REQUESTS = "rate: {constant: 10/s}, request_size: 300B, response_size: 5000B, connection: {pool: 1}"
TO_VIP = f"from: client, to: web, {REQUESTS}"
COUNT = 20  # The requests in the measured period. The connection opens during the warm-up.
# The client sends two packets: its request, and the ACK for the four segments of the response.
REQUEST_IP_BYTES = 300 + 2 * 52
RESPONSE_IP_BYTES = 5000 + 4 * 52


def build(
    folder: Path, load: str, *, network: str = "", replicas: int = 1, nic: str = "{}"
) -> DataPlane:
    text = SCENARIO.format(load=load, network=network, replicas=replicas, nic=nic)
    return build_plane(text, folder)


def run_hosts(plane: DataPlane) -> Mapping[str, Host]:
    hosts = attach_hosts(plane)
    run_to_completion(plane)
    return hosts


def read_all(host: Host) -> list[object]:
    """Return every counter of a host."""
    devices = [host.cpu, host.nic, host.vxlan, host.ipsec, host.nat, host.ipvs]
    return [
        getattr(device, name)
        for device in (*devices, *host.bridges.values())
        for name in dir(device)
        if isinstance(getattr(type(device), name, None), property)
    ]


def test_requests_to_a_vip_are_counted_on_each_device(tmp_path: Path) -> None:
    plane = build(tmp_path, TO_VIP)
    client, server, idle = run_hosts(plane).values()
    assert (client.vxlan.tx_packets, client.vxlan.rx_packets) == (2 * COUNT, 4 * COUNT)
    assert client.vxlan.tx_bytes == server.vxlan.rx_bytes == COUNT * (REQUEST_IP_BYTES + 2 * 50)
    assert client.vxlan.rx_bytes == server.vxlan.tx_bytes == COUNT * (RESPONSE_IP_BYTES + 4 * 50)
    assert (client.nic.tx_packets, client.nic.rx_packets) == (2 * COUNT, 4 * COUNT)
    assert client.nic.tx_bytes == server.nic.rx_bytes == COUNT * (REQUEST_IP_BYTES + 2 * 88)
    assert client.nic.rx_bytes == server.nic.tx_bytes == COUNT * (RESPONSE_IP_BYTES + 4 * 88)
    switch = replace(plane.topology.model.switch, source=DataPlaneCounters(plane))
    assert switch.read_port("switch/m-2")[:3] == (2 * COUNT, client.nic.tx_bytes, 0)
    ip_traffic = 6 * COUNT, COUNT * (REQUEST_IP_BYTES + RESPONSE_IP_BYTES)
    assert (server.bridges["net"].packets, server.bridges["net"].bytes) == ip_traffic
    assert (client.ipvs.packets, client.ipvs.bytes) == ip_traffic
    assert client.bridges["net"].packets == 2 * 6 * COUNT  # To IPVS, and from there to the tunnel.
    assert server.ipvs.packets == client.bridges["ingress"].packets == client.ipsec.tx_packets == 0
    assert client.nat.translated_packets == idle.nic.rx_packets == idle.bridges["net"].packets == 0
    assert set(idle.bridges) == {"net", "ingress", "docker_gwbridge", "bridge"}


def test_routing_mesh_passes_nat_gwbridge_and_ipvs_on_the_entry_node(tmp_path: Path) -> None:
    entry, server, _ = run_hosts(
        build(tmp_path, f'from: outside, to: "web:8080", {REQUESTS}')
    ).values()
    assert (entry.nat.dnat_packets, entry.nat.snat_packets) == (6 * COUNT, 0)
    assert entry.bridges["docker_gwbridge"].packets == entry.ipvs.packets == 6 * COUNT
    assert entry.bridges["ingress"].packets == server.bridges["ingress"].packets == 6 * COUNT
    assert entry.nic.tx_bytes == COUNT * (REQUEST_IP_BYTES + 2 * 88 + RESPONSE_IP_BYTES + 4 * 38)
    assert server.nat.translated_packets == server.bridges["net"].packets == 0
    # The entry node tracks the connection in its own namespace and in the ingress sandbox.
    # Both nodes also track the two directions of the tunnel.
    assert (entry.nat.conntrack_entries, server.nat.conntrack_entries) == (2 + 2, 1 + 2)


def test_connections_to_external_hosts_are_masqueraded(tmp_path: Path) -> None:
    host = run_hosts(build(tmp_path, f"from: client, to: outside, {REQUESTS}"))["m-1"]
    assert host.nat.snat_packets == host.bridges["docker_gwbridge"].packets == 6 * COUNT
    assert host.nat.dnat_packets == host.vxlan.tx_packets == 0


def test_traffic_within_a_node_passes_neither_tunnel_nor_nic(tmp_path: Path) -> None:
    host = run_hosts(build(tmp_path, f"from: neighbor, to: tasks.web, {REQUESTS}"))["m-2"]
    assert host.bridges["net"].packets == 6 * COUNT
    assert host.nic.tx_packets == host.vxlan.tx_packets == host.ipvs.packets == 0


@pytest.mark.slow
def test_encryption_adds_its_header_outside_the_tunnel(tmp_path: Path) -> None:
    host = run_hosts(build(tmp_path, TO_VIP, network="encrypted: true"))["m-1"]
    assert host.vxlan.tx_bytes == COUNT * (REQUEST_IP_BYTES + 2 * 50)
    assert host.ipsec.tx_bytes == COUNT * (REQUEST_IP_BYTES + 2 * 76)
    assert host.nic.tx_bytes == COUNT * (REQUEST_IP_BYTES + 2 * (76 + 38))


def test_ipvs_counts_each_new_connection_once(tmp_path: Path) -> None:
    hosts = run_hosts(build(tmp_path, TO_VIP.replace("{pool: 1}", "new"), replicas=2))
    assert [host.ipvs.scheduled_connections for host in hosts.values()] == [COUNT, 0, 0]
    assert hosts["m-1"].ipvs.active_connections == {}


def test_round_robin_spreads_open_connections_evenly(tmp_path: Path) -> None:
    hosts = run_hosts(build(tmp_path, TO_VIP.replace("pool: 1", "pool: 6"), replicas=3))
    assert hosts["m-1"].ipvs.active_connections == {"web.1": 2, "web.2": 2, "web.3": 2}
    assert hosts["m-2"].ipvs.active_connections == {}


def test_counters_follow_the_clock_and_the_commands_of_one_instant(tmp_path: Path) -> None:
    plane = build(tmp_path, TO_VIP.replace("pool: 1", "pool: 6"), replicas=3)
    host = attach_hosts(plane)["m-1"]
    assert host.vxlan.tx_packets == 0

    run_hosts(plane)
    assert host.vxlan.tx_packets > 0
    assert sum(host.ipvs.active_connections.values()) == 6

    plane.apply([DataPlaneCommand(CommandKind.NODE_DOWN, "m-1", at_ps=plane.now_ps)])
    assert host.ipvs.active_connections == attach_hosts(plane)["m-1"].ipvs.active_connections


def test_crashed_node_counts_nothing_while_its_peer_retransmits(tmp_path: Path) -> None:
    plane = build(tmp_path, TO_VIP.replace("{pool: 1}", "new"))
    plane.apply([DataPlaneCommand(CommandKind.NODE_DOWN, "m-2", at_ps=-1)])
    client, server, _ = run_hosts(plane).values()
    assert client.vxlan.tx_packets > client.ipvs.scheduled_connections == COUNT
    assert server.vxlan.rx_packets == server.bridges["net"].packets == server.nic.rx_packets == 0


def test_overloaded_nic_has_a_full_queue_and_drops_the_rest(tmp_path: Path) -> None:
    load = "from: client, to: tasks.web, datagram: 1134B, rate: {constant: 10000/s}"
    plane = build(tmp_path, load, nic="{rate: 10Mbit, qdisc: pfifo_fast}")
    plane.advance(SECOND_PS)
    host = attach_hosts(plane)["m-1"]
    frame_s = (1134 + 28 + 88) * 8 / 10e6
    assert host.nic.queue_delay_s == pytest.approx((1000 + 2) * frame_s, abs=2 * frame_s)
    assert host.nic.tx_packets == pytest.approx(1 / frame_s, abs=1)
    assert host.nic.tx_bytes == host.nic.tx_packets * 1250
    # The queue has filled in the warm-up, so all that is not sent is dropped.
    assert host.nic.tx_drops == pytest.approx(10_000 - 1000, abs=2)
    assert host.vxlan.tx_packets == pytest.approx(10_000, abs=1)


def test_counters_start_at_time_zero_and_follow_the_clock(tmp_path: Path) -> None:
    plane = build(tmp_path, TO_VIP)
    server = attach_hosts(plane)["m-2"]
    plane.advance(0)
    assert server.nic.rx_bytes == server.vxlan.rx_packets == server.cpu.utilization == 0
    plane.advance(SECOND_PS)
    assert server.nic.rx_packets == server.vxlan.rx_packets == 2 * 10
    # Each request takes 1 ms in the application, and less than 0.1 ms in the kernel.
    assert 10 * 1e-3 < server.cpu.busy_s < 10 * 1.1e-3
    assert server.cpu.utilization == pytest.approx(server.cpu.busy_s / 2)


@pytest.mark.slow
def test_reading_counters_changes_no_memory(tmp_path: Path) -> None:
    plane = build(tmp_path, "from: client, to: web, rate: {poisson: 1500/s}, connection: new")
    hosts = attach_hosts(plane)
    plane.advance(SECOND_PS // 2)
    arrays = plane.memory.cells, plane.topology.flow_tables.table.memory
    before = [array.copy() for array in arrays]
    assert all(any(read_all(host)) for host in hosts.values())
    assert all(map(np.array_equal, before, arrays))


@pytest.mark.slow
def test_single_connection_enters_through_any_node_in_some_run(tmp_path: Path) -> None:
    load = f'from: outside, to: "web:8080", {REQUESTS}'
    text = SCENARIO.format(load=load, network="", replicas=1, nic="{}")
    text = text.replace("algorithm: first", "algorithm: round-robin")

    runs = (run_hosts(build_plane(text, tmp_path, replication=k)) for k in range(12))
    entries = {name for hosts in runs for name, host in hosts.items() if host.nat.dnat_packets}

    assert entries == {"m-1", "m-2", "m-3"}
