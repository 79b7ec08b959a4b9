netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {a: {driver: ipvlan, parent: eth0, mode: l2}, b: {driver: ipvlan, parent: eth0, mode: l3}}
