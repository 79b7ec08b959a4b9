#!/bin/sh
# haproxy-log-analysis 6.0.0 (PyPI) analyzes HAProxy HTTP logs.
#
# Expected: `queue_peaks` lists, in chronological order, every time that requests built up in a
#   backend queue.
# Actual: Lines are ordered by second and fraction, but the fraction loses its leading zeros: .046
#   becomes .46. A request at .046 with 25 requests queued ahead of it gets the same key as a
#   request at .460 with an empty queue, and is overwritten. The same lines 100 ms later (.146 and
#   .560) show the peak of 25.
# Impact: Sizing `maxconn` or replicas from queue peaks is unreliable. Peaks in the first tenth of a
#   second are moved or lost, and that is when bursts from cron, health checks and pollers start.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
python3 -m pip install --quiet --no-compile --no-deps --target "$dir" haproxy-log-analysis==6.0.0
PYTHONPATH=$dir python3 -B - <<'PY'
from haproxy.commands import QueuePeaks
from haproxy.line import Line


def peaks(*requests):
    command = QueuePeaks()
    for milliseconds, waiting in requests:
        line = Line(
            f"Dec 20 07:30:51 lb haproxy[7]: 203.0.113.9:40000 [20/Dec/2026:07:30:51.{milliseconds}] web"
            f' app/s1 0/9/1/40/50 200 1210 - - ---- 1/1/0/0/0 0/{waiting} "GET / HTTP/1.1"'
        )
        assert line.is_valid
        command(line)
    return [peak["peak"] for peak in command.raw_results()]


early = peaks(("046", 25), ("460", 0))
later = peaks(("146", 25), ("560", 0))
print(f"25 waiting at .046, none at .460: peaks {early}; 100 ms later: peaks {later}")
assert early == []
assert later == [25]
PY
