"""Statistics: from the numbers of replications to estimates and verdicts. docs/statistics.md has the methods.

1. `warmup` says whether a series had settled when counting began.
2. `intervals` makes an estimate with its interval, across replications or by batches within one; `quantiles` does so for quantiles of one run,
   and `columns` for thousands of numbers at once.
3. `sequential` says whether more replications are needed.
4. `expect` holds an expectation against an estimate, and `compare` two sets of replications against each other.
"""
