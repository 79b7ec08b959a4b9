"""Runs scenario files on the real kernel, and compares netsim with the recordings.

1. `topology` builds Docker's networks in namespaces, which `switch.c` joins.
2. `traffic` has the clients and servers, and `trial` measures one scenario.
3. `recordings` reads the results in `tests/data/kernel_lab` and predicts them.
4. `host_costs` measures CPU-bound paths with sockperf and iperf3, to check `netsim calibrate`.
5. `small_messages` has the costs of requests on many connections, which `echo_trial` measures.
"""
