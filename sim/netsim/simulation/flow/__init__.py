"""The `flow` engine: bulk transfers as fluids that share resources at max-min fair rates.

Its run time depends on the number of transfers and not on their size. It does not simulate
requests, datagrams, faults or operations. Read the modules in this order:

1. `supported_keys` decides whether the engine can run a scenario.
2. `simulate` runs one replication with the modules below.
3. `connections` opens each flow's connection on the data plane, to find its backend and route.
4. `flow_costs` derives from that route the time that one byte takes on each link and CPU.
5. `fluid` starts and ends the transfers over time.
6. `maxmin` computes the fair rates after each start and end, using `heaps`.
"""
