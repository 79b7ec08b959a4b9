"""Connection state in conntrack, NAT and IPVS, stored as records in one array (`layout`).

A TCP connection goes through these steps:

1. `steps.begin_connection` allocates a record (`free_rows`) and a client port (`ports`, `keys`).
2. `steps.choose_destination` runs the IPVS scheduler, or uses a persistence template (`templates`).
3. `steps.create_conntrack_entries_for_syn` adds its entries (`namespaces`) and applies source NAT.
   A full table first evicts another entry (`early_drop`).
4. `steps.send_request_on_connection` checks that IPVS still knows it, and `steps.end_connection`
   starts TIME_WAIT.
5. `timers` and `steps.expire_entries` time entries out. `short_time_wait`, `scan` and `boot` remove
   them early.

`datagrams` does the same for UDP, and `side_flows` adds the entries of DNS queries and tunnels.
`destinations` changes the lists of backends, and `names` answers DNS queries from them. `table`
allocates the records, and changes many at once with `batches`.
"""
