#!/bin/sh
# playwright 1.66.1 (PyPI) automates browsers and records their requests as HAR. This script needs
# Chromium (Debian package chromium).
#
# Expected: For plain HTTP, timings.ssl is -1, as HAR 1.2 specifies. With TLS, the ssl time is
#   included in connect.
# Actual: Every request that opens a connection has an ssl time of more than 1 ms, which also
#   exceeds its entire connect time. The browser's -1 for "TLS did not start" is treated as a
#   timestamp and subtracted.
# Impact: Computing the round-trip time as connect minus ssl gives negative values, and TLS appears
#   to cost 1 ms on connections that do not use it.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
python3 -m venv "$dir/venv"
"$dir/venv/bin/pip" install --quiet --disable-pip-version-check playwright==1.66.1
CHROMIUM=$(command -v chromium) "$dir/venv/bin/python" - "$dir/page.har" <<'PY'
import json
import os
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from playwright.sync_api import sync_playwright


class Page(BaseHTTPRequestHandler):  # HTTP/1.0, so each request opens a connection.
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()
        self.wfile.write(b"<p>plain")

    def log_message(self, *_):
        pass


server = ThreadingHTTPServer(("127.0.0.1", 0), Page)
threading.Thread(target=server.serve_forever, daemon=True).start()
url = f"http://127.0.0.1:{server.server_port}/"
with sync_playwright() as play:
    browser = play.chromium.launch(executable_path=os.environ["CHROMIUM"], args=["--no-sandbox"])
    context = browser.new_context(record_har_path=sys.argv[1])
    page = context.new_page()
    page.goto(url)
    for k in range(5):
        page.evaluate(f"fetch('/{k}').then(answer => answer.text())")
    context.close()
    browser.close()
with open(sys.argv[1]) as file:
    timings = [one["timings"] for one in json.load(file)["log"]["entries"]]
opened = [one for one in timings if one["connect"] > 0]
for one in opened:
    print("plain HTTP, ms: connect", one["connect"], "of which ssl", one["ssl"])
assert len(opened) >= 3
assert all(one["ssl"] > max(1, one["connect"]) for one in opened)
PY
