netsim: 1
nodes: {m: {role: manager, count: 2}}
services: {web: {restart: always}}
containers:
  a: {node: m-1, restart: allways}
  b: {node: m-1, restart: {condition: any}}
  c: {node: m-1, restart: "on-failure:0"}
  d: {node: m-1, restart: true}
  e: {node: m-1, restart: no}
