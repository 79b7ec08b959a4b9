"""Starts a real swarm on one machine. Each node is a network namespace with a dockerd and a CPU.

All processes run in a cgroup with a high weight and short time slices, so other work on the machine
delays them little.

Requires root, cgroup v1, Linux 6.12 or later (for the time slices), and the Debian packages
docker.io, iptables and iproute2. On a kernel without IPVS, services must use `dnsrr` and host-mode
ports.
"""

from __future__ import annotations

import contextlib
import ctypes
import os
import shutil
import signal
import struct
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import docker

STATE_DIR = Path("/tmp/netsim-lab")
CGROUP_NAME = "netsim-lab"
CPU_CGROUP, CPUSET_CGROUP = (
    Path("/sys/fs/cgroup") / controller / CGROUP_NAME for controller in ("cpu", "cpuset")
)
#: The highest cgroup weight and the shortest time slice, so a waking thread runs immediately.
CPU_SHARES, SLICE_NS = 262_144, 100_000
SWITCH_NAMESPACE = "lab-switch"


def run_command_line(command: str, *, check: bool = True) -> str:
    """Run a command line and return its output."""
    return subprocess.run(
        command.split(), check=check, capture_output=True, text=True
    ).stdout.strip()


def join_lab_cgroup(subgroup: str, core: int | None = None) -> None:
    """Move this process into a subgroup of the lab's cgroup, and optionally pin it to a CPU."""
    for directory in (CPU_CGROUP / subgroup, CPUSET_CGROUP / subgroup):
        directory.mkdir(parents=True, exist_ok=True)
    (CPU_CGROUP / "cpu.shares").write_text(str(CPU_SHARES))
    (CPU_CGROUP / subgroup / "cgroup.procs").write_text(str(os.getpid()))
    if core is not None:
        for directory, cores in (
            (CPUSET_CGROUP, f"0-{(os.cpu_count() or 1) - 1}"),
            (CPUSET_CGROUP / subgroup, str(core)),
        ):
            (directory / "cpuset.mems").write_text("0")
            (directory / "cpuset.cpus").write_text(cores)
        (CPUSET_CGROUP / subgroup / "cgroup.procs").write_text(str(os.getpid()))
    sched_attr = struct.pack("IIQiIQQQ", 48, 0, 0, 0, 0, SLICE_NS, 0, 0)
    ctypes.CDLL(None, use_errno=True).syscall(314, 0, sched_attr, 0)  # sched_setattr


