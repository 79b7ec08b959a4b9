"""Measures the CPU time, database calls, memory and capacity of real server programs.

Usage: `unshare --net python -m validation.applications.program_costs FOLDER NAME... >> OUT.jsonl`

`program_costs.yaml` says how to install the programs in FOLDER, and how to start and call each of
them. The script prints one JSON line for each program. It requires root, the cgroup v1 cpu and
cpuacct controllers, and a disposable Debian 12 system, because some programs are configured in
/etc. All requests go to the loopback interface, each on a new connection.

After a warm-up, a program gets as many requests as it can answer and then a light load. The program
and its backend each have a CPU limit, and a CPU weight that lets them reach it on a busy machine.
"""

from __future__ import annotations

import argparse
import itertools
import json
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any

import yaml

CONFIG = yaml.safe_load(Path(__file__).with_suffix(".yaml").read_text())
FILES = Path(__file__).resolve().with_name("program_files")
ADDRESS = ("127.0.0.1", 8080)
CPU_LIMIT, WARM_UP_CPU_LIMIT, CPU_SHARES, PERIOD_US = 0.25, 0.75, 8192, 100_000
PHASE_S, START_TIMEOUT_S, REQUEST_TIMEOUT_S = 8.0, 120.0, 60.0
MAX_REQUESTS_PER_CLIENT, SATURATION_CLIENTS = 10_000, 6
LIGHT_LOAD_FRACTION, MAX_LIGHT_RPS = 0.3, 20.0


class Cgroup:
    """A temporary cgroup that limits and accounts the CPU time of a process and its children."""

    def __init__(self, name: str) -> None:
        self.cpu, self.cpuacct = (
            Path("/sys/fs/cgroup", controller, f"netsim-{os.getpid()}-{name}")
            for controller in ("cpu", "cpuacct")
        )

    def set_limit(self, cpus: float) -> None:
        """Limit the CPU time of all processes together."""
        (self.cpu / "cpu.cfs_quota_us").write_text(str(round(cpus * PERIOD_US)))

    def list_pids(self) -> list[int]:
        """Return the IDs of the processes in the cgroup."""
        return [int(pid) for pid in (self.cpuacct / "cgroup.procs").read_text().split()]

    def read_counters(self) -> dict[str, float]:
        """Return the CPU time so far, and the counts of all and of throttled quota periods."""
        stat = dict(line.split() for line in (self.cpu / "cpu.stat").read_text().splitlines())
        return {
            "cpu_s": int((self.cpuacct / "cpuacct.usage").read_text()) / 1e9,
            "periods": int(stat["nr_periods"]),
            "throttled_periods": int(stat["nr_throttled"]),
        }

    def read_memory_mib(self) -> float:
        """Return the sum of the proportional set sizes (PSS) of the processes."""
        total_kib = 0
        for pid in self.list_pids():
            with suppress(OSError):
                text = Path(f"/proc/{pid}/smaps_rollup").read_text()
                total_kib += sum(map(int, re.findall(r"^Pss: +(\d+)", text, re.MULTILINE)))
        return round(total_kib / 1024, 1)

    @contextmanager
    def run(self, command: str) -> Iterator[Cgroup]:
        """Run a shell command in the cgroup. On exit, kill its processes and remove the cgroup."""
        folders = (self.cpu, self.cpuacct)
        for folder in folders:
            folder.mkdir(exist_ok=True)
        (self.cpu / "cpu.shares").write_text(str(CPU_SHARES))
        self.set_limit(WARM_UP_CPU_LIMIT)
        join = "".join(f"echo $$ > {folder}/cgroup.procs\n" for folder in folders)
        process = subprocess.Popen(
            ["bash", "-ec", join + command],
            stdin=subprocess.DEVNULL,  # Node.js would make the caller's input non-blocking.
            stdout=sys.stderr,
            start_new_session=True,
        )
        try:
            yield self
        finally:
            while pids := self.list_pids():
                for pid in pids:
                    with suppress(ProcessLookupError):
                        os.kill(pid, signal.SIGKILL)
                time.sleep(0.1)
            process.wait()
            for folder in {folder.resolve() for folder in folders}:
                folder.rmdir()


def run_shell(command: str) -> str:
    """Run a shell script that must succeed, and return its output."""
    return subprocess.check_output(["bash", "-ec", command], stdin=subprocess.DEVNULL, text=True)


def wait_for_port(port: int) -> None:
    """Wait until a local port accepts connections."""
    deadline_s = time.monotonic() + START_TIMEOUT_S
    while time.monotonic() < deadline_s:
        with suppress(OSError), socket.create_connection((ADDRESS[0], port)):
            return
        time.sleep(0.2)
    raise TimeoutError(f"nothing listens on port {port}")


