#!/bin/sh
# aioprometheus 23.12.0 (PyPI) exposes an application's metrics to Prometheus.
#
# Expected: A Summary of 100 requests that took 1, 2, ... 100 ms reports a median of about 50 ms and
#   a p99 of about 99 ms. The promised rank error is 5 in 100 for the median and 1 in 1000 for the
#   p99.
# Actual: It reports a median of 27 ms and a p99 of 51 ms. The error shrinks with more observations,
#   but after 5,000 shuffled values the p99 is still 9% too low. The count and sum are correct.
# Impact: An alert such as "p99 below 60 ms" sees only half of the real latency right after each
#   release, when the summary starts empty.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
python3 -m pip install --quiet --no-compile --no-deps --target "$dir" \
    aioprometheus==23.12.0 quantile-python==1.1 orjson==3.10.12
PYTHONPATH=$dir python3 -B - <<'PY'
import random

from aioprometheus import Summary


def seen(name, times_ms):
    summary = Summary(name, "Time of requests in ms")
    for time_ms in times_ms:
        summary.observe({"service": "web"}, time_ms)
    return dict(summary.get({"service": "web"}))


few = seen("few", range(1, 101))
print("1 to 100 ms:", few)
assert (few[0.5], few[0.99]) == (27, 51)
assert (few["count"], few["sum"]) == (100, 5050)

times_ms = [time_ms / 50 for time_ms in range(1, 5001)]
random.Random(1).shuffle(times_ms)
many = seen("many", times_ms)
print("5000 times from 0 to 100 ms, mixed:", many)
assert 85 < many[0.99] < 95
PY
