"""The hosts of a lab: the members m1, m2 and so on, and the clients' host. They need root."""

from __future__ import annotations

import os
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from abc import ABC, abstractmethod
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from validation.stores.cases import FOLDER, PARTITION_S, UPDATE_STEP_S

CLIENT_HOST = "c"
#: When an overlay forgets a silent task, and the defaults of Swarm's stop and restart.
GOSSIP_S, UNLISTING_S, GRACE_PERIOD_S, RESTART_DELAY_S = 6, 2, 10, 5
MAX_SETUP_STEP_S = 240
_DROP_ALL = """table inet lab {
  chain input { type filter hook input priority 0; policy drop; }
  chain output { type filter hook output priority 0; policy drop; }
}"""


def run_shell(line: str, text: str | None = None) -> str:
    """Run a shell command with `text` as its input, and return its output. Raise if it fails."""
    command = ["bash", "-ec", line]
    return subprocess.run(command, input=text, text=True, stdout=subprocess.PIPE, check=True).stdout


class Hosts(ABC):
    """Hosts that find each other by name. Each has a folder of its own in `folder`."""

    def __init__(self, members: list[str]) -> None:
        self.members = members
        self.folder = Path(tempfile.mkdtemp(prefix="stores-"))
        self.folder.chmod(0o755)
        for host in (*members, CLIENT_HOST):
            (self.folder / host).mkdir()

    @abstractmethod
    def open(self) -> None:
        """Create the hosts."""

    @abstractmethod
    def wrap(self, host: str, line: str) -> list[str]:
        """Return the command that runs a shell line on a host."""

    @abstractmethod
    def start(self, host: str, line: str, *, is_store: bool = True) -> None:
        """Start a lasting process, whose output goes to HOST.log."""

    def close(self) -> None:
        """Remove the hosts and their files. KEEP_FILES=1 keeps the files."""
        if not os.environ.get("KEEP_FILES"):
            shutil.rmtree(self.folder, ignore_errors=True)

    def write(self, name: str, text: str) -> Path:
        """Write a file below `folder`."""
        path = self.folder / name
        path.write_text(text, encoding="utf-8")
        return path

    def wait_for(self, line: str, expected: str = "", host: str = CLIENT_HOST) -> str:
        """Repeat a command until it succeeds and prints `expected`, and return its output."""
        deadline_s = time.monotonic() + MAX_SETUP_STEP_S
        while True:
            command = self.wrap(host, line)
            done = subprocess.run(
                command, text=True, capture_output=True, timeout=MAX_SETUP_STEP_S, check=False
            )
            if done.returncode == 0 and expected in done.stdout:
                return done.stdout
            if time.monotonic() > deadline_s:
                raise TimeoutError(f"{line}: {done.stdout} {done.stderr}")
            time.sleep(2)

    def wait_for_log(self, host: str, expected: str) -> None:
        """Wait until a host's processes have printed a text."""
        self.wait_for(f"grep -qa '{expected}' ../{host}.log")

    def _in_folder(self, host: str, line: str) -> str:
        return f"cd {self.folder / host}; export HOME=$PWD; exec {line}"


class _Process(NamedTuple):
    host: str
    line: str
    is_store: bool
    handle: subprocess.Popen[bytes]


