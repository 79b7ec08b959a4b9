netsim: 1
nodes: {m: {role: manager, count: 2}}
containers: {a: {node: m-1, ports: ['192.0.2.1:8000:80']}}
