netsim: 1
nodes: {m: {role: manager, count: 2}}
swarm: {data_path_port: 80}
