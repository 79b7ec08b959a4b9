"""Runs a server as PID 1 of its own process namespace, as a container does."""

from __future__ import annotations

import asyncio
import os
import shlex
import shutil
import socket
import subprocess
import tempfile
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import Any, NamedTuple

HOST = "127.0.0.1"
START_TIMEOUT_S = 120
#: The distance from the port of a proxy to that of its upstream.
UPSTREAM_PORT_OFFSET = 1000
#: Each handler adds "(" to this file when it starts, and ")" when it finishes.
HANDLER_LOG = "handlers.log"


class Server(NamedTuple):
    """A running server. `process` is its parent, which exits with its code."""

    process: asyncio.subprocess.Process
    port: int
    folder: str
    is_fastcgi: bool

    def send_signal(self, number: int) -> None:
        """Send a signal to the server's PID 1."""
        child = subprocess.check_output(["pgrep", "-P", str(self.process.pid)])
        os.kill(int(child), number)

    def read_backlog(self) -> int:
        """Return the length of the accept queue, which `ss` shows as Send-Q."""
        line = subprocess.check_output(["ss", "-Hltn", f"sport = :{self.port}"])
        return int(line.split()[2])

    def count_accepted_connections(self) -> int:
        """Return the established connections that are no longer in the accept queue."""
        port = f"sport = :{self.port}"
        established = subprocess.check_output(["ss", "-Htn", "state", "established", port])
        listeners = subprocess.check_output(["ss", "-Hltn", port]).splitlines()
        return len(established.splitlines()) - sum(int(line.split()[1]) for line in listeners)

    def pop_handler_counts(self) -> tuple[int, int]:
        """Return how many handlers have started and have finished since the last call."""
        log = Path(self.folder, HANDLER_LOG)
        marks = log.read_text()
        log.write_text("")
        return marks.count("("), marks.count(")")


@asynccontextmanager
async def run_server(entry: Mapping[str, Any], port: int) -> AsyncIterator[Server]:
    """Start an entry of `servers.yaml` in a copy of `files`, and kill it afterward."""
    socket.create_server((HOST, port)).close()  # Another listener would pass for this server.
    with tempfile.TemporaryDirectory() as folder:
        shutil.copytree(Path(__file__).with_name("files"), folder, dirs_exist_ok=True)
        os.chmod(folder, 0o755)
        Path(folder, HANDLER_LOG).touch()
        Path(folder, HANDLER_LOG).chmod(0o666)
        for name, text in entry.get("files", {}).items():
            content = text.replace("8000", str(port))
            content = content.replace("UPSTREAM", f"{HOST}:{port + UPSTREAM_PORT_OFFSET}")
            Path(folder, name).write_text(content)
        own = {"HOME": folder, "PORT": str(port), "PYTHONPATH": folder}
        command = shlex.split(entry["command"].replace("8000", str(port)))
        process = await asyncio.create_subprocess_exec(
            *("unshare", "--pid", "--fork", "--kill-child", "--mount-proc"),
            *(["tini", "--"] if entry.get("init") else []),
            *command,
            cwd=folder,
            env=os.environ | own | entry.get("environment", {}),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        try:
            await _wait_until_listening(process, port, entry["command"])
            yield Server(process, port, folder, entry.get("is_fastcgi", False))
        finally:
            with suppress(ProcessLookupError):
                process.kill()
            await process.wait()


async def _wait_until_listening(process: asyncio.subprocess.Process, port: int, name: str) -> None:
    for _ in range(5 * START_TIMEOUT_S):
        if process.returncode is not None:
            break
        with suppress(ConnectionRefusedError), socket.create_connection((HOST, port)):
            return
        await asyncio.sleep(0.2)
    raise ChildProcessError(f"The server did not start: {name}")
