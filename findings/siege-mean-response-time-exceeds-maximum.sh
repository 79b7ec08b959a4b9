#!/bin/sh
# siege 4.0.7 (Debian bookworm) is an HTTP load generator.
#
# Expected: `response_time` is the mean request duration, so it lies between the shortest and the
#   longest.
# Actual: For 8 requests that failed after 0.5 s and 2 that succeeded immediately, the mean is 2.0 s
#   although the longest took 0.5 s. The total time of all requests is divided by the number of
#   successful ones.
# Impact: When a server is overloaded or has lost a backend, the successful requests appear slower
#   the more requests fail.
set -eu
dir=$(mktemp -d)
trap 'kill "$server" 2> /dev/null || true; rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
server=
apt-get -qq -o APT::Sandbox::User=root download siege=4.0.7-1+b1
dpkg -x siege_*.deb "$dir"
cat > serve.py <<'PYTHON'
import time
from http.server import BaseHTTPRequestHandler, HTTPServer


class Answers(BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/fails":
            time.sleep(0.5)
        self.send_response(500 if self.path == "/fails" else 200)
        self.send_header("Content-Length", "0")
        self.end_headers()


server = HTTPServer(("127.0.0.1", 0), Answers)
open("port", "w").write(str(server.server_port))
server.serve_forever()
PYTHON
python3 serve.py 2> /dev/null &
server=$!
while ! [ -s port ]; do sleep 0.1; done
for path in fails fails fails fails works; do echo "http://127.0.0.1:$(cat port)/$path"; done > urls
HOME=$dir usr/bin/siege -j -c 1 -r 10 -f urls 2> /dev/null | sed '1,/^{/{/^{/!d}' | tee reported.json
python3 - <<'PYTHON'
import json

reported = json.load(open("reported.json"))
assert (reported["successful_transactions"], reported["failed_transactions"]) == (2, 8)
assert 0.4 < reported["longest_transaction"] < 1
assert reported["response_time"] > 1.9
PYTHON
