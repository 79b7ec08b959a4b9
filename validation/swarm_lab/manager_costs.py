"""Measures the CPU time and memory of three real managers, and prints them as a JSON line.

Usage: python -m validation.swarm_lab.manager_costs WORKERS TASKS

The workers are emulated. They join, send heartbeats, receive tasks and report them as running over
SwarmKit's gRPC API (api/ca.proto, api/dispatcher.proto), but run no containers and no gossip.

Requires `pip install grpcio cryptography`, in addition to what native nodes need (`swarm.sh`).
"""

from __future__ import annotations

import asyncio
import json
import os
import random
import sys
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Any

import docker
import grpc
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from google.protobuf.empty_pb2 import Empty
from google.protobuf.unknown_fields import UnknownFieldSet

from validation.swarm_lab.lab import get_address, get_docker_url, run_script, start_swarm

MANAGERS = (1, 2, 3)
API = "/docker.swarmkit.v1."
HEARTBEAT_S, IDLE_S, SETTLE_S = 5, 10, 3
#: Accepted, preparing, ready and starting come in quick succession, and running comes later.
STATUS_BURSTS = ((256, 320, 384, 448), (512,))


def encode_varint(number: int) -> bytes:
    """Encode an integer as Protocol Buffers do."""
    rest = number >> 7
    return bytes([number & 127 | 128]) + encode_varint(rest) if rest else bytes([number])


def encode(fields: dict[int, int | bytes]) -> bytes:
    """Encode a Protocol Buffers message from its fields by number."""
    return b"".join(
        encode_varint(n << 3) + encode_varint(x)
        if isinstance(x, int)
        else encode_varint(n << 3 | 2) + encode_varint(len(x)) + x
        for n, x in fields.items()
    )


def decode(data: bytes, *path: int) -> list[Any]:
    """Return the values at a path of field numbers in a Protocol Buffers message."""
    values = [x.data for x in UnknownFieldSet(Empty.FromString(data)) if x.field_number == path[0]]
    return [x for value in values for x in decode(value, *path[1:])] if path[1:] else values


class Agent:
    """The part of a worker that talks to the managers."""

    def __init__(self, root_certificate: bytes, addresses: list[str]) -> None:
        self.credentials = [root_certificate]
        self.addresses = addresses
        self.tasks: set[bytes] = set()
        self.session, self.synced_s = b"", 0.0

    def dial(self) -> Any:
        """Return a new connection to a random manager."""
        options = {
            "grpc.ssl_target_name_override": "swarm-manager",
            "grpc.use_local_subchannel_pool": 1,
            "grpc.enable_http_proxy": 0,
        }
        credentials = grpc.ssl_channel_credentials(*self.credentials)
        return grpc.aio.secure_channel(random.choice(self.addresses), credentials, options.items())

    def call(self, method: str, fields: dict[int, int | bytes], kind: str = "unary_unary") -> Any:
        """Start a call on the current connection."""
        return getattr(self.channel, kind)(API + method)(encode(fields))

    async def join(self, token: str) -> None:
        """Get a node certificate."""
        key = ec.generate_private_key(ec.SECP256R1())
        builder = x509.CertificateSigningRequestBuilder().subject_name(x509.Name([]))
        request = builder.sign(key, hashes.SHA256()).public_bytes(Encoding.PEM)
        async with self.dial() as self.channel:
            reply = await self.call("NodeCA/IssueNodeCertificate", {2: request, 3: token.encode()})
            (self.name,) = decode(reply, 1)
            reply = await self.call("NodeCA/NodeCertificateStatus", {1: self.name})
        secret = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
        self.credentials += [secret, *decode(reply, 2, 4)]

    async def run(self) -> None:
        """Keep a session, with the backoff of a real agent."""
        backoff_s = 0.0
        while True:
            with suppress(grpc.RpcError):
                async with self.dial() as self.channel:
                    description = encode({1: self.name})
                    stream = self.call("Dispatcher/Session", {1: description}, "unary_stream")
                    (self.session,) = decode(await stream.read(), 1)
                    backoff_s = 0.0
                    await asyncio.gather(self.send_heartbeats(self.session), self.receive_tasks())
            backoff_s = min(8, 0.1 + 2 * backoff_s)
            self.session = b""
            await asyncio.sleep(random.uniform(0, backoff_s))

    async def send_heartbeats(self, session: bytes) -> None:
        """Send heartbeats while a session lasts."""
        while session == self.session:
            await self.call("Dispatcher/Heartbeat", {1: session})
            await asyncio.sleep(HEARTBEAT_S + random.uniform(-0.5, 0.5))

    async def receive_tasks(self) -> None:
        """Collect the IDs of the assigned tasks."""
        async for reply in self.call("Dispatcher/Assignments", {1: self.session}, "unary_stream"):
            self.tasks.update(decode(reply, 4, 1, 1, 1))
            self.synced_s = time.time()

    async def report(self) -> None:
        """Report the start of all tasks."""
        for burst in STATUS_BURSTS:
            for task in list(self.tasks):
                for state in burst:
                    status = encode({1: encode({1: int(time.time())}), 2: state})
                    update = encode({1: task, 2: status})
                    await self.call("Dispatcher/UpdateTaskStatus", {1: self.session, 3: update})
            await asyncio.sleep(0.3)


