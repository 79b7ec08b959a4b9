"""Very large swarms by formulas: queueing for requests, fluid shares for transfers. docs/flow.md has the formulas; `unsupported` says what cannot run.

Requests (`simulate` leads them through):

1. `routes` makes a workload of each route; `probe` asks the idle data plane what one request costs at every station.
2. `arrival_rates` and `closed_loops` give the rates of each time slice; `shares` and `shifted_demand` say which tasks get them while the swarm changes.
3. `solve` finds utilisations and waits, with `queues`, `cores`, `quota` and `datagram_loss`.
4. `sampling` draws requests from these states (`request_time`), and takes those that meet a change from `replay`; `station_records` counts the stations.

Bulk transfers (`bulk` leads them through, `with_background` where there are requests, too):

1. `bulk_flows` opens their connections on the data plane; `flow_demand` reads off the routes what a byte costs at every station.
2. `lifetime` gives each flow its caps and its end (`tcp_loss_formulas`, `standing_queue`).
3. `rate_changes` runs the `fluid` from one change to the next, at the fair rates of `maxmin`.

`scaling` tells the control plane how busy workers and cores are.
"""
