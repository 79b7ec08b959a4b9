"""Finds the max load, the highest that passes all checks at each peak, and its bottleneck.

All loads are multiples of the current load. The max load:

- `search` has the steps of the search. Start there.
- `bound` calculates the load that must fail.
- `tester` simulates a load and keeps its evidence, and `bisection` finds where its verdict changes.
- `interval` turns the bracket into an interval.
- `result` is what the search returns, and `caveats` are the notes that qualify it.
- `assumption_ranges` varies the assumed inputs.

The bottleneck:

- `trial` lists the candidates from `bottlenecks`, and `root_cause` relieves one at a time.
  `host_network` has the settings that relieve a workload of Docker's networks.
- `explain` says why a load failed, and `balancing` why tasks get uneven shares. `slowdowns` and
  `device_slowdowns` explain the delays that no utilization shows.
- `diagnosis` gives bottlenecks, delays and the causes of errors one form.
"""
