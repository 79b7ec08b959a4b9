"""Measures the limit on open files that servers set for themselves.

Usage: `python -m validation.applications.open_files [NAME...] > tests/data/open_files.json`

Each server of `open_files.yaml` must be on the PATH. It starts with its default settings and with
Docker's soft limit, as a user without privileges. Once it accepts connections, the script reads the
highest soft limit of its processes. It needs Linux.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import resource
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path

import yaml

#: The soft limit of a container since Docker Engine 29.
DEFAULT_SOFT_LIMIT = 1024
ADDRESS = ("127.0.0.1", 18080)
START_TIMEOUT_S = 60
#: The time for a server to start its workers after it has opened its port, or for them to exit.
SETTLING_TIME_S = 1


def measure_soft_limit(command: str, files: Mapping[str, str]) -> int:
    """Start a server in a directory with `files`, and return the limit that it ends up with."""
    socket.create_server(ADDRESS).close()  # Another listener would pass for this server.
    user = "nobody" if os.getuid() == 0 else None
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o777)
        for name, text in files.items():
            Path(folder, name).write_text(text)
            Path(folder, name).chmod(0o666)
        server = subprocess.Popen(
            ["sh", "-c", f"ulimit -Sn {DEFAULT_SOFT_LIMIT} && {command}"],
            cwd=folder,
            env={"PREFIX": "", **os.environ, "HOME": folder},
            stdout=sys.stderr,
            user=user,
        )
        try:
            _wait_until_listening(server)
            return max(map(_read_soft_limit, _iter_process_tree(server.pid)))
        finally:
            for pid in list(_iter_process_tree(server.pid)):
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            server.wait()
            time.sleep(SETTLING_TIME_S)


def _wait_until_listening(server: subprocess.Popen[bytes]) -> None:
    deadline = time.monotonic() + START_TIMEOUT_S
    while server.poll() is None and time.monotonic() < deadline:
        with suppress(ConnectionRefusedError), socket.create_connection(ADDRESS):
            time.sleep(SETTLING_TIME_S)
            return
        time.sleep(0.1)
    raise SystemExit(f"The server did not start: {server.args!r}")


def _iter_process_tree(root: int) -> Iterator[int]:
    yield root
    children = subprocess.run(["pgrep", "-P", str(root)], capture_output=True, check=False)
    for child in children.stdout.split():
        yield from _iter_process_tree(int(child))


def _read_soft_limit(pid: int) -> int:
    limits = Path(f"/proc/{pid}/limits").read_text()
    return int(re.findall(r"Max open files +(\d+)", limits)[0])


def _read_version(command: str) -> str:
    output = subprocess.run(["sh", "-c", command], capture_output=True, text=True, check=True)
    return str(re.findall(r"\d+(?:\.\d+)+", output.stdout + output.stderr)[0])


def main() -> None:
    """Measure the servers that are named, or all of them, and print the result as JSON."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*")
    table = yaml.safe_load(Path(__file__).with_suffix(".yaml").read_text())
    servers = {}
    for name in parser.parse_args().names or table["servers"]:
        commands = table["servers"][name]
        servers[name] = {
            "version": _read_version(commands["version"]),
            "soft_limit": measure_soft_limit(commands["start"], table["files"]),
        }
    hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    started_with = {"soft_limit": DEFAULT_SOFT_LIMIT, "hard_limit": hard_limit}
    print(json.dumps({"started_with": started_with, "servers": servers}, indent=2))


if __name__ == "__main__":
    main()
