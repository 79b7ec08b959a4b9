netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {n: {subnet: 127.0.0.0/24}}
