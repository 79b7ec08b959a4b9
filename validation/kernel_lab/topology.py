"""Builds a scenario's nodes and containers from network namespaces, as Docker would.

The scenario is read as plain YAML, so that a mistake in netsim's model cannot reach the lab.
"""

from __future__ import annotations

import ctypes
import os
import re
import struct
import subprocess
import sys
from pathlib import Path
from typing import Any

import yaml

Spec = dict[str, Any]
LIBC = ctypes.CDLL(None, use_errno=True) if os.name == "posix" else None
TUNSETIFF, IFF_TAP_NO_PI = 0x400454CA, 0x1002
NICENESS = -20
FACTOR_BY_UNIT = {
    "": 1, "B": 1, "kB": 1e3, "MB": 1e6, "GB": 1e9, "KiB": 2**10, "MiB": 2**20,
    "s": 1, "ms": 1e-3, "us": 1e-6, "%": 0.01, "/s": 1, "Mbit": 1e6, "Gbit": 1e9,
}  # fmt: skip
#: Up to this rate, the queue is in the sender's kernel, where TCP small queues sees it.
MAX_SHAPED_BPS = 1e8
#: The part of a full frame that a qdisc counts: 1,514 of 1,538 bytes, less a margin.
QDISC_SHARE_OF_FRAME = 0.982
NAT_RULES = """table ip nat {
  chain pre { type nat hook prerouting priority -100; }
  chain post {
    type nat hook postrouting priority 100; ip saddr 172.18.0.0/24 oifname eth0 masquerade;
  }
}
"""


def parse_quantity(text: object) -> float:
    """Return a quantity such as `10Mbit` in its base unit."""
    value, unit = re.fullmatch(r"([\d.]+)(.*)", str(text)).groups()
    return float(value) * FACTOR_BY_UNIT[unit]


def shell(command: str, *lines: str) -> str:
    """Run a command with lines of input, and return its output."""
    text = "".join(f"{line}\n" for line in lines)
    return subprocess.check_output(command, shell=True, input=text, text=True)


def ip(namespace: str, *commands: str) -> None:
    """Run commands of `ip` in a network namespace."""
    shell(f"ip -n {namespace} -b -", *commands)


def enter(namespace: str) -> None:
    """Move this thread, and the threads and programs that it starts, to a network namespace."""
    with open(f"/run/netns/{namespace}") as file:
        if LIBC.setns(file.fileno(), 0):
            raise OSError(ctypes.get_errno(), f"cannot enter {namespace}")


def isolate() -> None:
    """Restart this program in new namespaces, so that all it creates ends with it."""
    if os.getpid() != 1:
        options = "-nmpf", "--mount-proc", "--kill-child"
        os.execvp("unshare", ["unshare", *options, sys.executable, *sys.orig_argv[1:]])
    shell("mount -t tmpfs run /run")
    # Other work must not delay packets. With autogroups, only a session's priority counts.
    os.setsid()
    os.setpriority(os.PRIO_PROCESS, 0, NICENESS)
    autogroup = Path("/proc/self/autogroup")
    if autogroup.exists():
        autogroup.write_text(str(NICENESS))


