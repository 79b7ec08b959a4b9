netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {a: {driver: macvlan, parent: eth0, options: {macvlan_mode: bridge}}, b: {driver: ipvlan, options: {parent: eth0, ipvlan_mode: l3}}}
