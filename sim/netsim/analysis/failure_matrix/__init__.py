"""Simulates the loss of every distinct node and a rolling update of every service.

Each case is the scenario at its peak load with one fault or operation, so it is measured and
explained by the same code as the scenario's own events. Start with `build`, which calls:

1. `cases` to list the distinct cases, those that are likely to be worst first.
2. `observation` to simulate a run of a case until clients have recovered or clearly cannot.
3. `aftermath` to measure the state that the run ends in, on which the thresholds are judged.
4. `rows` to combine the runs of a case into a row of `netsim.results.schema.failure_matrix`.

`redundancy` uses the same steps, without a budget, for `netsim plan --n-plus`.
"""
