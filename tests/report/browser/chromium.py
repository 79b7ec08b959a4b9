"""Controls headless Chromium through the DevTools protocol on a pipe, so no driver is needed."""

from __future__ import annotations

import contextlib
import itertools
import json
import os
import select
import shutil
import signal
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

CHROMIUM_PATH = (
    shutil.which("chromium") or shutil.which("chromium-browser") or shutil.which("google-chrome")
)
_TIMEOUT_S = 60
_FLAGS = [
    "--headless=new",
    "--no-sandbox",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-dev-shm-usage",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--remote-debugging-pipe",
    "--host-resolver-rules=MAP * ~NOTFOUND",
]


class ChromiumTab:
    """A browser tab that shows HTML documents, which it stores in `folder`."""

    def __init__(self, command_fd: int, response_fd: int, folder: Path) -> None:
        self._command_fd, self._response_fd, self._folder = command_fd, response_fd, folder
        self._buffer = b""
        self._ids = itertools.count(1)
        self._events: list[dict[str, Any]] = []
        self._session: dict[str, str] = {}
        target = self.send_command("Target.createTarget", url="about:blank")
        self._session = self.send_command("Target.attachToTarget", **target, flatten=True)
        for domain in ("Page", "Runtime", "Log", "Network"):
            self.send_command(f"{domain}.enable")

    def send_command(self, method: str, **params: Any) -> dict[str, Any]:
        """Send a DevTools command and return its result. Events are collected meanwhile."""
        command_id = next(self._ids)
        command = {"id": command_id, "method": method, "params": params, **self._session}
        unsent = json.dumps(command).encode() + b"\0"
        while unsent:
            unsent = unsent[os.write(self._command_fd, unsent) :]
        while (message := self._read_message()).get("id") != command_id:
            self._events.append(message)
        assert "error" not in message, f"{method}: {message['error']}"
        return dict(message["result"])

    def _read_message(self) -> dict[str, Any]:
        while b"\0" not in self._buffer:
            ready, _, _ = select.select([self._response_fd], [], [], _TIMEOUT_S)
            assert ready, f"Chromium did not respond within {_TIMEOUT_S} s"
            chunk = os.read(self._response_fd, 1 << 16)
            assert chunk, "Chromium exited"
            self._buffer += chunk
        message, _, self._buffer = self._buffer.partition(b"\0")
        return dict(json.loads(message))

    def evaluate(self, script: str) -> Any:
        """Return the value of a JavaScript expression, awaiting it if it is a promise."""
        response = self.send_command(
            "Runtime.evaluate", expression=script, returnByValue=True, awaitPromise=True
        )
        assert "exceptionDetails" not in response, response["exceptionDetails"]
        return response["result"].get("value")

    def open(self, document: str, size_px: tuple[int, int], color_scheme: str = "light") -> None:
        """Show a report at a (width, height), and wait until all its charts are drawn."""
        path = self._folder / f"page-{next(self._ids)}.html"
        path.write_text(document, encoding="utf-8")
        self.send_command(
            "Emulation.setDeviceMetricsOverride",
            width=size_px[0],
            height=size_px[1],
            deviceScaleFactor=1,
            mobile=False,
        )
        feature = {"name": "prefers-color-scheme", "value": color_scheme}
        self.send_command("Emulation.setEmulatedMedia", features=[feature])
        self._events.clear()
        self.send_command("Page.navigate", url=path.as_uri())
        is_drawn = f"location.href === {path.as_uri()!r} && !!document.querySelector('html.drawn')"
        deadline = time.monotonic() + _TIMEOUT_S
        while not self.evaluate(is_drawn):
            assert time.monotonic() < deadline, f"not drawn: {self.list_console_problems()}"
            time.sleep(0.05)

    def list_console_problems(self) -> list[str]:
        """Return the page's exceptions, console errors and warnings, and network requests."""
        problems = []
        for event in self._events:
            method = event.get("method")
            params = event.get("params", {})
            if method == "Runtime.exceptionThrown":
                problems.append(str(params["exceptionDetails"]))
            elif method == "Log.entryAdded" and params["entry"]["level"] in ("error", "warning"):
                problems.append(str(params["entry"]))
            elif method == "Runtime.consoleAPICalled" and params["type"] in ("error", "warning"):
                problems.append(str(params["args"]))
            elif method == "Network.requestWillBeSent":
                url = params["request"]["url"]
                if not url.startswith(("file:", "data:", "blob:", "about:")):
                    problems.append(f"requested {url}")
        return problems


@contextlib.contextmanager
def launch_chromium(folder: Path) -> Iterator[ChromiumTab]:
    """Run Chromium for the duration of a `with` block, with its profile and pages in `folder`."""
    command_read_fd, command_write_fd = os.pipe()
    response_read_fd, response_write_fd = os.pipe()
    # Chromium uses descriptors 3 and 4. dash cannot redirect descriptors above 9, so use bash.
    redirect = f'exec "$0" "$@" 3<&{command_read_fd} 4>&{response_write_fd}'
    process = subprocess.Popen(
        ["bash", "-c", redirect, str(CHROMIUM_PATH), *_FLAGS, f"--user-data-dir={folder}/profile"],
        pass_fds=(command_read_fd, response_write_fd),
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        start_new_session=True,
    )
    os.close(command_read_fd)
    os.close(response_write_fd)
    try:
        yield ChromiumTab(command_write_fd, response_read_fd, folder)
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait(20)
        os.close(command_write_fd)
        os.close(response_read_fd)
