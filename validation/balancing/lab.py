"""Measures the busiest task behind real IPVS or nftables, with the pools of real HTTP clients.

    python -m validation.balancing.lab SET >> tests/data/lab/hot-spots.jsonl

It needs root, nginx, nft, aiohttp, httpx and the tools of `validation.uml`. The cases of a set run
side by side in real time. Each node is a virtual service, and all have the same list of tasks. A
set without IPVS runs in a namespace of the host's kernel. Discard a trial whose `mean_lag_s` is
above 0.01: the machine was too busy to send the planned load.
"""

from __future__ import annotations

import asyncio
import heapq
import json
import os
import random
import shutil
import socket
import subprocess
import sys
import tempfile
from collections import Counter, defaultdict
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any

import yaml

WINDOW_S, WINDOWS = 15, 12
#: The size of the range that Docker divides among the tasks (service_nftables_lb_linux.go).
NFTABLES_BUCKETS = 65536
Case = dict[str, Any]


def load_cases(name: str) -> list[Case]:
    """Return the cases of a set, each with the addresses of its nodes and tasks."""
    file = yaml.safe_load(Path(__file__).with_name("cases.yaml").read_text())
    cases = [file["defaults"] | each | {"name": key} for key, each in file["sets"][name].items()]
    for index, case in enumerate(cases):
        case["vips"] = [f"10.0.{index}.{node + 1}" for node in range(case["nodes"])]
        case["backends"] = [f"10.1.{index}.{task + 1}" for task in range(case["tasks"])]
    return cases


def feed(command: str, lines: list[str]) -> None:
    """Run a command with these lines as its input."""
    subprocess.run(command.split(), input="\n".join([*lines, ""]), text=True, check=True)


