netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {i: {driver: bridge, options: {encrypted: ''}}}
