netsim: 1
nodes: {m: {role: manager, count: 2}}
services: {a: {replicas: 2}}
containers:
  a.1: {node: m-1}
