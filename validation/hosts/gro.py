"""Measures how many packets GRO merges into one skb when several flows are interleaved.

Usage: `python -m validation.hosts.gro --out tests/data/lab/gro.json`

Two network namespaces are connected by a veth pair, with TSO and GSO off at the sender and GRO on
at the receiver. The first experiment sends bursts of crafted packets. The sender has real-time
priority on the CPU of the NAPI thread, so each burst is queued completely before it is polled. The
second experiment uses iperf3. Skbs are counted with TcpInSegs, which is incremented before the
socket lookup.

Requires root, iperf3 and two CPUs.
"""

from __future__ import annotations

import argparse
import ctypes
import fcntl
import gzip
import json
import os
import platform
import socket
import struct
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import date
from pathlib import Path
from typing import Any

from validation.namespaces import enter_namespace, restore_namespace, run_command

PAYLOAD_BYTES = 1460
BURST_PACKETS, BURST_COUNT = 192, 10  # The queue of a veth pair holds 256 packets.
ADDRESSES = "10.99.0.1", "10.99.0.2"
SIOCETHTOOL = 0x8946
ETHTOOL_COMMANDS = {
    "tso": 0x1F,
    "gso": 0x24,
    "gro": 0x2C,
}  # ETHTOOL_STSO, ETHTOOL_SGSO, ETHTOOL_SGRO
SETTLE_S = 0.02


def set_offload(device: str, feature: str, *, enabled: bool) -> None:
    """Do the equivalent of `ethtool -K DEVICE FEATURE on|off` in the current namespace."""
    value = ctypes.create_string_buffer(struct.pack("II", ETHTOOL_COMMANDS[feature], enabled))
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as control:
        fcntl.ioctl(
            control, SIOCETHTOOL, struct.pack("16sP16x", device.encode(), ctypes.addressof(value))
        )


@contextmanager
def create_veth_pair() -> Iterator[tuple[str, str]]:
    """Create two namespaces with the veth devices `va` and `vb`, and enter the first."""
    sender_namespace, receiver_namespace = (f"netsim-{end}{os.getpid()}" for end in "ab")
    with open("/proc/self/ns/net") as home:
        try:
            for namespace in (sender_namespace, receiver_namespace):
                run_command("ip", "netns", "add", namespace)
            run_command(
                *f"ip link add va netns {sender_namespace} type veth".split(),
                *f"peer name vb netns {receiver_namespace}".split(),
            )
            for namespace, device, address in (
                (sender_namespace, "va", ADDRESSES[0]),
                (receiver_namespace, "vb", ADDRESSES[1]),
            ):
                run_command("ip", "-n", namespace, "addr", "add", f"{address}/24", "dev", device)
                run_command("ip", "-n", namespace, "link", "set", device, "up")
            enter_namespace(receiver_namespace)
            set_offload("vb", "gro", enabled=True)
            enter_namespace(sender_namespace)
            for feature in ("tso", "gso"):
                set_offload("va", feature, enabled=False)
            yield sender_namespace, receiver_namespace
        finally:
            restore_namespace(home.fileno())
            for namespace in (sender_namespace, receiver_namespace):
                subprocess.run(("ip", "netns", "del", namespace), check=False)


def count_packets_and_skbs(namespace: str) -> tuple[int, int]:
    """Return the number of packets that `vb` received and of skbs that TCP received."""
    lines = run_command(
        "ip",
        "netns",
        "exec",
        namespace,
        "cat",
        "/proc/net/snmp",
        "/sys/class/net/vb/statistics/rx_packets",
    ).split("\n")
    names, values = (line.split() for line in lines if line.startswith("Tcp:"))
    return int(lines[-2]), int(dict(zip(names, values, strict=True))["InSegs"])


def compute_checksum(data: bytes) -> int:
    """Return the Internet checksum (RFC 1071) of an even number of bytes."""
    total = sum(struct.unpack(f"!{len(data) // 2}H", data))
    total = (total >> 16) + (total & 0xFFFF)
    return ~(total + (total >> 16)) & 0xFFFF


def build_frame(mac_addresses: bytes, flow: int, segment_index: int) -> bytes:
    """Return an Ethernet frame with the given TCP segment of a flow."""
    source_ip, target_ip = (socket.inet_aton(address) for address in ADDRESSES)
    payload = bytes(PAYLOAD_BYTES)
    tcp = struct.pack(
        "!HHIIHHHH", 20000 + flow, 9, 1 + segment_index * len(payload), 1, 5 << 12 | 0x10, 500, 0, 0
    )
    size = len(tcp) + len(payload)
    total = compute_checksum(
        source_ip + target_ip + struct.pack("!HH", socket.IPPROTO_TCP, size) + tcp + payload
    )
    tcp = tcp[:16] + struct.pack("!H", total) + tcp[18:]
    ip = struct.pack(
        "!BBHHHBBH4s4s",
        0x45,
        0,
        20 + size,
        segment_index & 0xFFFF,
        0x4000,
        64,
        socket.IPPROTO_TCP,
        0,
        source_ip,
        target_ip,
    )
    ip = ip[:10] + struct.pack("!H", compute_checksum(ip)) + ip[12:]
    return mac_addresses + b"\x08\0" + ip + tcp + payload


