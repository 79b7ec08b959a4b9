netsim: 1
nodes: {m: {role: manager}}
networks: {shop: {driver: macvlam}}
