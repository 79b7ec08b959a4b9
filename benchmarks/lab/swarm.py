"""A real swarm on one machine: each node is a network namespace behind one bridge, with a Docker engine in it and a core of its own.

All of it is one control group with a large share and short time slices, so that others who use the machine delay it little. Needs root, cgroup v1, Linux 6.12
or newer for the slices, and Debian's packages docker.io, iptables and iproute2. Without IPVS in the kernel there are no virtual addresses: services need ``dnsrr``
and ports in mode ``host``.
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

ROOT = Path("/tmp/netsim-lab")
GROUP = "netsim-lab"
CPU, CPUSET = (Path("/sys/fs/cgroup") / controller / GROUP for controller in ("cpu", "cpuset"))
#: The largest share that there is, and the shortest slice (ns): who wakes up gets a core at once.
SHARES, SLICE_NS = 262_144, 100_000
SWITCH = "lab-switch"


def run(command: str, check: bool = True) -> str:
    """What a command prints."""
    return subprocess.run(
        command.split(), check=check, capture_output=True, text=True
    ).stdout.strip()


def prefer(part: str, core: int | None = None) -> None:
    """The calling process, and all that it starts, belongs to the lab, and runs on one core if that is said."""
    for place in (CPU / part, CPUSET / part):
        place.mkdir(parents=True, exist_ok=True)
    (CPU / "cpu.shares").write_text(str(SHARES))
    (CPU / part / "cgroup.procs").write_text(str(os.getpid()))
    if core is not None:
        for place, cores in ((CPUSET, f"0-{os.cpu_count() - 1}"), (CPUSET / part, str(core))):  # type: ignore[operator]
            (place / "cpuset.mems").write_text("0")
            (place / "cpuset.cpus").write_text(cores)
        (CPUSET / part / "cgroup.procs").write_text(str(os.getpid()))
    about = struct.pack("IIQiIQQQ", 48, 0, 0, 0, 0, SLICE_NS, 0, 0)
    ctypes.CDLL(None, use_errno=True).syscall(314, 0, about, 0)  # sched_setattr


class Swarm:
    """``nodes``: their host names; the first one is the manager."""

    def __init__(self, nodes: list[str]) -> None:
        self.nodes = nodes
        self.daemons: list[subprocess.Popen[bytes]] = []

    def socket(self, node: str) -> str:
        return f"unix://{ROOT}/{node}/docker.sock"

    def engine(self, node: str) -> docker.DockerClient:
        return docker.DockerClient(base_url=self.socket(node), timeout=60)

    def address(self, node: str) -> str:
        return f"10.77.0.{11 + self.nodes.index(node)}"

    def cable(self, node: str, state: str) -> None:
        """``down``: its cable is out."""
        run(f"ip -n {SWITCH} link set port{self.nodes.index(node)} {state}")

    def up(self) -> None:
        run(f"ip netns add {SWITCH}")
        run(f"ip -n {SWITCH} link add br0 type bridge")
        run(f"ip -n {SWITCH} addr add 10.77.0.1/24 dev br0")
        run(f"ip -n {SWITCH} link set br0 up")
        for number, node in enumerate(self.nodes):
            self._start(number, node)
        for node in self.nodes:
            self._answers(node)
        manager = self.engine(self.nodes[0])
        manager.swarm.init(advertise_addr=self.address(self.nodes[0]))
        manager.swarm.reload()
        token = manager.swarm.attrs["JoinTokens"]["Worker"]
        for node in self.nodes[1:]:
            self.engine(node).swarm.join([f"{self.address(self.nodes[0])}:2377"], token)

    def _start(self, number: int, node: str) -> None:
        place, port = ROOT / node, f"port{number}"
        place.mkdir(parents=True)
        run(f"ip netns add lab-{node}")
        run(f"ip link add {port} netns {SWITCH} type veth peer name eth0 netns lab-{node}")
        run(f"ip -n {SWITCH} link set {port} master br0 up")
        for words in (
            f"addr add {self.address(node)}/24 dev eth0",
            "link set lo up",
            "link set eth0 up",
        ):
            run(f"ip -n lab-{node} {words}")
        run(f"ip -n lab-{node} route add default via 10.77.0.1")
        run(f"ip netns exec lab-{node} sysctl -qw net.ipv4.ip_forward=1")
        (place / "resolv.conf").write_text("nameserver 127.0.0.1\n")
        script = (
            f"hostname {node}; mount --make-rprivate /; mount --bind {place}/resolv.conf /etc/resolv.conf; "
            f"mkdir -p /run/docker; mount -t tmpfs tmpfs /run/docker; exec dockerd --data-root {place}/data --exec-root {place}/exec "
            f"-H unix://{place}/docker.sock --pidfile {place}/pid --cgroup-parent /{GROUP}/{node}/boxes --ip-forward=false"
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
        with (place / "log").open("wb") as log:
            self.daemons.append(
                subprocess.Popen(
                    command,
                    stdin=subprocess.DEVNULL,
                    stdout=log,
                    stderr=log,
                    start_new_session=True,
                    preexec_fn=lambda: prefer(node, number),
                )
            )

    def _answers(self, node: str, patience_s: float = 60) -> None:
        until = time.monotonic() + patience_s
        while True:
            try:
                self.engine(node).ping()
                return
            except Exception:
                if time.monotonic() > until:
                    raise
                time.sleep(0.3)

    def down(self) -> None:
        """Ends what was started: the processes of its control groups, and nothing else."""
        for daemon in self.daemons:
            daemon.send_signal(signal.SIGTERM)
        until = time.monotonic() + 15
        while self.pids() and time.monotonic() < until:
            time.sleep(0.2)
        while pids := self.pids():
            for pid in pids:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            time.sleep(0.2)
        for node in self.nodes:
            run(f"ip netns del lab-{node}", check=False)
        run(f"ip netns del {SWITCH}", check=False)
        mounts = [line.split()[1] for line in Path("/proc/mounts").read_text().splitlines()]
        for place in sorted((one for one in mounts if one.startswith(f"{ROOT}/")), reverse=True):
            run(f"umount -l {place}", check=False)
        shutil.rmtree(ROOT, ignore_errors=True)
        for controller in Path("/sys/fs/cgroup").iterdir():
            for place, _, _ in os.walk(controller / GROUP, topdown=False):
                with contextlib.suppress(OSError):
                    os.rmdir(place)

    def pids(self) -> set[int]:
        """Of all processes in its control groups, but for the caller."""
        files = CPU.rglob("cgroup.procs")
        return {int(pid) for file in files for pid in file.read_text().split()} - {os.getpid()}


@contextlib.contextmanager
def swarm(nodes: list[str]) -> Iterator[Swarm]:
    """One that ends with the block, whatever happens in it."""
    found = Swarm(nodes)
    try:
        found.up()
        yield found
    finally:
        found.down()
