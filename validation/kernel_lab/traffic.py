"""The clients and servers of a scenario's workloads, as threads with real sockets."""

from __future__ import annotations

import math
import os
import random
import selectors
import socket
import ssl
import struct
import threading
from collections import defaultdict, deque
from collections.abc import Callable
from contextlib import suppress
from functools import cache, partial
from queue import SimpleQueue
from time import monotonic, sleep

from validation.kernel_lab.topology import Spec, Topology, enter, parse_quantity, shell

ZEROS = memoryview(bytes(1 << 24))
SINK = memoryview(bytearray(1 << 20))
BULK_WRITE_BYTES = 1 << 17
CALL_PORT_OFFSET = 500
_idle_threads: dict[str, list[SimpleQueue]] = defaultdict(list)


def spawn(function: Callable[..., object], *arguments: object) -> None:
    """Call a function in another thread of the caller's namespace. Idle threads are reused."""
    idle = _idle_threads[os.readlink("/proc/thread-self/ns/net")]

    def work(jobs: SimpleQueue) -> None:
        while True:
            with suppress(OSError):  # The peer has closed the connection.
                jobs.get()()
            idle.append(jobs)

    try:
        jobs = idle.pop()
    except IndexError:
        jobs = SimpleQueue()
        threading.Thread(target=work, args=(jobs,), daemon=True).start()
    jobs.put(partial(function, *arguments))


def sleep_until(time_s: float) -> None:
    """Sleep until a time of the monotonic clock."""
    sleep(max(0, time_s - monotonic()))


def _discard(sock: socket.socket, size_bytes: int) -> None:
    while size_bytes:
        if not (received := sock.recv_into(SINK, min(size_bytes, len(SINK)))):
            raise ConnectionError
        size_bytes -= received


@cache
def _create_tls_contexts() -> tuple[ssl.SSLContext, ssl.SSLContext]:
    files = "-keyout /run/key -out /run/cert"
    shell(f"openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=lab {files} 2>&1")
    client = ssl.create_default_context(cafile="/run/cert")
    client.check_hostname = False
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.load_cert_chain("/run/cert", "/run/key")
    return client, server


