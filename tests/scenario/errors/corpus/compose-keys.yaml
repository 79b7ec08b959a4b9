netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {n: {driver_opts: {encrypted: "true"}, ipam: {config: [{subnet: 10.1.0.0/24}]}}}
services:
  a: {deploy: {replicas: 2}, network_mode: host, depends_on: [b], ports: [{published: 80, target: 80, host_ip: 127.0.0.1}]}
containers:
  c: {node: m-1, restart_policy: {condition: any}}
