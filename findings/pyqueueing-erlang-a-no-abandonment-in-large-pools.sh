#!/bin/sh
# pyqueueing 0.1.1 (PyPI) provides formulas for worker pools whose callers abandon the queue (Erlang
# A).
#
# Expected: If the load is 10% above capacity and callers wait for one mean service time on average,
#   about 9% abandon the queue, with 50 workers or with 550.
# Actual: With 500 workers or more, no caller abandons and utilization is 110%. The sum over states
#   stops at 500 callers in the system, including those in service, so a large pool has no queue.
# Impact: Web servers have hundreds of threads and connections. A pool that loses a tenth of its
#   callers is reported as losing none.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
python3 -m pip install --quiet --no-compile --no-deps --target "$dir" pyqueueing==0.1.1 numpy==2.4.6 scipy==1.17.1
PYTHONPATH=$dir python3 -B - <<'PY'
from math import exp, log

from pyqueueing import ErlangA


def lost(workers, load, states=4000):
    """Return the fraction of callers who abandon, from the birth-death balance equations."""
    logs = [0.0]
    for callers in range(1, states):  # Every caller, in service or waiting, leaves at rate 1.
        logs.append(logs[-1] + log(load / callers))
    weights = [exp(one - max(logs)) for one in logs]
    waiting = sum(max(0, callers - workers) * weight for callers, weight in enumerate(weights))
    return waiting / sum(weights) / load


for workers in (50, 400, 550):
    load = 1.1 * workers
    pool = ErlangA(arrival_rate=load, service_rate=1, servers=workers, patience_rate=1)
    print(f"{workers} workers: {pool.prob_abandon():.4f} give up, true {lost(workers, load):.4f}, busy {pool.utilization():.3f}")
    if workers == 50:
        assert abs(pool.prob_abandon() - lost(workers, load)) < 1e-6
    if workers == 550:
        assert pool.prob_abandon() == 0 and abs(pool.utilization() - 1.1) < 1e-9
        assert 0.09 < lost(workers, load) < 0.1
PY