def add_nftables_service(vip: str, backends: list[str]) -> None:
    """Balance the connections to a VIP as Docker does, but in the hook for local clients."""
    ends = [NFTABLES_BUCKETS * index // len(backends) for index in range(len(backends) + 1)]
    buckets = ", ".join(f"{ends[i]}-{ends[i + 1] - 1} : {x}" for i, x in enumerate(backends))
    choice = f"numgen random mod {NFTABLES_BUCKETS} map {{ {buckets} }}"
    chain = "add chain lb out { type nat hook output priority -100; }"
    feed("nft -f -", ["add table lb", chain, f"add rule lb out ip daddr {vip} dnat to {choice}"])


def add_ipvs_service(vip: str, backends: list[str]) -> None:
    """Balance the connections to a VIP round-robin."""
    servers = [f"-a -t {vip}:80 -r {each}:80 -m" for each in backends]
    feed("ipvsadm --restore", [f"-A -t {vip}:80 -s rr", *servers])
    Path("/proc/sys/net/ipv4/vs/conn_reuse_mode").write_text("0")


def configure_nginx(case: Case, vip: str) -> str:
    """Return the blocks of one caller, which the load reaches at port 81."""
    pool = {"idle": 60, "max_age": 3600, "requests": 10**6} | case["connection"]
    servers = "".join(
        f"server {x};" for x in (case["backends"] if case["via"] == "proxy" else [vip])
    )
    return (
        f"upstream u{vip} {{ {case.get('policy', '')} {servers} keepalive 100;"
        f"keepalive_timeout {pool['idle'] * 1000:.0f}ms; keepalive_requests {pool['requests']};"
        f"keepalive_time {pool['max_age'] * 1000:.0f}ms; }}"
        f"server {{ listen {vip}:81; location / {{ proxy_pass http://u{vip};"
        "proxy_http_version 1.1; proxy_set_header Connection ''; } }"
    )


async def open_client(case: Case, vip: str, stack: AsyncExitStack) -> Callable[[], Awaitable[None]]:
    """Return a function that sends a request through the pool of one caller."""
    import aiohttp
    import httpx

    class ShufflingResolver(aiohttp.ThreadedResolver):
        """Answers in random order, as Docker's DNS server does."""

        async def resolve(self, host: str, port: int = 0, family: int = 0) -> Any:
            entry = {
                "hostname": host,
                "port": port,
                "family": socket.AF_INET,
                "proto": 0,
                "flags": 0,
            }
            return [entry | {"host": x} for x in random.sample(case["backends"], case["tasks"])]

    url = f"http://{'api' if case['via'] == 'dnsrr' else vip}:{80 + (case['client'] == 'nginx')}"
    session: Any
    if case["client"] == "httpx":
        session = httpx.AsyncClient(trust_env=False, verify=False)
    else:
        pool = aiohttp.TCPConnector(resolver=ShufflingResolver(), use_dns_cache=False)
        session = aiohttp.ClientSession(connector=pool)
    await stack.enter_async_context(session)

    async def send() -> None:
        (await session.get(url)).raise_for_status()

    return send


async def measure(cases: list[Case]) -> None:
    """Serve and send the requests of all cases, and print each task's count in each window."""
    loop = asyncio.get_running_loop()
    counts = defaultdict[int, Counter[str]](Counter)
    tasks = {x: (case, [0.0] * case["workers"]) for case in cases for x in case["backends"]}
    connections = Counter[str]()
    lags_s = []

    class Server(asyncio.Protocol):
        def connection_made(self, transport: Any) -> None:
            self.transport = transport
            self.address = transport.get_extra_info("sockname")[0]
            connections[tasks[self.address][0]["name"]] += 1

        def data_received(self, data: bytes) -> None:
            (case, free_at_s) = tasks[self.address]
            now_s = loop.time()
            counts[int((now_s - start_s) / WINDOW_S)][self.address] += 1
            end_s = max(now_s, free_at_s[0]) + random.expovariate(1 / case["wait_s"])
            heapq.heapreplace(free_at_s, end_s)
            loop.call_at(end_s, self.respond, end_s)

        def respond(self, due_s: float) -> None:
            lags_s.append(loop.time() - due_s)
            self.transport.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")

    async def call(send: Callable[[], Any], rps: float) -> None:
        async with asyncio.TaskGroup() as requests:
            while loop.time() < start_s + WINDOWS * WINDOW_S:
                await asyncio.sleep(random.expovariate(rps))
                requests.create_task(send())

    await loop.create_server(Server, "0.0.0.0", 80)
    async with AsyncExitStack() as stack:
        callers = [
            call(await open_client(x, vip, stack), x["rps"]) for x in cases for vip in x["vips"]
        ]
        start_s = loop.time()
        await asyncio.gather(*callers)
    for case in cases:
        row = {"name": case["name"], "kernel": os.uname().release.partition("-")[0]}
        row |= {"mean_lag_s": round(sum(lags_s) / len(lags_s), 4)}
        row |= {"connections": connections[case["name"]]}
        row |= {"requests": [[counts[i][x] for x in case["backends"]] for i in range(WINDOWS)]}
        print(json.dumps(row, separators=(",", ":")), flush=True)


def run_isolated(cases: list[Case], nginx: str) -> None:
    """Set up the balancers and nginx in a network of their own, and measure."""
    # Each node gets its own source address, or two connections to a task could look alike.
    sources = [f"addr add {vip}/32 dev lo" for case in cases for vip in case["vips"]]
    feed("ip -batch -", ["link set lo up", "addr add 10.2.0.1/8 dev lo", *sources])
    blocks = []
    for case in cases:
        for vip in case["vips"]:
            if add := {"ipvs": add_ipvs_service, "nftables": add_nftables_service}.get(case["via"]):
                add(vip, case["backends"])
            if case["client"] == "nginx":
                blocks.append(configure_nginx(case, vip))
    with tempfile.TemporaryDirectory() as folder:
        blocks += (
            f"{x}_temp_path .;" for x in ("client_body", "proxy", "fastcgi", "scgi", "uwsgi")
        )
        Path(folder, "conf").write_text(
            "daemon off; master_process off; user root; pid pid;"
            "events { worker_connections 4000; }"
            f"http {{ access_log off; {' '.join(blocks)} }}"
        )
        proxy = subprocess.Popen([nginx, "-p", folder, "-e", "stderr", "-c", "conf"])
        try:
            asyncio.run(measure(cases))
        finally:
            proxy.terminate()
            proxy.wait()


def main(name: str) -> None:
    """Run a set in a guest or a namespace."""
    from validation.uml import run_script

    script = Path(__file__).resolve()
    args = (name, shutil.which("nginx") or "nginx")
    if any(case["via"] == "ipvs" for case in load_cases(name)):
        output = run_script(script, *args, timeout_s=3 * WINDOWS * WINDOW_S)
    else:
        output = subprocess.check_output(
            ["unshare", "-n", sys.executable, script, *args], text=True
        )
    print("\n".join(x for x in output.splitlines() if x.startswith("{")) or sys.exit(output))


if __name__ == "__main__":
    if sys.argv[2:]:
        import resource

        resource.setrlimit(resource.RLIMIT_NOFILE, (4096, 4096))
        run_isolated(load_cases(sys.argv[1]), sys.argv[2])
    else:
        main(sys.argv[1])