class Namespaces(Hosts):
    """Network namespaces on one bridge, whose events imitate an overlay network with `dnsrr`."""

    def __init__(self, members: list[str]) -> None:
        super().__init__(members)
        self._processes: list[_Process] = []
        self._unlisted: set[str] = set()

    def _name(self, host: str) -> str:
        return f"{self.folder.name}-{host}"

    @staticmethod
    def get_address(host: str) -> str:
        """Return a host's IP address."""
        return "10.77.0." + ("100" if host == CLIENT_HOST else host[1:])

    def open(self) -> None:
        """Create the hosts."""
        switch = self._name("switch")
        run_shell(f"ip netns add {switch}; ip -n {switch} link add br0 up type bridge")
        for host in (*self.members, CLIENT_HOST):
            name = self._name(host)
            run_shell(f"""
                ip netns add {name}
                ip -n {switch} link add name {host} type veth peer name eth0 netns {name}
                ip -n {switch} link set dev {host} master br0 up
                ip -n {name} addr add {self.get_address(host)}/24 dev eth0
                ip -n {name} link set eth0 up
                ip -n {name} link set lo up""")
        self.write("nsswitch.conf", "hosts: files\npasswd: files\ngroup: files\n")
        self.write("hosts", "")
        self._publish_names()

    def _publish_names(self) -> None:
        lines = [
            f"{'#' if host in self._unlisted else ' '}{self.get_address(host)} {host}\n"
            for host in self.members
        ]
        # The file is in use, so it keeps its inode and its length.
        with (self.folder / "hosts").open("r+", encoding="utf-8") as file:
            file.write("".join(["127.0.0.1 localhost\n", *lines]))

    def wrap(self, host: str, line: str) -> list[str]:
        """Return the command that runs a shell line on a host."""
        mounts = (f"mount --bind {self.folder}/{x} /etc/{x}" for x in ("hosts", "nsswitch.conf"))
        script = "; ".join([f"hostname {host}", *mounts, self._in_folder(host, line)])
        return ["ip", "netns", "exec", self._name(host), "unshare", "--uts", "sh", "-c", script]

    def start(self, host: str, line: str, *, is_store: bool = True) -> None:
        """Start a lasting process, whose output goes to HOST.log."""
        with (self.folder / f"{host}.log").open("ab") as log:
            command = self.wrap(host, line)
            handle = subprocess.Popen(command, stdout=log, stderr=log, start_new_session=True)
        self._processes.append(_Process(host, line, is_store, handle))

    def _kill_processes(self, host: str, *, spares_helpers: bool = False) -> None:
        helpers = {each.handle.pid for each in self._processes if not each.is_store}
        for pid in map(int, run_shell(f"ip netns pids {self._name(host)} || true").split()):
            if not (spares_helpers and pid in helpers):
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)

    def _unlist(self, host: str) -> None:
        self._unlisted.add(host)
        self._publish_names()

    def _unplug(self, host: str) -> None:
        run_shell(f"ip -n {self._name('switch')} link set dev {host} nomaster")

    def _filter(self, host: str, rules: str) -> None:
        run_shell(f"ip netns exec {self._name(host)} nft -f -", rules)

    def crash(self, hosts: list[str]) -> None:
        """Silence the first host. Its name and its ARP replies go when gossip would remove them."""
        self._filter(hosts[0], _DROP_ALL)
        self._kill_processes(hosts[0])
        time.sleep(GOSSIP_S)
        self._unlist(hosts[0])
        self._unplug(hosts[0])

    def drain(self, hosts: list[str]) -> None:
        """Stop the processes of the first host as Swarm does, and remove its address."""
        self._unlist(hosts[0])
        time.sleep(UNLISTING_S)
        own = [each for each in self._processes if each.host == hosts[0]]
        for each in own:
            each.handle.terminate()
        with suppress(subprocess.TimeoutExpired):
            next(each for each in own if each.is_store).handle.wait(GRACE_PERIOD_S)
        self._kill_processes(hosts[0])
        time.sleep(0.2)  # The resets leave first.
        self._unplug(hosts[0])

    def kill(self, hosts: list[str]) -> None:
        """Kill the store on the first host, and restart it. Its ports are silent in between."""
        host = hosts[0]
        store = next(each for each in self._processes if each.host == host and each.is_store)
        self._kill_processes(host, spares_helpers=True)
        self._unlist(host)
        time.sleep(0.2)  # The resets leave first.
        rule = "type filter hook input priority 0; tcp dport {5432, 6379, 8008, 16379} drop;"
        self._filter(host, f"table inet lab {{\n chain input {{ {rule} }}\n}}")
        time.sleep(RESTART_DELAY_S - 0.2)
        self._filter(host, "flush ruleset")
        self._unlisted.remove(host)
        self._publish_names()
        self.start(host, store.line)

    def close(self) -> None:
        """Remove the hosts and their files."""
        for host in (*self.members, CLIENT_HOST, "switch"):
            self._kill_processes(host)
            run_shell(f"ip netns delete {self._name(host)} || true")
        for each in self._processes:
            each.handle.wait()
        super().close()