async def wait_until(condition: Callable[[], object]) -> None:
    """Poll for up to two minutes until a condition holds."""
    async with asyncio.timeout(120):
        while not condition():
            await asyncio.sleep(0.2)


def read_usage(node: int) -> tuple[float, int]:
    """Return the CPU time (s) and the resident memory (MB) of dockerd, or zeros if it is down."""
    fields = run_script("shell", node, "cat /proc/$(cat /run/docker.pid)/stat 2> /dev/null").split()
    if not fields:
        return 0, 0
    cpu_s = (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")
    return cpu_s, int(fields[23]) * os.sysconf("SC_PAGE_SIZE") // 10**6


async def measure(workers: int, tasks: int) -> dict[str, Any]:
    """Return the duration of each phase, and each manager's CPU time and memory, leader first."""
    api = docker.APIClient(get_docker_url(1))
    phases = {}

    async def run_phase(name: str, work: Callable[[], Awaitable[object]]) -> None:
        start_s = time.time()
        before = [read_usage(x)[0] for x in MANAGERS]
        await work()
        await asyncio.sleep(SETTLE_S)
        after = [read_usage(x) for x in MANAGERS]
        phases[name] = {
            "duration_s": round(time.time() - start_s, 1),
            "cpu_s": [round(x[0] - y, 2) for x, y in zip(after, before, strict=True)],
            "rss_mb": [x[1] for x in after],
        }

    async def assign() -> None:
        template = {"ContainerSpec": {"Image": "app"}, "Networks": [{"Target": "net"}]}
        api.create_service(template, "app", mode={"Replicated": {"Replicas": tasks}})
        await wait_until(lambda: sum(len(x.tasks) for x in agents) >= tasks)

    async def fail_over() -> None:
        start_s = time.time()
        run_script("shell", 1, "kill -KILL $(cat /run/docker.pid)")
        await wait_until(lambda: all(x.synced_s > start_s for x in agents))

    for node in MANAGERS:
        run_script("docker", 1, "node", "update", "--availability=drain", f"node-{node}")
    await asyncio.sleep(SETTLE_S)
    api.create_network("net", "overlay", ipam={"Config": [{"Subnet": "10.64.0.0/16"}]})
    api.remove_network("ingress")  # Its /24 has no room for that many nodes.
    cluster = api.inspect_swarm()
    addresses = [f"{get_address(x)}:2377" for x in MANAGERS]
    agents = [Agent(cluster["TLSInfo"]["TrustRoot"].encode(), addresses) for _ in range(workers)]
    sessions = []
    for agent in agents:
        await agent.join(cluster["JoinTokens"]["Worker"])
        sessions.append(asyncio.create_task(agent.run()))
    await wait_until(lambda: all(x.synced_s for x in agents))
    await asyncio.sleep(SETTLE_S)
    await run_phase("idle", lambda: asyncio.sleep(IDLE_S - SETTLE_S))
    await run_phase("assign", assign)
    await run_phase("report", lambda: asyncio.gather(*(x.report() for x in agents)))
    await run_phase("failover", fail_over)
    api = docker.APIClient(get_docker_url(2))
    order = (1, 2) if api.inspect_node("node-2")["ManagerStatus"].get("Leader") else (2, 1)
    for key in ("cpu_s", "rss_mb"):
        phases["failover"][key] = [phases["failover"][key][n] for n in order]
    running = sum(x["Status"]["State"] == "running" for x in api.tasks())
    return {"workers": workers, "tasks": tasks, "running": running, **phases}


def main() -> None:
    """Measure one size on a new swarm."""
    with start_swarm(len(MANAGERS), len(MANAGERS), is_native=True):
        print(json.dumps(asyncio.run(measure(*map(int, sys.argv[1:])))), flush=True)


if __name__ == "__main__":
    main()
