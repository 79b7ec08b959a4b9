"""Servers, clients and DNS queries in the network namespaces of containers and nodes.

The lab's own process opens all sockets, so the containers need no programs. A namespace is given by
the path of its file, such as `/proc/PID/ns/net`.
"""

from __future__ import annotations

import errno
import os
import socket
import struct
import threading
from contextlib import suppress

from validation.namespaces import restore_namespace

Address = tuple[str, int]

TIMEOUT_S = 4
EMBEDDED_DNS = ("127.0.0.11", 53)
#: A request begins with the number of bytes that follow, and the size of the response.
_HEADER = struct.Struct(">II")
_GREETING_BYTES = 32


def open_socket(namespace: str, kind: int = socket.SOCK_STREAM) -> socket.socket:
    """Return a new socket of a namespace."""
    with open("/proc/thread-self/ns/net") as home, open(namespace) as other:
        restore_namespace(other.fileno())
        if not os.path.samefile("/proc/thread-self/ns/net", namespace):
            raise OSError(f"cannot enter {namespace}")
        try:
            return socket.socket(socket.AF_INET, kind)
        finally:
            restore_namespace(home.fileno())


def serve(namespace: str, port: int) -> socket.socket:
    """Start a server that tells each client the address at which it arrived. Return its socket."""
    listener = open_socket(namespace)
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    listener.bind(("", port))
    listener.listen(200)
    threading.Thread(target=_accept, args=(listener,), daemon=True).start()
    return listener


def _accept(listener: socket.socket) -> None:
    with suppress(OSError):
        while True:
            connection, _ = listener.accept()
            threading.Thread(target=_answer, args=(connection,), daemon=True).start()


def _answer(connection: socket.socket) -> None:
    with connection, suppress(OSError):
        connection.sendall(connection.getsockname()[0].encode().ljust(_GREETING_BYTES))
        while True:
            request_bytes, response_bytes = _HEADER.unpack(_receive(connection, _HEADER.size))
            _receive(connection, request_bytes)
            connection.sendall(bytes(response_bytes))


def _receive(connection: socket.socket, size_bytes: int) -> bytes:
    data = b""
    while len(data) < size_bytes:
        part = connection.recv(size_bytes - len(data))
        if not part:
            raise ConnectionResetError
        data += part
    return data


def connect(namespace: str, address: Address) -> tuple[socket.socket, str]:
    """Return a connection, and the server's own address for it. Raises OSError if it fails."""
    connection = open_socket(namespace)
    connection.settimeout(TIMEOUT_S)
    try:
        connection.connect(address)
        return connection, _receive(connection, _GREETING_BYTES).decode().strip()
    except OSError:
        connection.close()
        raise


def exchange(connection: socket.socket, request_bytes: int = 1, response_bytes: int = 1) -> str:
    """Send a request, and return "works", "timeout" or "reset"."""
    try:
        connection.sendall(_HEADER.pack(request_bytes, response_bytes) + bytes(request_bytes))
        _receive(connection, response_bytes)
    except ConnectionError:
        return "reset"
    except OSError:
        return "timeout"
    return "works"


def describe_error(error: OSError) -> str:
    """Return how a connection attempt failed: "refused", "no route" or "timeout"."""
    if isinstance(error, ConnectionError):
        return "refused"
    return "no route" if error.errno in (errno.ENETUNREACH, errno.EHOSTUNREACH) else "timeout"


def resolve(namespace: str, name: str) -> str | None:
    """Return the address that Docker's DNS server gives a container for a name, if any."""
    header = struct.pack(">6H", 1, 0x100, 1, 0, 0, 0)
    question = bytes([len(name)]) + name.encode() + struct.pack(">B2H", 0, 1, 1)
    with open_socket(namespace, socket.SOCK_DGRAM) as client:
        client.settimeout(TIMEOUT_S)
        try:
            client.connect(EMBEDDED_DNS)
            client.send(header + question)
            response = client.recv(4096)
        except OSError:
            return None
    (record_count,) = struct.unpack_from(">H", response, 6)
    return socket.inet_ntoa(response[-4:]) if record_count else None
