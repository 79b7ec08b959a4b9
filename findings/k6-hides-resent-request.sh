#!/bin/sh
# k6 1.2.3 (conda-forge) reports failed requests, and splits each duration into sending, waiting and
# receiving. Here a server works on a GET for 1 s, and then closes the kept connection without a
# response, as a worker does that is stopped.
#
# Expected: The request counts as failed. If not, the server's second counts as waiting.
# Actual: k6 sends the request again, and reports one success. The server's second is booked as
#   http_req_sending, and http_req_waiting has only the few milliseconds of the second attempt.
# Impact: A load test during a restart shows no errors and a short time to first byte. The server gets
#   more requests than k6 counts, and the delay looks like a slow upload.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
micromamba create -q -y -p "$dir/env" -c conda-forge k6=1.2.3 >/dev/null
python3 - <<'PY'
import http.server, json, subprocess, threading, time
from pathlib import Path

paths = []

class Backend(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        paths.append(self.path)
        if len(paths) == 2:
            time.sleep(1)
            self.close_connection = True
        else:
            self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\ndone")

backend = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Backend)
threading.Thread(target=backend.serve_forever, daemon=True).start()
Path("test.js").write_text("""import http from "k6/http";
export default function () {
  http.get("http://127.0.0.1:%d/first");
  http.get("http://127.0.0.1:%d/second");
}
""" % (backend.server_port, backend.server_port))
command = "env/bin/k6 run --quiet --no-usage-report --summary-export summary.json test.js"
subprocess.run(command.split(), check=True, stdout=subprocess.DEVNULL)
metrics = json.loads(Path("summary.json").read_text())["metrics"]
counted = metrics["http_reqs"]["count"]
failed = metrics["http_req_failed"]["value"]
sending_ms = metrics["http_req_sending"]["max"]
waiting_ms = metrics["http_req_waiting"]["max"]
print(f"the server got {len(paths)} requests, and k6 counted {counted} with {failed:.0%} failed")
print(f"longest sending: {sending_ms:.0f} ms, longest waiting: {waiting_ms:.0f} ms")
assert (len(paths), counted, failed) == (3, 2, 0)
assert waiting_ms < 500 < sending_ms
PY
