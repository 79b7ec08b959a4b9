netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {n: {driver: bridge, internal: true}}
containers:
  a: {node: m-1, networks: [n], ports: [8080:80]}
