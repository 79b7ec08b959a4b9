netsim: 1
swarm: {engine: "23.0"}
nodes: {s: {}, e: {count: 2}}
cluster_store: {kind: etcd, nodes: [s-1]}
