"""Runs one case on the real programs, in namespaces of its own, and prints a line of JSON.

Usage, as root: `python -m validation.overload.trial CASE SEED`
"""

from __future__ import annotations

import argparse
import json
import os
import shutil
import signal
import socket
import subprocess
import time
from contextlib import suppress
from functools import partial
from pathlib import Path

from validation.kernel_lab import topology
from validation.kernel_lab.traffic import sleep_until
from validation.kernel_lab.trial import fail_spine, start_switch
from validation.overload import cases, configs, swarm
from validation.overload.cases import Case
from validation.overload.grading import Summary
from validation.overload.load import LoadGenerator
from validation.overload.predict import describe_link

FOLDER = Path("/run")
START_TIMEOUT_S = 120
HOSTS = {"localhost": "127.0.0.1", "db": "127.0.0.20", "bouncer": "127.0.0.21", "web": "127.0.0.22"}
HOSTS |= {f"app{number}": f"127.0.0.1{number}" for number in range(1, 5)}
_FILTER = "add table ip lab; add chain ip lab input { type filter hook input priority 0; }"


def start(command: str, user: str | None = None, **variables: str) -> subprocess.Popen[bytes]:
    """Start a program in a process group of its own."""
    return subprocess.Popen(
        f"exec {command}",
        shell=True,
        env=os.environ | {"HOME": str(FOLDER)} | variables,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        process_group=0,
        user=user,
    )


def wait_for_port(host: str, port: int) -> None:
    """Wait until a program listens."""
    for _ in range(10 * START_TIMEOUT_S):
        with suppress(ConnectionRefusedError), socket.create_connection((host, port)):
            return
        time.sleep(0.1)
    raise ChildProcessError(f"Nothing listens on {host}:{port}. Is its program on the PATH?")


def add_rules(*rules: str) -> None:
    """Filter the packets on loopback."""
    topology.shell("nft -f -", _FILTER, *(f"add rule ip lab input {rule}" for rule in rules))


class Programs:
    """The running programs of a case, on loopback.

    Attributes:
        address: Where the load goes.
    """

    def __init__(self, case: Case) -> None:
        self._case = case
        (FOLDER / "hosts").write_text("".join(f"{ip} {name}\n" for name, ip in HOSTS.items()))
        topology.shell("mount --bind hosts /etc/hosts")
        for name in HOSTS:
            swarm.set_delay(FOLDER, name, 0)
        if case.has_database:
            self._start_database()
        self._apps = {name: self._start_app(name) for name in case.apps}
        for name in case.apps:
            wait_for_port(name, configs.SERVER_PORT)
        self.address = HOSTS["app1"], configs.SERVER_PORT
        if case.has_middle:
            start(configs.MIDDLE.command, HOST=HOSTS["web"], BACKEND="app1")
            self.address = HOSTS["web"], configs.SERVER_PORT
            wait_for_port(*self.address)
        if case.proxy:
            proxy = configs.PROXIES[case.proxy]
            (FOLDER / Path(proxy.path).name).write_text(configs.format_proxy_config(case))
            start(proxy.command)
            self.address = HOSTS["localhost"], configs.PROXY_PORT

    def _start_database(self) -> None:
        start("initdb --no-sync -A trust -U postgres -D pgdata", "nobody").wait()
        settings = "-c shared_buffers=8MB -c dynamic_shared_memory_type=mmap"
        start(f"postgres -D pgdata -h db -k {FOLDER} {settings}", "nobody")
        wait_for_port("db", configs.POSTGRES_PORT)
        if self._case.bouncer is not None:
            text = configs.format_bouncer_config(self._case)
            (FOLDER / "pgbouncer.ini").write_text(f"{text}unix_socket_dir =\n")
            start("pgbouncer -u nobody pgbouncer.ini")
            wait_for_port("bouncer", configs.BOUNCER_PORT)

    def _start_app(self, name: str) -> subprocess.Popen[bytes]:
        case = self._case
        database = {"host": "db", "port": configs.POSTGRES_PORT}
        if case.bouncer is not None:
            database = {"host": "bouncer", "port": configs.BOUNCER_PORT}
        return start(
            configs.SERVERS[case.server].format_command(HOSTS[name], case.flags),
            HOST=HOSTS[name],
            DELAY_FILE=str(FOLDER / f"delay-{name}"),
            POOL=json.dumps(database | case.pool),
            CATALINA_BASE=str(FOLDER),
        )

    def inject(self, zero_s: float) -> None:
        """Apply the case's fault, and end it."""
        fault = self._case.fault
        if fault is None or fault.kind == "slow":
            swarm.slow_down(self._case, FOLDER, zero_s)
            return
        address = HOSTS[fault.target]
        sleep_until(zero_s + cases.EVENT_START_S)
        if fault.kind == "silent":
            add_rules(f"ip daddr {address} drop", f"ip saddr {address} drop")
        else:  # The new process starts behind a rule that refuses, so that it is ready on time.
            os.killpg(self._apps[fault.target].pid, signal.SIGKILL)
            add_rules(f"ip daddr {address} tcp flags == syn reject with tcp reset")
            time.sleep(1)
            self._start_app(fault.target)
        sleep_until(zero_s + cases.EVENT_START_S + fault.duration_s)
        topology.shell("nft delete table ip lab")


def measure_link(case: Case, seed: int) -> Summary:
    """Run a link case on the network of `kernel_lab`."""
    scenario = describe_link(case)
    network = topology.Topology(scenario)
    switch = start_switch(network, str(seed))
    network.add_containers()
    for name in ("client", "server"):
        topology.ip(name, "route replace 10.1.0.0/24 dev eth0 congctl cubic")
    start("ip netns exec server go-app")
    topology.enter("client")
    generator = LoadGenerator(case, (network.addresses["server"], configs.SERVER_PORT), seed)
    return generator.run(partial(fail_spine, switch, scenario))


def measure(case: Case, seed: int) -> Summary:
    """Run a case, and return the summary of its requests."""
    import resource  # Windows lacks it.

    _, max_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max_files, max_files))
    if case.has_vip:
        return swarm.measure(case, seed)
    topology.isolate()
    shutil.copytree(cases.HERE / "files", FOLDER, dirs_exist_ok=True)
    FOLDER.chmod(0o777)
    os.chdir(FOLDER)
    topology.shell("ip link set lo up")
    # A default of BBR would add pacing.
    Path("/proc/sys/net/ipv4/tcp_congestion_control").write_text("reno")
    if case.link_percent:
        return measure_link(case, seed)
    programs = Programs(case)
    return LoadGenerator(case, programs.address, seed).run(programs.inject)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("case")
    parser.add_argument("seed", type=int)
    arguments = parser.parse_args()
    summary = measure(cases.load_cases()[arguments.case], arguments.seed)
    print(json.dumps(summary | {"seed": arguments.seed}), flush=True)
