"""The measurements of one running server. Its handler sleeps, so they need almost no CPU time."""

from __future__ import annotations

import asyncio
import json
import random
import re
import signal
import socket
import struct
import time
from collections import Counter
from collections.abc import Mapping
from contextlib import closing, suppress
from typing import Any, NamedTuple

from validation.servers.process import HOST, Server

#: The requests that are sent at once. A server that runs them all may have no limit.
BURST_REQUESTS = 12
BURST_SLEEP_S = 3
#: Bursts of short requests show the processes. One process can take a whole burst.
WORKER_BURSTS = 10
LONG_REQUEST_S = 15
MAX_IDLE_S = 160
#: The time that a request still needs at the stop signal, and Docker's time until SIGKILL.
REMAINING_S, STOP_GRACE_PERIOD_S = 6, 10
CLIENT_TIMEOUT_S = 30
#: The requests whose clients leave, which outnumber most workers, and the time that each needs.
ABANDONED_REQUESTS, ABANDONED_SLEEP_S = 8, 2
#: The connections that show how many a busy server accepts.
WAITING_REQUESTS = 150
_FASTCGI_BEGIN, _FASTCGI_PARAMS, _FASTCGI_STDIN = 1, 4, 5


class Response(NamedTuple):
    """The outcome of a request. `body` is empty unless the application has answered."""

    body: dict[str, float]
    ended_s: float
    idle_s: float | None = None


def _encode_request(server: Server, sleep_s: float) -> bytes:
    if not server.is_fastcgi:
        return f"GET /{sleep_s} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode()
    variables = {
        "REQUEST_METHOD": "GET",
        "REQUEST_URI": f"/{sleep_s}",
        "SCRIPT_FILENAME": f"{server.folder}/index.php",
    }
    pairs = [bytes([len(k), len(v)]) + (k + v).encode() for k, v in variables.items()]
    records = [
        (_FASTCGI_BEGIN, struct.pack("!HB5x", 1, 0)),  # The role of a responder.
        (_FASTCGI_PARAMS, b"".join(pairs)),
        (_FASTCGI_PARAMS, b""),
        (_FASTCGI_STDIN, b""),
    ]
    return b"".join(struct.pack("!BBHH2x", 1, kind, 1, len(data)) + data for kind, data in records)


async def _read_body(reader: asyncio.StreamReader) -> dict[str, float]:
    data = b""
    while chunk := await reader.read(4096):
        data += chunk
        if match := re.search(rb'\{"worker".*?\}', data):
            return dict(json.loads(match[0]))
        if re.match(rb"HTTP/1\.\d [45]", data):
            break
    return {}


async def request(server: Server, sleep_s: float, max_idle_s: float = 0) -> Response:
    """Send a request on a new connection, and then wait up to `max_idle_s` for it to be closed."""
    response = None
    with suppress(OSError):  # This includes a timeout.
        async with asyncio.timeout(CLIENT_TIMEOUT_S):
            reader, writer = await asyncio.open_connection(HOST, server.port)
        try:
            writer.write(_encode_request(server, sleep_s))
            body = await asyncio.wait_for(_read_body(reader), CLIENT_TIMEOUT_S)
            response = Response(body, time.time())
            with suppress(ConnectionResetError):
                await asyncio.wait_for(reader.read(), max_idle_s)
            response = response._replace(idle_s=round(time.time() - response.ended_s, 1))
        finally:
            writer.close()
    return response or Response({}, time.time())


async def _send_burst(server: Server, sleep_s: float) -> list[dict[str, float]]:
    async def send(index: int) -> Response:
        await asyncio.sleep(0.02 * index)
        return await request(server, sleep_s)

    responses = await asyncio.gather(*map(send, range(BURST_REQUESTS)))
    return [each.body for each in responses if each.body]


async def measure_workers(server: Server) -> dict[str, int]:
    """Return how many requests of a burst run at once, and how many processes serve them."""
    workers = set()
    for _ in range(WORKER_BURSTS):
        workers |= {body["worker"] for body in await _send_burst(server, 0.05)}
    first_s = time.time()
    bodies = await _send_burst(server, BURST_SLEEP_S)
    running = [body for body in bodies if body["started_s"] < first_s + BURST_SLEEP_S]
    workers |= {body["worker"] for body in bodies}
    return {"concurrent_requests": len(running), "processes": len(workers)}


async def measure_timeouts(server: Server) -> dict[str, float | None]:
    """Return after how long it cuts a slow request, and closes an idle connection, if it does."""
    start_s = time.time()
    slow = await request(server, LONG_REQUEST_S)
    await asyncio.sleep(2)  # A worker may have to be replaced.
    idle = await request(server, 0, MAX_IDLE_S)
    cut_s = None if slow.body else round(slow.ended_s - start_s, 1)
    return {"request_cut_s": cut_s, "idle_timeout_s": idle.idle_s}


