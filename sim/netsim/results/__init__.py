"""From a scenario to ``result.json``.

1. `run` has the model built, counts what it asks for (`demand`) and foretells time and memory (`forecast`), chooses an engine (`engine_choice`),
   and simulates replications until there are enough (`stopping`; `executor`: side by side).
   Of several nodes with services that is `netsim.simulation.coupling.fixed_point`, faults or none, since full links may make the swarm act; the clock of its `netsim.simulation.dataplane` is moved
   by `netsim.simulation.controlplane.managers.autoscale.Watcher.follow`, which stops it where somebody reacts. Each leaves a `netsim.results.records.run_record.RunRecord`.
2. `numbers` makes estimates of all records: `workloads` (with `latency`, `outage`, `attribution`), `stations`, `failovers`.
3. `judging` holds the scenario's expectations against them.
4. `build` writes both down under the keys of ``result.json``, with what other modules say beside them, and `netsim.analysis.advice` adds ``answer``.
5. `files` writes it all to a folder, thousands of stations from `station_columns`. `compare` reads two such results.
"""
