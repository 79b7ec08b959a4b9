"""Follows the recovery from a fault or an operation while the clock runs.

Read in this order:

1. `failover_timeline` times the milestones of each failover.
2. `pending_reasons` explains why a service still has fewer tasks than it should.
3. `replica_sets` promotes a new primary in a replicated application, such as MongoDB.
   `multi_primary` stalls one without a primary. Both follow their tasks with `member_groups`.
"""
