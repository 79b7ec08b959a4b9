netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {n: {driver: bridge, subnet: 10.5.0.0/24}, o: {driver: bridge}}
containers:
  c: {node: m-1}
  d: {node: m-1, networks: {n: {ipv4_address: 10.5.0.9}}}
operations:
  - {at: 1s, connect: {c: [n]}}
  - {at: 2s, connect: {c: {n: {ipv4_address: 10.5.0.9}}}}
  - {at: 3s, connect: {c: {n: {}, o: {}}}}
  - {at: 4s, connect: {c: {o: {gw_prio: 1}}}}
