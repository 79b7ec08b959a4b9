#!/bin/sh
# haproxy-log-analysis 6.0.0 (PyPI) analyzes HAProxy HTTP logs.
#
# Expected: A request that hangs until HAProxy times out counts as slow. According to the
#   documentation, `slow_requests_counter` counts requests that took 1 s or more.
# Actual: When a request hits `timeout server`, HAProxy logs a response time of -1 because there was
#   no response. The 30 s appear only in the total time. The package uses the -1, so the request is
#   not counted as slow and is left out of the average. The more requests hang, the better the
#   service looks.
# Impact: These numbers are misleading for monitoring backends or as service times for capacity
#   planning.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
python3 -m pip install --quiet --no-compile --no-deps --target "$dir" haproxy-log-analysis==6.0.0
PYTHONPATH=$dir python3 -B - <<'PY'
from haproxy.commands import AverageResponseTime, SlowRequestsCounter
from haproxy.line import Line

HEAD = "Dec 20 07:30:51 lb haproxy[7]: 203.0.113.9:40000 [20/Dec/2026:07:30:51.100] web "
LINES = [  # TR/Tw/Tc/Tr/Ta, status, size, cookies, termination state
    HEAD + 'app/s1 0/0/1/40/41 200 1210 - - ---- 1/1/0/0/0 0/0 "GET /a HTTP/1.1"',
    HEAD + 'app/s1 0/0/1/900/901 200 1210 - - ---- 1/1/0/0/0 0/0 "GET /b HTTP/1.1"',
    HEAD + 'app/s1 0/0/1/-1/30001 504 198 - - sH-- 1/1/0/0/0 0/0 "GET /c HTTP/1.1"',
]
slow, average = SlowRequestsCounter(), AverageResponseTime()
for text in LINES:
    line = Line(text)
    assert line.is_valid
    slow(line)
    average(line)
print(f"requests of 41, 901 and 30001 ms: {slow.raw_results()} slow, {average.raw_results()} ms on average")
assert slow.raw_results() == 0
assert average.raw_results() == 470.0
PY
