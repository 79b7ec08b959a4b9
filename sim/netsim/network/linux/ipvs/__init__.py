"""IPVS as the kernel does it: schedulers as step functions, and the tables that they work on (`layout`).

1. `registry` finds a scheduler by name, built in or of an installed package, and `plugged` makes its functions callable from compiled code.
2. `service` adds, changes and removes destinations, and tells the scheduler; in long lists they get their rows `by_need`.
3. For a new connection, `dispatch` calls the ``schedule`` of the service's scheduler: a module with the kernel's name for it (`rr`, `wlc`, `mh`, ...).
4. That chooses from the list (`lists`), by a hash (`hashing`, `buckets`) or by what it remembers (`cache`).
5. `service` counts the connection with its destination, which is what schedulers by load look at.

`netsim.testing.ipvs_service` is all of it for callers in Python.
"""
