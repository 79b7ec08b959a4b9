"""A mock engine on loopback, which stores what `docker stack deploy` posts and lists it again."""

from __future__ import annotations

import json
import re
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import urlparse


class MockEngine(ThreadingHTTPServer):
    """A manager that accepts every spec, and has every external network, config and secret."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.url = f"tcp://127.0.0.1:{self.server_address[1]}"
        self.services: list[dict[str, Any]] = []
        self.networks: dict[str, dict[str, Any]] = {}
        self.stores: dict[str, list[dict[str, Any]]] = {"secrets": [], "configs": []}

    def reset(self) -> None:
        """Forget the last deployment."""
        for each in (self.services, self.networks, *self.stores.values()):
            each.clear()

    def answer(self, path: str, body: Any) -> tuple[int, Any]:
        """Return the status and the JSON for a request. Only a POST has a body."""
        kind, _, name = path.strip("/").partition("/")
        if kind == "info":
            return 200, {"Swarm": {"ControlAvailable": True, "LocalNodeState": "active"}}
        if kind == "networks" and name:
            network = body or {"Name": name, "Driver": "overlay"}
            name = network["Name"]
            return 200, self.networks.setdefault(name, network | {"Id": name, "Scope": "swarm"})
        if body is not None:
            item = {"ID": body["Name"], "Spec": body}
            self.stores.get(kind, self.services).append(item)
            return 201, item
        if kind in self.stores:
            return (404, {"message": "not found"}) if name else (200, self.stores[kind])
        return 200, []


class _Handler(BaseHTTPRequestHandler):
    server: MockEngine

    def do_GET(self) -> None:
        content = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        path = re.sub(r"^/v[\d.]+", "", urlparse(self.path).path)
        status, answer = self.server.answer(path, json.loads(content) if content else None)
        text = json.dumps(answer).encode()
        self.send_response(status)
        self.send_header("Api-Version", "1.50")
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(text)

    do_HEAD = do_POST = do_GET  # noqa: N815 - The names that http.server calls.

    def log_message(self, *args: Any) -> None:
        pass


@contextmanager
def serve_engine() -> Iterator[MockEngine]:
    """Run a mock engine in a thread."""
    with MockEngine() as engine:
        threading.Thread(target=engine.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield engine
        finally:
            engine.shutdown()