class Topology:
    """The namespaces of a scenario. A container is on `host`, `bridge` or the overlay `nw`.

    Attributes:
        addresses: The address at which other nodes reach a node or a container.
        namespaces: The namespace of each node and container.
    """

    def __init__(self, scenario: Spec, folder: Path = Path()) -> None:
        self.scenario, self.folder = scenario, folder
        self.containers: dict[str, Spec] = scenario.get("containers", {})
        self.nodes: dict[str, Spec] = {
            f"{name}-{index + 1}": group
            for name, group in scenario["nodes"].items()
            for index in range(group.get("count", 1))
        }
        if "outside" in scenario:  # One host stands for all external clients.
            self.nodes["outside"] = {"nic": {"rate": scenario["outside"].get("rate", "1000Gbit")}}
        self.numbers = {name: number for number, name in enumerate(self.nodes, 1)}
        self.addresses = {name: f"10.77.0.{number}" for name, number in self.numbers.items()}
        self.namespaces = {name: name for name in [*self.nodes, *self.containers]}

    def add_namespace(self, name: str, node: str) -> None:
        """Create and enter a namespace, with the sysctls of its node's profile and its own."""
        shell(f"ip netns add {name}")
        enter(name)
        sysctls = {
            # Each socket selects its algorithm. A default of BBR would leave pacing switched on.
            "net.ipv4.tcp_congestion_control": "reno",
            "net.ipv4.ip_forward": 1,
            "net.ipv6.conf.default.disable_ipv6": 1,
            "net.ipv4.tcp_no_metrics_save": int("outside" in self.scenario),
        }
        if profile := self.nodes[node].get("profile"):
            sysctls |= yaml.safe_load((self.folder / profile).read_text())["kernel"]
        for key, value in self.containers.get(name, {}).get("sysctls", {}).items():
            sysctls[f"net.ipv4.{key}"] = value
        for key, value in sysctls.items():
            Path("/proc/sys", *key.split(".")).write_text(str(value))

    def add_node(self, name: str) -> tuple[float, ...]:
        """Create a node with a tap device, and return its port's settings for `switch.c`."""
        import fcntl  # Windows lacks it, and tests import this module.

        nic = self.nodes[name].get("nic", {})
        self.add_namespace(name, name)
        tap = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
        fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH22x", b"eth0", IFF_TAP_NO_PI))
        macs = {node: f"02:00:00:00:00:{number:02x}" for node, number in self.numbers.items()}
        ip(
            name,
            f"link set eth0 address {macs[name]} txqueuelen 10000 mtu {nic.get('mtu', 1500)} up",
            f"addr add {self.addresses[name]}/24 dev eth0",
            *(f"neigh add {self.addresses[node]} lladdr {macs[node]} dev eth0" for node in macs),
        )
        rate_bps = parse_quantity(nic.get("rate", "10Gbit"))
        if rate_bps <= MAX_SHAPED_BPS:
            shaping = f"rate {rate_bps * QDISC_SHARE_OF_FRAME:.0f} burst 6k cburst 6k quantum 1514"
            shell(
                "tc -b -",
                "qdisc add dev eth0 root handle 1: htb default 1",
                f"class add dev eth0 parent 1: classid 1:1 htb {shaping}",
                "qdisc add dev eth0 parent 1:1 pfifo limit 1000",
            )
        rack = int(self.nodes[name].get("labels", {}).get("rack") == "b")
        return (
            tap,
            rate_bps,
            parse_quantity(nic.get("pps", 10**9)),
            *self._describe_link(name),
            rack,
        )

    def _describe_link(self, node: str) -> tuple[float, float, float, float]:
        """Return a link's buffer, its delay, and the loss from and to its node."""
        if node == "outside":
            link = self.scenario["outside"]
            buffer = link.get("buffer", "256KiB" if "rate" in link else "1GB")
            delay_s = parse_quantity(link["rtt"]) / 2
        else:
            link = next((x for x in self.scenario.get("faults", []) if x.get("link") == node), {})
            buffer = self.scenario.get("fabric", {}).get("buffer", "12MiB")
            delay_s = parse_quantity(link.get("delay", 0))
        loss = parse_quantity(link.get("loss", 0))
        return parse_quantity(buffer), delay_s, loss, 0 if link.get("one_way") else loss

    def add_containers(self) -> None:
        """Create the bridges, the tunnels and the containers, once the nodes exist."""
        specs = dict(enumerate(self.containers.values(), 2))
        overlay = {number: x["node"] for number, x in specs.items() if x["networks"] == ["nw"]}
        for node in set(overlay.values()):
            self._add_overlay(node, overlay)
        for node in {x["node"] for x in specs.values() if x["networks"] == ["bridge"]}:
            ip(node, "link add br0 up type bridge", "addr add 172.18.0.1/24 dev br0")
            shell(f"ip netns exec {node} nft -f -", NAT_RULES)
        for number, name in enumerate(self.containers, 2):
            self._add_container(name, number, overlay)

    def _add_overlay(self, node: str, overlay: dict[int, str]) -> None:
        self.add_namespace(f"ov-{node}", node)
        ip(
            node,
            "link add vx0 mtu 1450 type vxlan id 4097 dstport 4789 proxy",
            f"link set vx0 netns ov-{node}",
        )
        ip(f"ov-{node}", "link add br0 up type bridge", "link set vx0 master br0 up")
        for number, peer in overlay.items():
            if peer != node:
                shell(
                    f"bridge fdb add {_format_mac(number)} dev vx0 dst {self.addresses[peer]} self"
                )

    def _add_container(self, name: str, number: int, overlay: dict[int, str]) -> None:
        container = self.containers[name]
        node = container["node"]
        self.addresses[name] = self.addresses[node]
        if container["networks"] == ["host"]:
            self.namespaces[name] = node
            return
        parent = node
        mtu = 1500
        address = f"172.18.0.{number}"
        routes = ["route add default via 172.18.0.1"]
        if number in overlay:
            parent = f"ov-{node}"
            mtu = 1450
            address = f"10.1.0.{number}"
            routes = [f"neigh add 10.1.0.{x} lladdr {_format_mac(x)} dev eth0" for x in overlay]
            self.addresses[name] = address
        self.add_namespace(name, node)
        ip(
            parent,
            f"link add v{number} mtu {mtu} type veth peer name eth0 mtu {mtu} netns {name}",
            f"link set v{number} master br0 up",
        )
        ip(
            name,
            f"link set eth0 address {_format_mac(number)} up",
            f"addr add {address}/24 dev eth0",
            *routes,
        )
        if container.get("ports"):
            rule = f"iifname eth0 tcp dport 1-1023 dnat to {address}"
            shell(f"ip netns exec {node} nft add rule ip nat pre {rule}")


def _format_mac(container_number: int) -> str:
    return f"02:42:00:00:00:{container_number:02x}"
