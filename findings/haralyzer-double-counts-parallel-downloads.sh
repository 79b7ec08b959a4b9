#!/bin/sh
# haralyzer 2.4.0 (PyPI) reads HAR files. mitmproxy 11.0.2 (PyPI) is a recording proxy that writes
# them.
#
# Expected: `get_load_time()` returns the time during which anything was loading, so two parallel
#   downloads count once, as documented.
# Actual: The result is twice as long. mitmproxy records start times in microseconds. haralyzer
#   steps through each request in 1 ms increments and counts the distinct timestamps. The timestamps
#   of two requests only coincide if both started at the same microsecond within a millisecond.
# Impact: If you compare pages or derive a load from such recordings, a page appears slower the more
#   it loads in parallel.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
python3 -m venv env
env/bin/pip install -q haralyzer==2.4.0 mitmproxy==11.0.2
env/bin/python - <<'PYTHON'
from haralyzer import HarParser
from mitmproxy.addons.savehar import SaveHar
from mitmproxy.test import tflow, tutils


def loads(*began: float) -> tuple[float, float]:
    """Return the elapsed and the summed load time, in ms, of downloads with these start times."""
    flows = [
        tflow.tflow(
            req=tutils.treq(timestamp_start=at, timestamp_end=at),
            resp=tutils.tresp(timestamp_start=at + 1, timestamp_end=at + 2),
        )
        for at in began
    ]
    (page,) = HarParser(SaveHar().make_har(flows)).pages
    return page.get_load_time(), page.get_load_time(asynchronous=False)


together, apart = loads(1700000000.000, 1700000000.001), loads(1700000000.0, 1700000000.0005)
print("a millisecond apart, and half of one:", together, apart)
assert together == (4001, 8000)
assert apart == (8000, 8000)
PYTHON
