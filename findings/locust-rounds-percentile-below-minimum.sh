#!/bin/sh
# locust 2.32.4 (PyPI) is a load generator.
#
# Expected: If each of 1,000 requests took 1,049 ms, the 99th percentile is 1,049 ms. At the least,
#   it is not below the minimum.
# Actual: Percentiles are computed from response times that are rounded to two significant digits
#   from one second up. The p99 is 1,000 ms, which is less than the fastest request. The mean,
#   minimum and maximum next to it are not rounded, and the median is clamped to the minimum and
#   maximum.
# Impact: A threshold such as "p99 at most 1 s" passes in CI although no request met it. Comparing a
#   prediction with a measured p99 shows a spurious error of up to 5%.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
python3 -m venv "$dir/venv"
"$dir/venv/bin/pip" install --quiet --no-compile locust==2.32.4
"$dir/venv/bin/python" -B - <<'PY'
from locust.stats import RequestStats

stats = RequestStats()
for _ in range(1000):
    stats.log_request("GET", "/", 1049, 100)
found = stats.get("/", "GET")
p99 = found.get_response_time_percentile(0.99)
print(f"shortest {found.min_response_time} ms, mean {found.avg_response_time:g} ms, median {found.median_response_time} ms, p99 {p99} ms")
assert (found.min_response_time, found.median_response_time, p99) == (1049, 1049, 1000)
PY
