"""Checks netsim's answers against long plain runs, against each other and against exact values.

Run it as `python -m tools.consistency`. docs/internals/consistency.md describes the claims.

- `claims`: what a claim is, and the registry.
- `scenarios`, `case`: the generated scenarios, the inputs of one check, and the runs that it reads.
- `defects`: healthy scenarios, and the defects that the claim `causes` plants in them.
- `troubled`, `slowed`: busy swarms with a failure, an overload or a slow part.
- `stormy`: tiny swarms with many short faults and operations that overlap.
- `checking`: checks one claim for one seed.
- `misses`: saves, replays and shrinks the inputs for which a claim does not hold.
- `campaign`: shares the time between the claims, and runs them in worker processes.
- `summary`: adds up the observations, and writes the tables in the documentation.
- The other modules hold the claims.
"""
