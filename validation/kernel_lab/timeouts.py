"""Checks whether kept connections fail because their retransmission timeouts have grown.

It runs a scenario with a pool, and reads the timeouts of both sockets before each request.

Usage, as root: `python -m validation.kernel_lab.timeouts SCENARIO [SEED]`
"""

from __future__ import annotations

import argparse
import json
import os
import socket
import struct
from contextlib import suppress
from pathlib import Path

from validation.kernel_lab import trial
from validation.kernel_lab.topology import isolate
from validation.kernel_lab.traffic import Traffic

#: The fields `tcpi_rto` and `tcpi_rtt` of struct tcp_info, in microseconds.
TCP_INFO = struct.Struct("8xI56xI")
#: A timeout counts as grown if it exceeds the smoothed RTT by more than 200 ms and some rounding.
MAX_PLAIN_MARGIN_US = 220_000


def has_grown_timeout(sock: socket.socket) -> bool:
    """Return whether a socket's timeout has a variance term or a backoff."""
    data = sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, TCP_INFO.size)
    timeout_us, rtt_us = TCP_INFO.unpack(data)
    return timeout_us - rtt_us > MAX_PLAIN_MARGIN_US


#: The requests on used connections, and their failures, by whether a timeout had grown.
counts = {kind: {"requests": 0, "failed": 0} for kind in ("plain", "grown")}


class WatchedTraffic(Traffic):
    """Counts the requests and failures on connections with plain and with grown timeouts."""

    _server_sockets: dict[int, socket.socket] = {}  # noqa: RUF012 - by the client's port
    _kinds: dict[int, str] = {}  # noqa: RUF012

    def _send_response(self, sock: socket.socket) -> None:
        self._server_sockets[sock.getpeername()[1]] = sock
        super()._send_response(sock)

    def _send_request(self, sock: socket.socket) -> None:
        port = sock.getsockname()[1]
        if port in self._server_sockets and self._is_measuring():
            with suppress(OSError):
                has_grown = any(map(has_grown_timeout, (sock, self._server_sockets[port])))
                self._kinds[port] = "grown" if has_grown else "plain"
                counts[self._kinds[port]]["requests"] += 1
        super()._send_request(sock)

    def _read_response(self, sock: socket.socket) -> None:
        port = sock.getsockname()[1]
        kind = self._kinds.pop(port, None)
        try:
            super()._read_response(sock)
        except OSError:
            self._server_sockets.pop(port, None)
            if kind:
                counts[kind]["failed"] += 1
            raise


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("scenario", type=Path)
    parser.add_argument("seed", nargs="?", default="1")
    arguments = parser.parse_args()
    isolate()
    trial.wake_promptly()
    result = trial.measure(arguments.scenario, arguments.seed, WatchedTraffic)
    print(json.dumps(result | counts), flush=True)
    os._exit(0)  # The servers never end.
