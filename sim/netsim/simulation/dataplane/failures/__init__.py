"""Turns the reasons that `handlers.application.failure_reasons` records into root causes.

Read it in this order:

1. `history` knows when each task could serve, and `names` resolves row IDs.
2. `failure` uses both to resolve one recorded failure.
3. `causes` names it, with `missing_tasks` for calls that met no task. `named` is the result.
4. `backlog` and `imbalance` find what is behind a full resource, which takes the whole run.
5. `log` counts the failures of a run by root cause and time.
"""
