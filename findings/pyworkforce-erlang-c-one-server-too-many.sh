#!/bin/sh
# pyworkforce 0.5.1 (PyPI) sizes server pools with the Erlang C formula.
#
# Expected: `required_positions` returns the smallest number of servers that meets the service
#   level, as any Erlang C table does.
# Actual: The search starts at round(load + 1) instead of the smallest stable pool, floor(load) + 1.
#   At 2.6 Erlang it never tries 3 servers, although its own formula gives 98.6% for 3, and it
#   returns 4 for a target of 80%. At 2.4 Erlang it is correct. The error occurs whenever the
#   fractional part of the load is above one half and the allowed wait is a few service times, which
#   is typical of queued jobs rather than calls.
# Impact: Worker pools are oversized, here by a third, and a load of 2.6 appears to need the same
#   pool as 3.4.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
python3 -m pip install --quiet --no-compile --no-deps --target "$dir" \
    pyworkforce==0.5.1 joblib==1.4.2 numpy==2.4.6
PYTHONPATH=$dir python3 -B - <<'PY'
import os
import sys
from math import exp, factorial
from types import ModuleType

# Bypass the package's __init__, which imports schedulers that need pandas and OR-Tools.
sys.modules["pyworkforce"] = package = ModuleType("pyworkforce")
package.__path__ = [os.environ["PYTHONPATH"] + "/pyworkforce"]
from pyworkforce.queuing import ErlangC  # noqa: E402


def within(load, servers, wait):
    """Return the fraction that waits at most `wait` service times, by the Erlang C definition."""
    queue = load**servers / factorial(servers) * servers / (servers - load)
    waits = queue / (sum(load**k / factorial(k) for k in range(servers)) + queue)
    return 1 - waits * exp(-(servers - load) * wait)


for load, right, answered in ((2.4, 3, 3), (2.6, 3, 4), (3.4, 4, 4)):
    pool = ErlangC(transactions=load, aht=1, interval=1, asa=10)
    wanted = pool.required_positions(service_level=0.8)["positions"]
    exact = within(load, right, 10)
    print(f"{load} Erlang: {right} servers serve {exact:.1%} in time, 80 % are asked for; answer: {wanted}")
    assert exact > 0.8 and abs(pool.service_level(right) - exact) < 1e-9
    assert right - 1 < load < right  # With one server fewer, the queue would be unstable.
    assert wanted == answered
PY
