"""The lab's client. Each attempt has a new connection, and one deadline for all of its steps."""

from __future__ import annotations

import asyncio
import math
import random
import re
import socket
import struct
import threading
import time
from collections import Counter
from collections.abc import Callable

from validation.overload import cases
from validation.overload.cases import EVENT_START_S, Case
from validation.overload.grading import Request, Summary, summarize

#: The time for the programs to give their first response, and the least warm-up after it.
READY_TIMEOUT_S, WARMUP_S = 180, 3
#: The load goes on for this long after the measured period, so that its last requests see it too.
MAX_TAIL_S = 6
HEADER_BYTES = 100
RECEIVE_BYTES = 1 << 17


class LoadGenerator:
    """Sends the requests of a case to an address. The query string has the time to sleep."""

    def __init__(self, case: Case, address: tuple[str, int], seed: int) -> None:
        self._case = case
        self._address = address
        self._random = random.Random(seed)
        self._requests: list[Request] = []
        self._lateness_s: list[float] = []
        self._outcomes: Counter[str] = Counter()

    def _make_message(self) -> bytes:
        case = self._case
        if not case.link_percent:
            sleep_s = self._random.uniform(0.5, 1.5) * cases.MEAN_SLEEP_S
            return b"GET /?%.4f HTTP/1.1\r\nHost: lab\r\n\r\n" % sleep_s
        variance = math.log1p(case.size_cv**2)
        factor = self._random.lognormvariate(-variance / 2, math.sqrt(variance))
        size = max(1, round(cases.TRANSFER_BYTES * factor) - HEADER_BYTES)
        if case.is_upload:
            head = b"POST /bytes?1 HTTP/1.1\r\nHost: lab\r\nContent-Length: %d\r\n\r\n" % size
            return head + bytes(size)
        return b"GET /bytes?%d HTTP/1.1\r\nHost: lab\r\n\r\n" % size

    async def _exchange(self) -> str:
        """Send one request, and return the status of its response."""
        loop = asyncio.get_running_loop()
        with socket.socket() as client:
            client.settimeout(0)
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if self._case.resets:
                client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            await loop.sock_connect(client, self._address)
            await loop.sock_sendall(client, self._make_message())
            header, _, body = (await loop.sock_recv(client, RECEIVE_BYTES)).partition(b"\r\n\r\n")
            length = re.search(rb"(?i)content-length: (\d+)", header)
            missing_bytes = int(length[1]) - len(body) if length else 0
            while missing_bytes > 0:
                data = await loop.sock_recv(client, RECEIVE_BYTES)
                if not data:
                    return "cut"
                missing_bytes -= len(data)
            return header[9:12].decode() or "closed"

    async def _attempt(self) -> str:
        try:
            return await asyncio.wait_for(self._exchange(), self._case.timeout_s)
        except OSError as error:  # This includes a timeout.
            return type(error).__name__

    async def _request(self, at_s: float, zero_s: float) -> None:
        began_s = time.monotonic()
        self._lateness_s.append(began_s - zero_s - at_s)
        for _ in range(1 + self._case.retries):
            outcome = await self._attempt()
            self._outcomes[outcome] += 1
            if outcome == "200":
                self._requests.append((at_s, time.monotonic() - began_s))
                return
        self._requests.append((at_s, None))

    def _draw_gap_s(self, at_s: float) -> float:
        case = self._case
        is_burst = case.burst_per_s and 0 <= at_s - EVENT_START_S < cases.BURST_S
        rate_per_s = case.burst_per_s if is_burst else case.rate_per_s
        return self._random.expovariate(rate_per_s) if case.link_percent else 1 / rate_per_s

    async def _wait_until_served(self) -> None:
        """Wait until enough requests in a row succeed that every backend has served one."""
        streak = 0
        async with asyncio.timeout(READY_TIMEOUT_S):
            while streak < 4 * self._case.backends:
                streak = streak + 1 if await self._attempt() == "200" else 0
                await asyncio.sleep(0 if streak else 0.5)

    async def _send_all(self, inject: Callable[[float], None]) -> None:
        case = self._case
        await self._wait_until_served()
        # A random warm-up gives the health checks of a proxy a random phase.
        at_s = 0 if case.link_percent else -WARMUP_S - self._random.uniform(0, 2)
        zero_s = time.monotonic() - at_s
        threading.Thread(target=inject, args=(zero_s,), daemon=True).start()
        async with asyncio.TaskGroup() as group:
            while at_s < case.duration_s + min(case.patience_s, MAX_TAIL_S):
                await asyncio.sleep(zero_s + at_s - time.monotonic())
                group.create_task(self._request(at_s, zero_s))
                at_s += self._draw_gap_s(at_s)

    def run(self, inject: Callable[[float], None]) -> Summary:
        """Send the load, while a thread calls `inject` with the `time.monotonic` of time 0."""
        asyncio.run(self._send_all(inject))
        late_s = sorted(self._lateness_s)[len(self._lateness_s) * 99 // 100]
        details = {"attempts": dict(self._outcomes), "late_p99_ms": round(1000 * late_s, 1)}
        return summarize(self._case, self._requests) | details
