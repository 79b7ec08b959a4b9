# What `netsim plan --cheapest` changes in all groups, and what it leaves.
busy: >-
  the busiest {{ group | node }} then uses {{ utilization | percent }} of its capacity{{ " after the failure" if is_down }} (calculated)
local_data: Before you cancel a {{ group | node }}, copy the local data of {{ services | listed(limit=4) }} to its successor.
no_price: The {{ group }} nodes keep their machine, because they have no price in the currency of the catalog.
unknown_memory: >-
  The {{ group }} nodes get no fewer, and no less memory, because the need of {{ services | listed(limit=4) }} is unknown.
  Read the peak of each from `docker stats`, and give it that much as a memory reservation or limit.
