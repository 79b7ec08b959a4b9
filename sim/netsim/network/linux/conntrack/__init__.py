"""Who passes a node's tables: connections in conntrack, NAT and IPVS, as step functions over one flat array (`layout`).

1. `steps.begin` gives a new connection a row (`free_rows`) and its client's port (`keys`).
2. `steps.choose` asks IPVS for its destination; a persistent client keeps the one that it had (`templates`).
3. `steps.pass_tables` counts its entries against the host's maximum (`namespaces`), and has its source translated.
4. `steps.use` says whether IPVS still knows it, and `steps.end` leaves its entries for TIME_WAIT.
5. `timers` keeps flows in the order in which they fall due, and `steps.expire` ends them; `scan` and `boot` take entries out before their time.

`datagrams` does the same for UDP, `names` says what DNS answers with, and `table` is all of it for callers in Python.
"""
