"""The initial state of a swarm, which every simulation engine starts from.

Read `entities` first: it defines `Model`. `netsim.network.build` fills it in using `nodes`,
`placement` (which picks one of the `deployments` that `ranking` and `batches` allow) and
`addresses`, and collects errors in `problems`. `fabric` has the racks and sites, and `mtu_checks`
finds packets that are too large. `rescheduling` moves the tasks of lost nodes, and `new_nodes`
adds nodes to a running swarm.
`swarm_constants` and `gossip_load` hold the control plane's timings and idle traffic, and
`resource_labels` gives resources readable names. `names` finds the owner of a resource.
"""
