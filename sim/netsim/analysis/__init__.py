"""Analyses that answer a question about a scenario, usually by simulating it several times.

Every analysis returns typed data without prose. `netsim.report` renders it. From the bottom up:

1. `experiment` is the only package that simulates and judges. It knows none of the questions.
2. `capacity` finds the max load and its bottleneck, and `failures` what each event costs.
3. `recommend` finds the changes that help.
4. `answer` is the list of steps that `netsim run` takes, and the other commands share.
5. The commands are pipelines over these: `run`, `plan`, `fix`, `sweep`, `compare`, `verify` and
   `what_if`. `inputs` prepares their input. `check` and `trace` inspect it without simulating.
"""
