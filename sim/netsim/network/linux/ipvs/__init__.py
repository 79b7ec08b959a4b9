"""IPVS, the kernel's load balancer: its 14 schedulers and the records they use (`layout`).

1. `registry` finds a scheduler by name, and `plugin_abi` makes it callable from compiled code.
2. `service` adds, updates and removes destinations and notifies the scheduler. In long lists,
   `lazy_destinations` allocates their records on first use.
3. For a new connection, `dispatch` calls the scheduler's `schedule` function. Each scheduler is a
   module with the kernel's name for it: `rr`, `wlc`, `mh` and so on.
4. The scheduler chooses from the list (`lists`), by a hash (`hashing`, `buckets`) or from a cache
   (`cache`).
5. `service` then counts the connection, which is what the load-based schedulers compare.

The schedulers are not in `devices`, because they are compiled code that shares its records with
conntrack.
"""
