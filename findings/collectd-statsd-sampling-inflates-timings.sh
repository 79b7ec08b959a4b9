#!/bin/sh
# The statsd plugin of collectd 5.12.0 (Debian bookworm) receives request timings, here from the
# client statsd 4.0.1 (PyPI).
#
# Expected: `timing("web", 20, rate=0.1)` sends one timing in ten to save network traffic. The value
#   sent is still 20 ms, so the median and maximum stay at 20 ms. At most the count is multiplied by
#   ten, as StatsD itself does.
# Actual: The plugin divides the timing by the sample rate and leaves the count unchanged. The same
#   requests are reported as taking 200 ms.
# Impact: A service appears ten times slower as soon as you enable sampling, or when you compare it
#   with a service that does not sample, although its latency has not changed.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
apt-get -qq -o APT::Sandbox::User=root download collectd-core=5.12.0-14
dpkg -x collectd-core_*.deb "$dir"
python3 -m pip install --quiet --no-compile --no-deps --target "$dir/client" statsd==4.0.1
PYTHONPATH=$dir/client python3 -B - <<'PY'
import pathlib
import random
import socket
import subprocess
import time

import statsd

here = pathlib.Path.cwd()
with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
    probe.bind(("127.0.0.1", 0))
    port = probe.getsockname()[1]
(here / "collectd.conf").write_text(f"""
Hostname "host"
Interval 1
BaseDir "{here}"
PIDFile "{here}/pid"
PluginDir "{here}/usr/lib/collectd"
TypesDB "{here}/usr/share/collectd/types.db"
LoadPlugin csv
<Plugin csv>
  DataDir "{here}/csv"
</Plugin>
LoadPlugin statsd
<Plugin statsd>
  Host "127.0.0.1"
  Port "{port}"
  TimerPercentile 50
  TimerUpper true
</Plugin>
""")
random.seed(1)  # The client samples timings at random.


def seen(requests, what):
    """Return the values that collectd has written for a timer and statistic, in ms."""
    for file in here.glob(f"csv/host/statsd/latency-{requests}-{what}-*"):
        values = [line.split(",")[1] for line in file.read_text().splitlines()[1:]]
        return [round(1000 * float(value)) for value in values if value != "nan"]
    return []


daemon = subprocess.Popen(["usr/sbin/collectd", "-f", "-C", "collectd.conf"])
try:
    client = statsd.StatsClient("127.0.0.1", port)
    end = time.monotonic() + 30
    while not (seen("all", "upper") and seen("sampled", "upper")) and time.monotonic() < end:
        for _ in range(100):
            client.timing("all", 20)
            client.timing("sampled", 20, rate=0.1)
        time.sleep(0.5)
finally:
    daemon.terminate()
    daemon.wait()
found = {requests: (seen(requests, "percentile-50")[0], seen(requests, "upper")[0]) for requests in ("all", "sampled")}
for requests, (median, longest) in found.items():
    print(f"{requests}: median {median} ms, longest {longest} ms")
assert found == {"all": (20, 20), "sampled": (200, 200)}
PY
