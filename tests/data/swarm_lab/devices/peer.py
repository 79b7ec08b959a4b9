"""Exchanges 400 B for 4 KiB. Usage: `serve PORT` or `call PORT COUNT RATE POOL HOST...`.

The client closes first. After its last request, it keeps its pool open until its input ends.
"""

import socket
import socketserver
import sys
import time

REQUEST, RESPONSE = bytes(400), bytes(4096)


class Handler(socketserver.BaseRequestHandler):
    """Serves one connection."""

    def handle(self):
        """Answer requests until the client closes the connection."""
        self.request.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while self.request.recv(len(REQUEST), socket.MSG_WAITALL):
            self.request.sendall(RESPONSE)


def call(port, count, rate, pool, hosts):
    """Send requests at a constant rate, to the hosts in turn."""
    start, kept = time.time(), []
    for index in range(count):
        time.sleep(max(0, start + index / rate - time.time()))
        if pool and len(kept) == pool:
            connection = kept.pop(0)
        else:
            address = socket.gethostbyname(hosts[index % len(hosts)])
            connection = socket.create_connection((address, port))
        connection.sendall(REQUEST)
        assert connection.recv(len(RESPONSE), socket.MSG_WAITALL) == RESPONSE
        if pool:
            kept.append(connection)
        else:
            connection.close()
    print("done", flush=True)
    sys.stdin.read()


if sys.argv[1] == "serve":
    socketserver.ThreadingTCPServer(("", int(sys.argv[2])), Handler).serve_forever()
else:
    call(*map(int, sys.argv[2:6]), sys.argv[6:])
