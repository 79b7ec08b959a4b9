"""Analyses that answer a question about a scenario, usually by simulating it several times.

Every analysis returns typed data without prose. `netsim.report` renders it. From the bottom up:

1. `experiment` is the only package that simulates and judges.
2. `advice` proposes changes, and `failure_matrix` tests each crash, update and drain.
3. `search` looks for loads and changes that pass.
4. `answer` is the list of steps that `netsim run` takes, and the other commands share.
5. The commands are pipelines over these: `run`, `plan`, `fix`, `sweep`, `compare`, `verify` and
   `what_if`. `loading` reads their input. `check` and `trace` inspect it without simulating.
"""