class Swarm(Hosts):
    """A real swarm of `swarm_lab/swarm.sh`. Each member is a `dnsrr` service on its own node.

    The containers run this machine's programs, from Python's folders, /usr or the temporary folder.
    """

    def __init__(self, members: list[str]) -> None:
        super().__init__(members)
        state = f"LAB={self.folder}/swarm NETNS={self.folder.name} NATIVE=1"
        self._script = f"env {state} {FOLDER.parent}/swarm_lab/swarm.sh"
        self._docker = f"{self._script} docker 1"
        programs = ("/usr", sys.base_prefix, sys.prefix, tempfile.gettempdir(), str(FOLDER))
        paths = sorted({*programs, "/etc/passwd", "/etc/ld.so.cache"})
        mounts = [f"--mount type=bind,source={path},target={path}" for path in paths]
        variables = [f"--env {name}" for name in ("PATH", "NODE_PATH")]
        self._options = " ".join(["--network lab", *mounts, *variables])

    def _get_node(self, host: str) -> int:
        return 2 + self.members.index(host)

    def open(self) -> None:
        """Create the swarm, its network and the clients' container."""
        node_count = 1 + len(self.members)
        run_shell(f"{self._script} up {node_count} 1")
        root = self.folder / "image"
        root.mkdir()
        for name in ("bin", "sbin", "lib", "lib64"):
            (root / name).symlink_to(f"usr/{name}")
        for node in range(1, node_count + 1):
            run_shell(f"tar -C {root} -c . | {self._script} docker {node} import - host")
        run_shell(f"{self._docker} network create --driver overlay --attachable lab")
        run_shell(f"{self._docker} run --detach --name clients {self._options} host sleep infinity")

    def wrap(self, host: str, line: str) -> list[str]:
        """Return the command that runs a shell line in the clients' container."""
        return [
            *shlex.split(self._docker),
            "exec",
            "clients",
            "sh",
            "-c",
            self._in_folder(host, line),
        ]

    def start(self, host: str, line: str, *, is_store: bool = True) -> None:
        """Start a member's service, or a process in the clients' container."""
        script = shlex.quote(self._in_folder(host, f"{line} >> ../{host}.log 2>&1"))
        if host == CLIENT_HOST or not is_store:
            run_shell(f"{self._docker} exec --detach clients sh -c {script}")
            return
        run_shell(
            f"{self._docker} service create --detach --no-resolve-image --name {host} "
            f"--hostname {host} --endpoint-mode dnsrr {self._options} "
            f"--constraint node.hostname==node-{self._get_node(host)} host sh -c {script}"
        )

    def _connect(self, host: str, *, is_connected: bool) -> None:
        master = "master br0" if is_connected else "nomaster"
        run_shell(f"{self._script} run ip link set tap{self._get_node(host)} {master}")

    def crash(self, hosts: list[str]) -> None:
        """Cut the power of the first host's node."""
        self._connect(hosts[0], is_connected=False)  # Or its kernel would reset the connections.
        run_shell(f"{self._script} crash {self._get_node(hosts[0])}")

    def partition(self, hosts: list[str]) -> None:
        """Cut the first host's node off for a while."""
        self._connect(hosts[0], is_connected=False)
        time.sleep(PARTITION_S)
        self._connect(hosts[0], is_connected=True)

    def update(self, hosts: list[str]) -> None:
        """Replace the task of each member in turn."""
        start_s = time.monotonic()
        for index, host in enumerate(hosts):
            time.sleep(max(0, start_s + index * UPDATE_STEP_S - time.monotonic()))
            run_shell(f"{self._docker} service update --detach --no-resolve-image --force {host}")

    def close(self) -> None:
        """Remove the swarm and its files."""
        run_shell(f"{self._script} down || true")
        super().close()
