#!/bin/sh
# most-queue 2.9 (PyPI) provides queueing formulas and simulations.
#
# Expected: MMnrCalc, the formula for n servers with r queue slots, returns the mean wait of an
#   accepted request, as the package's own simulation of that queue does. The wait grows with load,
#   up to that of a permanently full queue.
# Actual: The wait is averaged over all requests, including those rejected because the queue was
#   full. With 3 servers, a service time of 1 s and 5 slots, the formula gives 0.16 s at 30 req/s,
#   while accepted requests wait 1.6 s. It reports a longer wait at 6 req/s.
# Impact: If you choose a queue length with this formula, the service looks faster the more requests
#   it rejects.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
python3 -m pip install --quiet --no-compile --no-deps --target "$dir" \
    most-queue==2.9 numpy==2.4.6 scipy==1.17.1 tqdm==4.70.2 colorama==0.4.6 PyYAML==6.0.2
PYTHONPATH=$dir python3 -B - <<'PY'
from most_queue.sim.base import QsSim
from most_queue.theory.fifo.mmnr import MMnrCalc


def waits(requests_per_s):
    """Return the mean wait in seconds from the formula and from the simulation."""
    formula = MMnrCalc(n=3, r=5)
    formula.set_sources(requests_per_s)
    formula.set_servers(1.0)
    simulation = QsSim(3, 5, verbose=False)
    simulation.set_sources(requests_per_s, "M")
    simulation.set_servers(1.0, "M")
    return formula.run().w[0], float(simulation.run(20_000).w[0])


found = {load: waits(load) for load in (6, 30)}
for load, (formula, simulated) in found.items():
    print(f"{load} requests/s: wait {formula:.3f} s by the formula, {simulated:.3f} s simulated")
assert round(found[6][0], 3) == 0.675 and round(found[30][0], 3) == 0.163
# The theoretical values are 1.36 s and 1.63 s. The simulation is unseeded, so its results vary.
assert abs(found[6][1] - 1.36) < 0.15 and abs(found[30][1] - 1.63) < 0.15
PY