async def measure_stop(server: Server, name: str) -> dict[str, float | None]:
    """Send the signal `name` during a request. Return when that is cut, and the process exits.

    A time is None if the request finishes, or if the process has to be killed.
    """
    running = asyncio.create_task(request(server, REMAINING_S + 1))
    await asyncio.sleep(1)
    signal_s = time.time()
    server.send_signal(signal.Signals[name])
    exit_s = None
    with suppress(TimeoutError):
        await asyncio.wait_for(server.process.wait(), STOP_GRACE_PERIOD_S)
        exit_s = round(time.time() - signal_s, 1)
    response = await running
    cut_s = None if response.body else round(response.ended_s - signal_s, 1)
    return {"stop_cut_s": cut_s, "exit_s": exit_s, "exit_code": server.process.returncode}


async def _send_without_reading(
    server: Server, count: int, sleep_s: float
) -> list[asyncio.StreamWriter]:
    """Send requests on new connections. Stop early if the accept queue is full."""
    writers = []
    with suppress(TimeoutError):
        for _ in range(count):
            _, writer = await asyncio.wait_for(asyncio.open_connection(HOST, server.port), 0.5)
            writer.write(_encode_request(server, sleep_s))
            writers.append(writer)
            await asyncio.sleep(0.03)
    return writers


async def measure_departures(server: Server, application: Server) -> dict[str, int]:
    """Return what becomes of requests whose clients leave, and how many a busy server accepts.

    `application` runs the handlers. It is `server` itself, or the upstream of that proxy.
    """
    application.pop_handler_counts()
    writers = await _send_without_reading(server, ABANDONED_REQUESTS, ABANDONED_SLEEP_S)
    await asyncio.sleep(ABANDONED_SLEEP_S / 4)
    for writer in writers:
        writer.close()
    await asyncio.sleep((ABANDONED_REQUESTS + 1) * ABANDONED_SLEEP_S)
    started, finished = application.pop_handler_counts()
    writers = await _send_without_reading(server, WAITING_REQUESTS, LONG_REQUEST_S)
    await asyncio.sleep(0.3)
    accepted = server.count_accepted_connections()
    for writer in writers:
        writer.close()
    return {"started": started, "finished": finished, "accepted": accepted}


async def measure_load(server: Server, load: Mapping[str, Any]) -> dict[str, int]:
    """Send Poisson arrivals, each on a new connection, and count those that fail."""
    rng = random.Random(0)
    requests = []
    for _ in range(round(load["rate_per_s"] * load["duration_s"])):
        await asyncio.sleep(rng.expovariate(load["rate_per_s"]))
        requests.append(asyncio.create_task(request(server, load["sleep_s"])))
    responses = await asyncio.gather(*requests)
    return {"requests": len(responses), "failed": sum(not each.body for each in responses)}


async def measure_users(server: Server, users: Mapping[str, Any]) -> dict[str, int]:
    """Let users keep a connection each, and count the requests that fail after the warm-up.

    Each user waits for a round trip between its look at the connection and its request. To the
    server, that is the same as a network with this delay. A failed request is not repeated.
    """
    rng = random.Random(0)
    start_s = time.time() + users["warmup_s"]
    counts = Counter(requests=0, failed=0)

    async def use_connection() -> None:
        await asyncio.sleep(2 * users["rtt_s"])
        # No other user may run between the handshake and the request.
        connection = socket.create_connection((HOST, server.port))
        connection.send(_encode_request(server, rng.expovariate(1 / users["sleep_s"])))
        reader, writer = await asyncio.open_connection(sock=connection)
        with closing(writer):
            while True:
                body = {}
                with suppress(OSError):
                    body = await _read_body(reader)
                if time.time() > start_s:
                    counts.update(requests=1, failed=int(not body))
                await asyncio.sleep(rng.expovariate(1 / users["think_s"]))
                if not body or reader.at_eof():
                    return
                await asyncio.sleep(users["rtt_s"])
                writer.write(_encode_request(server, rng.expovariate(1 / users["sleep_s"])))

    async def run_user() -> None:
        await asyncio.sleep(rng.uniform(0, users["warmup_s"] / 2))
        while True:
            with suppress(ConnectionError):
                await use_connection()

    with suppress(TimeoutError):
        everyone = asyncio.gather(*(run_user() for _ in range(users["count"])))
        await asyncio.wait_for(everyone, users["warmup_s"] + users["duration_s"])
    return dict(counts)
