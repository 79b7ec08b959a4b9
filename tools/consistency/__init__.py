"""Checks netsim's answers against long plain runs, against each other and against exact values.

Run it as `python -m tools.consistency`. docs/internals/consistency.md describes the claims.

- `claims`: what a claim is, and the registry.
- `scenarios`, `case`: the generated scenarios, and the runs that the claims share.
- `defects`: healthy scenarios, and the defects that the claim `causes` plants in them.
- `troubled`: busy swarms with a failure or an overload, for `interventions` and `recommendations`.
- `campaign`: checks claims in worker processes and summarizes the observations.
- The other modules hold the claims.
"""