def build_burst(mac_addresses: bytes, flow_count: int, run_length: int) -> list[bytes]:
    """Return a burst in which the flows take turns sending `run_length` packets."""
    turns = -(-BURST_PACKETS // (flow_count * run_length))
    return [
        build_frame(mac_addresses, flow, turn * run_length + position)
        for turn in range(turns)
        for flow in range(flow_count)
        for position in range(run_length)
    ][:BURST_PACKETS]


def read_mac_address(namespace: str, device: str) -> bytes:
    """Return the MAC address of a device in a namespace."""
    return bytes.fromhex(
        run_command("ip", "netns", "exec", namespace, "cat", f"/sys/class/net/{device}/address")
        .strip()
        .replace(":", "")
    )


def measure_crafted_bursts(sender_namespace: str, receiver_namespace: str) -> list[dict[str, Any]]:
    """Count packets and skbs for bursts of crafted packets."""
    threaded = Path("/sys/class/net/vb/threaded")
    run_command("ip", "netns", "exec", receiver_namespace, "sh", "-c", f"echo 1 > {threaded}")
    time.sleep(0.3)
    napi_pid = [
        line.split()[0]
        for line in run_command("ps", "-eo", "pid,comm").split("\n")
        if "napi/vb" in line
    ][-1]
    run_command("taskset", "-pc", "1", napi_pid)
    mac_addresses = read_mac_address(receiver_namespace, "vb") + read_mac_address(
        sender_namespace, "va"
    )
    rows = []
    os.sched_setaffinity(0, {1})
    os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(50))
    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as sender:
        sender.bind(("va", 0))
        for flow_count in (1, 2, 4, 8, 16, 24, 64):
            for run_length in (1, 4, 16):
                packets = build_burst(mac_addresses, flow_count, run_length)
                before = count_packets_and_skbs(receiver_namespace)
                for _ in range(BURST_COUNT):
                    for frame in packets:
                        sender.send(frame)
                    time.sleep(SETTLE_S)
                after = count_packets_and_skbs(receiver_namespace)
                rows.append(
                    {
                        "flows": flow_count,
                        "in_a_row": run_length,
                        "packets": after[0] - before[0],
                        "skbs": after[1] - before[1],
                    }
                )
    os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))
    os.sched_setaffinity(0, range(os.cpu_count() or 1))
    run_command("ip", "netns", "exec", receiver_namespace, "sh", "-c", f"echo 0 > {threaded}")
    return rows


def measure_iperf_flows(receiver_namespace: str) -> list[dict[str, Any]]:
    """Count packets and skbs for iperf3, with the sender on one CPU and on two."""
    rows = []
    for cores, receiver_cores in (("0", "1"), ("0,1", "0,1")):
        for flow_count in (1, 2, 4, 8, 16):
            server = subprocess.Popen(
                (
                    "ip",
                    "netns",
                    "exec",
                    receiver_namespace,
                    "taskset",
                    "-c",
                    receiver_cores,
                    "iperf3",
                    "-s",
                    "-1",
                ),
                stdout=subprocess.DEVNULL,
            )
            time.sleep(0.3)
            before = count_packets_and_skbs(receiver_namespace)
            client = f"taskset -c {cores} iperf3 -J -c {ADDRESSES[1]} -P {flow_count} -t 2"
            report = json.loads(run_command(*client.split()))
            after = count_packets_and_skbs(receiver_namespace)
            server.wait(10)
            rows.append(
                {
                    "flows": flow_count,
                    "sender_cores": len(cores.split(",")),
                    "packets": after[0] - before[0],
                    "skbs": after[1] - before[1],
                    "bps": round(report["end"]["sum_received"]["bits_per_second"]),
                }
            )
    return rows


def read_kernel_hz() -> int:
    """Return CONFIG_HZ. Below 1000, GRO flushes all merged packets at the end of each poll."""
    with gzip.open("/proc/config.gz", "rt") as file:
        return next(int(line.partition("=")[2]) for line in file if line.startswith("CONFIG_HZ="))


def main() -> None:
    """Run both experiments and save the counts."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--out", type=Path, required=True)
    out = parser.parse_args().out
    with create_veth_pair() as (sender_namespace, receiver_namespace):
        results = {
            "kernel": platform.release().split("-")[0],
            "date": str(date.today()),
            "hertz": read_kernel_hz(),
            "by_hand": measure_crafted_bursts(sender_namespace, receiver_namespace),
            "iperf3": measure_iperf_flows(receiver_namespace),
        }
    lines = (
        json.dumps(results)
        .replace("[{", "[\n{")
        .replace("}, {", "},\n{")
        .replace("}], ", "}\n],\n")
    )
    out.write_text(lines + "\n")


if __name__ == "__main__":
    main()