class LocalSwarm:
    """A swarm of the given hostnames. The first node is the manager."""

    def __init__(self, nodes: list[str]) -> None:
        self.nodes = nodes
        self.daemons: list[subprocess.Popen[bytes]] = []

    def get_socket_url(self, node: str) -> str:
        """Return the URL of a node's Docker socket."""
        return f"unix://{STATE_DIR}/{node}/docker.sock"

    def connect(self, node: str) -> docker.DockerClient:
        """Return an API client for a node."""
        return docker.DockerClient(base_url=self.get_socket_url(node), timeout=60)

    def get_address(self, node: str) -> str:
        """Return the IP address of a node."""
        return f"10.77.0.{11 + self.nodes.index(node)}"

    def set_link_state(self, node: str, state: str) -> None:
        """Set a node's link to the switch `up` or `down`."""
        run_command_line(f"ip -n {SWITCH_NAMESPACE} link set port{self.nodes.index(node)} {state}")

    def start(self) -> None:
        """Create the switch, start the daemons and join them into a swarm."""
        run_command_line(f"ip netns add {SWITCH_NAMESPACE}")
        run_command_line(f"ip -n {SWITCH_NAMESPACE} link add br0 type bridge")
        run_command_line(f"ip -n {SWITCH_NAMESPACE} addr add 10.77.0.1/24 dev br0")
        run_command_line(f"ip -n {SWITCH_NAMESPACE} link set br0 up")
        for number, node in enumerate(self.nodes):
            self._start_node(number, node)
        for node in self.nodes:
            self._wait_for_daemon(node)
        manager = self.connect(self.nodes[0])
        manager.swarm.init(advertise_addr=self.get_address(self.nodes[0]))
        manager.swarm.reload()
        token = manager.swarm.attrs["JoinTokens"]["Worker"]
        for node in self.nodes[1:]:
            self.connect(node).swarm.join([f"{self.get_address(self.nodes[0])}:2377"], token)

    def _start_node(self, number: int, node: str) -> None:
        directory, port = STATE_DIR / node, f"port{number}"
        directory.mkdir(parents=True)
        run_command_line(f"ip netns add lab-{node}")
        run_command_line(
            f"ip link add {port} netns {SWITCH_NAMESPACE} type veth peer name eth0 netns lab-{node}"
        )
        run_command_line(f"ip -n {SWITCH_NAMESPACE} link set {port} master br0 up")
        for arguments in (
            f"addr add {self.get_address(node)}/24 dev eth0",
            "link set lo up",
            "link set eth0 up",
        ):
            run_command_line(f"ip -n lab-{node} {arguments}")
        run_command_line(f"ip -n lab-{node} route add default via 10.77.0.1")
        run_command_line(f"ip netns exec lab-{node} sysctl -qw net.ipv4.ip_forward=1")
        (directory / "resolv.conf").write_text("nameserver 127.0.0.1\n")
        script = (
            f"hostname {node}; mount --make-rprivate /; "
            f"mount --bind {directory}/resolv.conf /etc/resolv.conf; "
            "mkdir -p /run/docker; mount -t tmpfs tmpfs /run/docker; "
            f"exec dockerd --data-root {directory}/data --exec-root {directory}/exec "
            f"-H unix://{directory}/docker.sock --pidfile {directory}/pid "
            f"--cgroup-parent /{CGROUP_NAME}/{node}/boxes --ip-forward=false"
        )
        command = [
            "nsenter",
            f"--net=/var/run/netns/lab-{node}",
            "unshare",
            "-m",
            "-u",
            "sh",
            "-c",
            script,
        ]
        with (directory / "log").open("wb") as log:
            self.daemons.append(
                subprocess.Popen(
                    command,
                    stdin=subprocess.DEVNULL,
                    stdout=log,
                    stderr=log,
                    start_new_session=True,
                    preexec_fn=lambda: join_lab_cgroup(node, number % (os.cpu_count() or 1)),
                )
            )

    def _wait_for_daemon(self, node: str, timeout_s: float = 60) -> None:
        deadline_s = time.monotonic() + timeout_s
        while True:
            try:
                self.connect(node).ping()
                return
            except Exception:
                if time.monotonic() > deadline_s:
                    raise
                time.sleep(0.3)

    def stop(self) -> None:
        """Stop the processes in the lab's cgroup and remove its namespaces and files."""
        for daemon in self.daemons:
            daemon.send_signal(signal.SIGTERM)
        deadline_s = time.monotonic() + 15
        while self.list_pids() and time.monotonic() < deadline_s:
            time.sleep(0.2)
        while pids := self.list_pids():
            for pid in pids:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            time.sleep(0.2)
        for node in self.nodes:
            run_command_line(f"ip netns del lab-{node}", check=False)
        run_command_line(f"ip netns del {SWITCH_NAMESPACE}", check=False)
        mounts = [line.split()[1] for line in Path("/proc/mounts").read_text().splitlines()]
        for directory in sorted(
            (mount for mount in mounts if mount.startswith(f"{STATE_DIR}/")), reverse=True
        ):
            run_command_line(f"umount -l {directory}", check=False)
        shutil.rmtree(STATE_DIR, ignore_errors=True)
        for controller in Path("/sys/fs/cgroup").iterdir():
            for directory, _, _ in os.walk(controller / CGROUP_NAME, topdown=False):
                with contextlib.suppress(OSError):
                    os.rmdir(directory)

    def list_pids(self) -> set[int]:
        """Return the IDs of all other processes in the lab's cgroup."""
        files = CPU_CGROUP.rglob("cgroup.procs")
        return {int(pid) for file in files for pid in file.read_text().split()} - {os.getpid()}


@contextlib.contextmanager
def start_swarm(nodes: list[str]) -> Iterator[LocalSwarm]:
    """Start a swarm, and remove it when the block exits."""
    swarm = LocalSwarm(nodes)
    try:
        swarm.start()
        yield swarm
    finally:
        swarm.stop()
