#!/bin/sh
# ciw 3.2.7 (PyPI) simulates queueing networks.
#
# Expected: state_probabilities() returns the fraction of time spent in each state. According to the
#   documentation it covers the whole run by default, so the result should equal that for the period
#   (0, length of the run).
# Actual: Without a period, the last state is assigned the duration of the previous state instead of
#   its own. A server that works 8 of 10 hours is reported as 47% busy. For the period (0, 10) the
#   same run reports 80%, which matches the server's own utilization.
# Impact: Availability or a short peak read from a single run is far off when there are few, long
#   states (an outage, a batch job). Long runs with many short states hide the error.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
python3 -m pip install --quiet --no-compile --no-deps --target "$dir" \
    ciw==3.2.7 networkx==3.6.1 numpy==2.4.6 tqdm==4.70.2
PYTHONPATH=$dir python3 -B - <<'PY'
import ciw

# One job arrives at hour 1 and takes 8 hours. The next one would arrive long after the run ends.
network = ciw.create_network(
    arrival_distributions=[ciw.dists.Sequential([1, 1000])],
    service_distributions=[ciw.dists.Deterministic(8)],
    number_of_servers=[1],
)
run = ciw.Simulation(network, tracker=ciw.trackers.SystemPopulation())
run.simulate_until_max_time(10)
default = run.statetracker.state_probabilities()[1]
asked = run.statetracker.state_probabilities((0, 10))[1]
server = run.transitive_nodes[0].server_utilisation
print(f"busy: {default:.4f} by default, {asked:.4f} for (0, 10), {server:.4f} by the server; true 0.8")
assert abs(asked - 0.8) < 1e-9 and abs(server - 0.8) < 1e-9
assert abs(default - 8 / 17) < 1e-9
PY
