"""The main pages open in Firefox without an error. A script in the page reports through `dump`."""

from __future__ import annotations

import json
import shutil
import socket
import subprocess
import threading
from pathlib import Path

import pytest
import uvicorn

import netsim
from netsim.report.html.documents import render_document
from netsim.report.server.app import WhatIfServer
from netsim.report.server.session import WhatIfSession
from tests.test_stored_data import STORED

FIREFOX_PATH = shutil.which("firefox") or shutil.which("firefox-esr")
pytestmark = [
    pytest.mark.full,
    pytest.mark.skipif(FIREFOX_PATH is None, reason="Firefox is not installed"),
]
TIMEOUT_S = 120
PREFERENCES = {
    "browser.dom.window.dump.enabled": True,
    "network.dns.disabled": True,
    "network.trr.mode": 5,
    "datareporting.policy.dataSubmissionEnabled": False,
}
#: It waits until the page is finished, and then opens the next one.
WATCHER = """<script>
{
  const report = (text) => dump(`page: ${text}\\n`);
  addEventListener("error", (event) => report(`error ${event.message}`));
  addEventListener("unhandledrejection", (event) => report(`error ${event.reason}`));
  addEventListener("securitypolicyviolation", (event) => report(`refused ${event.blockedURI}`));
  console.error = (...parts) => report(`error ${parts}`);
  const timer = setInterval(() => {
    if (!document.querySelector("html.drawn, body[data-stage=final]")) return;
    clearInterval(timer);
    for (const chart of document.querySelectorAll(".chart"))
      if (chart.checkVisibility() && !chart.querySelector(".main-svg")) report("empty chart");
    report("finished");
    if (NEXT) location = NEXT;
  }, 100);
}
</script>"""


def add_watcher(page: str, next_url: str = "") -> str:
    return page.replace("</head>", WATCHER.replace("NEXT", json.dumps(next_url)) + "</head>", 1)


def list_reports(url: str, count: int, folder: Path) -> list[str]:
    """Open a page, and return what the watchers say until `count` pages have finished."""
    profile = folder / "profile"
    profile.mkdir()
    lines = (f'user_pref("{key}", {json.dumps(value)});\n' for key, value in PREFERENCES.items())
    (profile / "user.js").write_text("".join(lines))
    command = [FIREFOX_PATH, "--headless", "--no-remote", "--profile", profile, url]
    reports = []
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as firefox:
        deadline = threading.Timer(TIMEOUT_S, firefox.kill)
        deadline.start()
        for line in firefox.stdout:
            if line.startswith("page: "):
                reports.append(line.removeprefix("page: ").strip())
            if reports.count("finished") == count:
                break
        deadline.cancel()
        firefox.terminate()
    return reports


def test_reports_open(tmp_path: Path) -> None:
    names = ("e30f45b6/result", "e30f45b6/sweep", "e30f45b6/fix.json")
    names += ("9767af56/comparison.json", "9767af56/purchase.json", "9767af56/forecast.json")
    url = ""
    for number, name in enumerate(names):
        file = tmp_path / f"{number}.html"
        page = render_document(netsim.load_result(STORED / name))
        file.write_text(add_watcher(page, url), encoding="utf-8")
        url = file.as_uri()

    assert list_reports(url, len(names), tmp_path) == ["finished"] * len(names)


def test_what_if_page_gets_its_answer(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    render = WhatIfSession.render_page
    monkeypatch.setattr(WhatIfSession, "render_page", lambda self: add_watcher(render(self)))
    monkeypatch.setenv("NETSIM_EFFORT", "verdict")
    app = WhatIfServer(str(STORED / "a496193b/scenario.yaml")).app
    server = uvicorn.Server(uvicorn.Config(app, log_level="critical", timeout_graceful_shutdown=1))
    with socket.create_server(("127.0.0.1", 0)) as listener:
        url = f"http://127.0.0.1:{listener.getsockname()[1]}/"
        thread = threading.Thread(target=server.run, args=([listener],))
        thread.start()
        try:
            reports = list_reports(url, 1, tmp_path)
        finally:
            server.should_exit = True
            thread.join()

    assert reports == ["finished"]
