"""How the data plane's tables are filled from the model before the clock starts.

`world` puts together clients, servers and stations; `builder` makes their rows, with `machine_rows` and `workloads`. Routes between two tasks are made when a balancer first chooses
them: `connection_routes` stage by stage, `route_patterns` for nodes that are alike, `route_rows` as rows that equal routes share.
"""
