"""Fake Docker daemons that replay recorded API responses on a local socket."""

from __future__ import annotations

import json
import re
import socket
import socketserver
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from typing import Any

from tests.helpers import REPO_ROOT

VERSIONS = ("20.10.24", "28.5.2", "29.7.2")


class FakeDaemon(socketserver.ThreadingTCPServer):
    """A daemon that replays responses, logs requests, and fails after `max_requests`."""

    daemon_threads = True

    def __init__(self, path: Path, responses: dict[str, list[Any]], until: int = 10**9) -> None:
        if sys.platform == "linux":
            self.address_family = socket.AF_UNIX
            super().__init__(str(path), ReplayHandler)
            self.url = f"unix://{path}"
        else:  # Windows has no Unix sockets, and temporary paths on macOS are too long for them.
            super().__init__(("127.0.0.1", 0), ReplayHandler)
            self.url = f"tcp://127.0.0.1:{self.server_address[1]}"
        self.responses = responses
        self.max_requests = until
        self.requests = list[str]()
        self.times: dict[str, int] = {}
        self.name = path.stem


class ReplayHandler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        server: Any = self.server
        path = re.sub(r"^/v1\.\d+", "", self.path).partition("?")[0]
        server.requests.append(f"{self.command} {path}")
        if len(server.requests) > server.max_requests:
            self.close_connection = True
            return
        said = server.responses.get(path)
        count = server.times[path] = server.times.get(path, 0) + 1
        body = {"message": "no such thing"} if said is None else said[min(count, len(said)) - 1]
        refused = isinstance(body, dict) and set(body) == {"status", "body"}
        status, body = (body["status"], body["body"]) if refused else (200 if said else 404, body)
        if path == "/containers/json":
            body = [item for item in body if item["State"] == "running"]
        text = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    do_POST = do_PUT = do_DELETE = do_GET  # noqa: N815 - The names that http.server calls.

    def address_string(self) -> str:
        return "socket"

    def log_message(self, *args: object) -> None:
        pass


def load_api_recording(version: str) -> dict[str, Any]:
    """Load the API responses of a three-node swarm and its containers' true usage."""
    data: dict[str, Any] = json.loads(
        (REPO_ROOT / "tests" / "data" / "api" / f"{version}.json").read_text()
    )
    return data


@contextmanager
def serve_daemons(
    folder: Path, data: dict[str, Any], until: dict[str, int] | None = None
) -> Iterator[list[FakeDaemon]]:
    """Serve each node of a recording on a socket in `folder`."""
    servers = [
        FakeDaemon(folder / f"{name}.sock", responses, (until or {}).get(name, 10**9))
        for name, responses in data["nodes"].items()
    ]
    for item in servers:
        threading.Thread(target=item.serve_forever, args=(0.02,), daemon=True).start()
    try:
        yield servers
    finally:
        for item in servers:
            item.shutdown()
            item.server_close()


SECRET = "PLANTED"


def host_options(servers: list[Any]) -> list[str]:
    """Return the `--host` options for the given daemons."""
    return [part for item in servers for part in ("--host", item.url)]


def plant_secrets(data: dict[str, Any]) -> None:
    """Add a secret to every place in the API responses where users put secrets."""
    for responses in data["nodes"].values():
        for service in responses.get("/services", [[]])[0]:
            container = service["Spec"]["TaskTemplate"]["ContainerSpec"]
            container["Env"] = [
                *container.get("Env", ()),
                f"DB_PASSWORD={SECRET}",
                f"DATABASE_URL=postgres://shop:{SECRET}@db:5432/{SECRET}?password={SECRET}",
            ]
            container["Args"] += [
                f"--token={SECRET}",
                f"http://{SECRET}:{SECRET}@api:7000/{SECRET}",
            ]
            container["Healthcheck"] = {
                "Test": ["CMD-SHELL", f"curl -u a:{SECRET} api"],
                "Interval": 10**10,
            }
            labels = service["Spec"]["Labels"]
            labels["traefik.http.middlewares.auth.basicauth.users"] = f"admin:{SECRET}"
            labels["traefik.http.routers.web.middlewares"] = labels["note"] = SECRET
        for node in responses["/nodes"][0] if isinstance(responses["/nodes"][0], list) else ():
            node["Spec"]["Labels"] |= {"api-token": SECRET, "password": SECRET}
            node["Description"]["Engine"]["Labels"] |= {"registry_auth": SECRET}
        for box in responses["/containers/json"][0]:
            box["Labels"]["key"] = box["Command"] = SECRET