class Traffic:
    """One workload or call. Its server starts at once.

    Attributes:
        latencies_s: Those of the requests that ended in the measured period.
        failure_count: The requests that failed in it.
        bulk_bytes: The payload that bulk flows delivered in it.
    """

    def __init__(self, topology: Topology, spec: Spec, port: int) -> None:
        self.latencies_s: list[float] = []
        self.failure_count = self.bulk_bytes = 0
        self._start_s = self._end_s = math.inf
        self._topology = topology
        self._spec = spec
        self._pool = SimpleQueue()
        self._policy = spec["connection"] if isinstance(spec.get("connection"), dict) else {}
        self._tls = self._policy.get("tls") and _create_tls_contexts()
        self._timeout_s = parse_quantity(spec["timeout"]) if "timeout" in spec else None
        self._request_bytes = int(parse_quantity(spec.get("request_size", 400)))
        size = spec.get("response_size", 4096)
        self._lognormal = size["lognormal"] if isinstance(size, dict) else None
        self._response_bytes = int(
            parse_quantity(self._lognormal["mean"] if self._lognormal else size)
        )
        target = spec["to"].split(":")[0]
        container = topology.containers.get(target, {})
        self._address = (topology.addresses[target], port)
        self._work = container.get("work", {})
        self._wait_s = parse_quantity(self._work.get("io_wait", 0))
        self._calls = [
            Traffic(topology, call, port + CALL_PORT_OFFSET) for call in container.get("calls", [])
        ]
        enter(topology.namespaces[target])
        listener = self._create_socket()
        listener.bind(("", port))
        if "datagram" in spec:
            spawn(self._read_datagrams, listener)
        else:
            listener.listen(self._work.get("backlog", 4096))
            for _ in range(self._work.get("workers", 1)):
                spawn(self._accept, listener)

    def start_clients(self, start_s: float, end_s: float, seed: str) -> None:
        """Send from now until `end_s`, and measure from `start_s` on."""
        spec = self._spec
        self._start_s = start_s
        self._end_s = end_s
        enter(self._topology.namespaces[spec["from"]])
        for _ in range(self._policy.get("pool", 0)):
            self._pool.put((None, 0))
        if "datagram" in spec:
            spawn(self._repeat_at_random, partial(self._send_datagram, self._create_socket()), seed)
        elif "rate" in spec:
            spawn(self._repeat_at_random, partial(spawn, self._request), seed)
        elif "streams" in self._policy:
            spawn(self._pipeline)
        else:
            for _ in range(spec.get("users", spec.get("flows", 1))):
                spawn(self._send_bulk if "bulk" in spec else self._act_as_user)

    def _is_measuring(self) -> bool:
        return self._start_s <= monotonic() < self._end_s

    def _record(self, began_s: float) -> None:
        if self._is_measuring():
            self.latencies_s.append(monotonic() - began_s)

    def _create_socket(self) -> socket.socket:
        if "datagram" in self._spec:
            return socket.socket(type=socket.SOCK_DGRAM)
        sock = socket.socket()
        algorithm = self._policy.get("congestion", "cubic")
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, algorithm.encode())
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return sock

    def _read_datagrams(self, sock: socket.socket) -> None:
        while data := sock.recv(65536):
            if self._wait_s:
                sleep(self._wait_s)
            self._record(*struct.unpack_from("d", data))

    def _accept(self, listener: socket.socket) -> None:
        serve = self._serve if "workers" in self._work else partial(spawn, self._serve)
        while True:
            with suppress(OSError):
                serve(listener.accept()[0])

    def _serve(self, plain: socket.socket) -> None:
        with self._tls[1].wrap_socket(plain, server_side=True) if self._tls else plain as sock:
            backends = {call._connect(): call for call in self._calls}
            if "bulk" in self._spec:
                while size_bytes := sock.recv_into(SINK):
                    if self._is_measuring():
                        self.bulk_bytes += size_bytes
            while True:
                _discard(sock, self._request_bytes)
                if self._wait_s:
                    sleep(self._wait_s)
                if backends:
                    self._call_in_parallel(backends)
                self._send_response(sock)
                if "workers" in self._work:
                    return

    @staticmethod
    def _call_in_parallel(backends: dict[socket.socket, Traffic]) -> None:
        missing_bytes = sum(call._response_bytes for call in backends.values())
        with selectors.DefaultSelector() as selector:
            for sock, call in backends.items():
                call._send_request(sock)
                selector.register(sock, selectors.EVENT_READ)
            while missing_bytes:
                missing_bytes -= sum(key.fileobj.recv_into(SINK) for key, _ in selector.select())

    def _connect(self) -> socket.socket:
        sock = self._create_socket()
        sock.settimeout(self._timeout_s)
        sock.connect(self._address)
        return self._tls[0].wrap_socket(sock) if self._tls else sock

    def _send_request(self, sock: socket.socket) -> None:
        sock.sendall(ZEROS[: self._request_bytes])

    def _send_response(self, sock: socket.socket) -> None:
        """Send a response. One of random size starts with the size of its rest."""
        if not self._lognormal:
            sock.sendall(ZEROS[: self._response_bytes])
            return
        variance = math.log1p(self._lognormal["cv"] ** 2)
        factor = random.lognormvariate(-variance / 2, math.sqrt(variance))
        rest = bytes(max(0, round(factor * self._response_bytes) - 4))
        sock.sendall(len(rest).to_bytes(4) + rest)

    def _read_response(self, sock: socket.socket) -> None:
        deadline_s = monotonic() + (sock.gettimeout() or math.inf)
        _discard(sock, int.from_bytes(sock.recv(4)) if self._lognormal else self._response_bytes)
        if monotonic() > deadline_s:  # A socket's timeout applies to each read.
            raise TimeoutError

    def _request(self) -> None:
        began_s = monotonic()
        has_pool = "pool" in self._policy
        sock, uses = self._pool.get() if has_pool else (None, 0)
        try:
            sock = sock or self._connect()
            if self._timeout_s:
                sock.settimeout(max(1e-6, began_s + self._timeout_s - monotonic()))
            self._send_request(sock)
            self._read_response(sock)
            self._record(began_s)
        except OSError:
            self.failure_count += self._is_measuring()
            sock = None
        if has_pool:  # A socket closes with its last reference.
            is_spent = uses + 1 == self._policy.get("requests")
            self._pool.put((None, 0) if is_spent else (sock, uses + 1))

    def _act_as_user(self) -> None:
        while monotonic() < self._end_s:
            self._request()
            if "think_time" in self._spec:
                sleep(parse_quantity(self._spec["think_time"]))

    def _pipeline(self) -> None:
        sock = self._connect()
        starts_s = deque()
        while monotonic() < self._end_s:
            while len(starts_s) < self._spec["users"]:
                starts_s.append(monotonic())
                self._send_request(sock)
            self._read_response(sock)
            self._record(starts_s.popleft())

    def _send_bulk(self) -> None:
        sock = self._connect()
        while monotonic() < self._end_s:
            sock.sendall(ZEROS[:BULK_WRITE_BYTES])

    def _send_datagram(self, sock: socket.socket) -> None:
        size_bytes = int(parse_quantity(self._spec["datagram"]))
        sock.sendto(struct.pack("d", monotonic()).ljust(size_bytes), self._address)

    def _repeat_at_random(self, action: Callable[[], None], seed: str) -> None:
        time_s = monotonic()
        generator = random.Random(seed)
        while monotonic() < self._end_s:
            time_s += generator.expovariate(parse_quantity(self._spec["rate"]))
            sleep_until(time_s)
            action()
