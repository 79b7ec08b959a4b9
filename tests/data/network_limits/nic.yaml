# Photos fill the 100 Mbit/s NIC of their node: 112/s of 100 kB are 90 Mbit/s before headers.
netsim: 1
runs: 1
duration: 4s
warmup: 1s
nodes:
  app: {count: 3, role: manager, nic: {rate: 1Gbit}}
  store: {nic: {rate: 100Mbit}}
outside: {load_balancer: {nodes: [app-1, app-2, app-3]}}
services:
  photos: {ports: ["81:80"], placement: {constraints: [node.role == worker]}, work: {cpu: 1ms}}
  web: {mode: global, ports: ["80:80"], work: {cpu: 5ms}}
load:
  viewers: {from: outside, to: "photos:81", rate: {constant: 112/s}, response_size: 100kB}
  users: {from: outside, to: "web:80", rate: 100/s, response_size: 4kB}
