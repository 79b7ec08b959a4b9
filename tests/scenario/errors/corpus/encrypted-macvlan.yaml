netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {i: {driver: macvlan, parent: eth0, encrypted: true}}
