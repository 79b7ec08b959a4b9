# Numbers of the flow engine's approximations. unit, source and confidence stand beside every value.
# confidence: high (a choice, or follows from a rule of the data path), medium (seen on the generated scenarios), low (an assumption).
replayed_around_changes: {value: 60000, unit: requests, source: "a choice: over all workloads; about 2 s of the fast machinery", confidence: high}
replayed_between_changes: {value: 20000, unit: requests, source: "a choice: over all workloads, from the first change on", confidence: high}
own_s: {value: 5.0e-5, unit: s, source: "assumed thread time of a visit beside its work (system calls, wake-ups); it only weighs parties against each other where requests move", confidence: low}
forwarded: {value: 2.0, unit: messages, source: "a node that forwards what comes to its published port sends and receives each message twice (the routing mesh's way in docs/model.md); assumed of all sizes", confidence: medium}
alike: {value: 0.02, unit: share, source: "a choice: of a workload's requests, how many may go elsewhere before stations are computed anew", confidence: high}
drawn: {value: 200000, unit: requests, source: "a choice: of a workload, those that are drawn; each stands for as many as it takes", confidence: high}
valid: {value: 0.8, unit: share, source: "tests/simulation/analytic/test_against_fast.py: the utilisation up to which formulas are held against the fast engine", confidence: high}
full: {value: 0.9, unit: share, source: "a choice: from this share of a station on it is what limits bulk flows, or nearly so", confidence: medium}
small_unit_packets: {value: 4, unit: packets, source: "mean units where a receive queue loses: 3 to 10 packets, counted in the fast engine on tests/simulation/analytic/generated_bulk.py", confidence: medium}
waited: {value: 0.03, unit: share, source: "a choice: of a run, from how long a wait for a time-out after an outage on the rate of a transfer is told to be doubtful", confidence: high}
mixed: {value: 1.1, unit: ratio, source: "how much longer works wait on several cores where every second one is short, as system calls are, since the length of a row then says less: 1.0 to 1.2 on the reference engine's cores, 2 to 8 of them at 36 to 75 % (tests/simulation/analytic/test_queues.py)", confidence: medium}
computing_fair: {value: 0.65, unit: ratio, source: "what works wait beside threads that always compute, over their own length, is this and `computing_varies` times their residual over their mean: 0.8 (constant) to 1 (exponential) on the reference engine's cores, since what a thread had too much when it slept is forgotten (tests/simulation/analytic/test_bonds_and_threads.py)", confidence: medium}
computing_varies: {value: 0.3, unit: ratio, source: "as computing_fair", confidence: medium}
computing_spread: {value: 0.36, unit: exponent of the number of cores, source: "fitted to the reference engine's cores, 4 of them with 4 to 8 threads that always compute at 25 and 60 % of requests (tests/simulation/analytic/test_bonds_and_threads.py)", confidence: medium}
overtaken: {value: 1.2, unit: ratio, source: "fitted to works between 0 and 4 ms in slices of 3 ms on 1, 2, 4 and 8 of the reference engine's cores, 30 to 80 % busy: what is left after a slice waits 1.3 to 2.2 rounds on one core, 1.0 to 1.4 on several (tests/simulation/analytic/test_queues.py)", confidence: medium}