def send_requests(requests: Sequence[bytes], expected: bytes, interval_s: float = 0.0) -> int:
    """Send requests in turn for `PHASE_S`, check each response, and return how many were sent."""
    start_s = time.monotonic()
    count = 0
    for request in itertools.islice(itertools.cycle(requests), MAX_REQUESTS_PER_CLIENT):
        with socket.create_connection(ADDRESS, REQUEST_TIMEOUT_S) as connection:
            connection.sendall(request)
            response = b"".join(iter(lambda: connection.recv(1 << 16), b""))
        if response[9:12] != b"200" or expected not in response:
            raise RuntimeError(f"unexpected response to {request!r}: {response[:1500]!r}")
        count += 1
        time.sleep(max(0.0, start_s + count * interval_s - time.monotonic()))
        if time.monotonic() > start_s + PHASE_S:
            break
    return count


def measure_phase(
    program: dict[str, Any], cgroups: dict[str, Cgroup], clients: int, interval_s: float = 0.0
) -> dict[str, Any]:
    """Apply one load, and return the totals of requests, CPU time and database calls."""
    count_calls = CONFIG["backends"].get(program.get("backend"), {}).get("counters", "")
    calls_before = run_shell(count_calls).split()
    before = {name: cgroup.read_counters() for name, cgroup in cgroups.items()}
    start_s = time.monotonic()
    with ThreadPoolExecutor(clients) as pool:
        arguments = (program["requests"], program["expect"].encode(), interval_s)
        futures = [pool.submit(send_requests, *arguments) for _ in range(clients)]
        result: dict[str, Any] = {"requests": sum(future.result() for future in futures)}
    result["duration_s"] = round(time.monotonic() - start_s, 3)
    for name, cgroup in cgroups.items():
        after = cgroup.read_counters()
        result[name] = {key: round(after[key] - before[name][key], 4) for key in after}
    for name, cgroup in cgroups.items():
        result[name]["memory_mib"] = cgroup.read_memory_mib()
    calls = zip(calls_before, run_shell(count_calls).split(), strict=True)
    for key, (first, last) in zip(("statements", "connections"), calls, strict=False):
        result["backend"][key] = int(last) - int(first) - 1  # One is the counter query itself.
    return result


@contextmanager
def run_program(name: str, lab: Path) -> Iterator[tuple[dict[str, Any], dict[str, Cgroup]]]:
    """Start a program and its backend in a temporary working directory, and warm them up.

    Args:
        name: The program's key in program_costs.yaml.
        lab: The absolute path of the folder in which the programs are installed.

    Yields:
        The program's settings with its HTTP `requests`, and the cgroups "app" and "backend".
    """
    os.environ["PATH"] += f":{lab}/conda/bin:{lab}/node_modules/.bin"
    os.environ |= {"LAB": str(lab), "FILES": str(FILES)}
    run_shell("ip link set lo up")
    program = CONFIG["programs"][name]
    cgroups = {}
    with ExitStack() as stack:
        os.chdir(stack.enter_context(tempfile.TemporaryDirectory(dir=lab)))
        Path.cwd().chmod(0o777)
        if backend := CONFIG["backends"].get(program.get("backend")):
            cgroups["backend"] = stack.enter_context(Cgroup("backend").run(backend["command"]))
            wait_for_port(backend["port"])
            run_shell(backend.get("setup", ""))
        command = program.get("setup", "") + "\n" + program["command"]
        cgroups["app"] = stack.enter_context(Cgroup("app").run(command))
        wait_for_port(ADDRESS[1])
        header = run_shell(program.get("prepare", "")).strip()
        headers = f"Host: localhost:{ADDRESS[1]}\r\nConnection: close\r\n{header}".strip()
        requests = [f"GET {path} HTTP/1.1\r\n{headers}\r\n\r\n" for path in program["paths"]]
        program = program | {"requests": [each.encode() for each in requests]}
        for _ in range(program.get("warm_up_phases", 1)):
            measure_phase(program, cgroups, SATURATION_CLIENTS)
        yield program, cgroups


def measure_program(name: str, lab: Path) -> dict[str, Any]:
    """Measure a program at saturation and at a light load."""
    with run_program(name, lab) as (program, cgroups):
        for cgroup in cgroups.values():
            cgroup.set_limit(CPU_LIMIT)
        full = measure_phase(program, cgroups, SATURATION_CLIENTS)
        light_rps = min(MAX_LIGHT_RPS, LIGHT_LOAD_FRACTION * full["requests"] / full["duration_s"])
        light = measure_phase(program, cgroups, 1, 1 / light_rps)
    return {"name": name, "cpu_limit": CPU_LIMIT, "light": light, "saturated": full}


def main() -> None:
    """Measure the programs that are named on the command line."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="where the programs are installed")
    parser.add_argument("names", nargs="+", choices=list(CONFIG["programs"]))
    options = parser.parse_args()
    lab = options.folder.resolve()
    for name in options.names:
        print(json.dumps(measure_program(name, lab)), flush=True)


if __name__ == "__main__":
    main()
