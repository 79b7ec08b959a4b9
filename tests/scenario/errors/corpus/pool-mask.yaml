netsim: 1
nodes: {m: {role: manager, count: 2}}
swarm: {default_addr_pool: [10.0.0.0/24], default_addr_pool_mask_length: 16}
