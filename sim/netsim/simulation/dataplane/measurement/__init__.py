"""Reads the data plane's tables, during a run and at its end.

Read in this order:

1. `collect` builds the record of a run. `collect_services` adds the tasks of each service, and
   `collect_network` reads the network devices. `audit` checks that nothing was lost.
2. `accounting` adds up the work in progress, and `dead_connections` finds pooled connections whose
   other end is gone. `transfers` finds the messages that are on the wire.
3. `device_counters` provides the live counters of `netsim.network.devices`.
4. `request_tracer` follows a sample of the requests step by step.
"""
