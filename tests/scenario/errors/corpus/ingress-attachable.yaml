netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {i: {ingress: true, attachable: true}}
