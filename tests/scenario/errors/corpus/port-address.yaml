netsim: 1
nodes: {m: {role: manager, count: 2}}
containers: {a: {node: m-1, ports: ['127.0.0.1:8000:80']}}
