netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {shop: {}, open: {attachable: true}, door: {ingress: true}, lan: {driver: bridge}}
services: {web: {networks: [open], calls: [{to: box}], ports: ["8080:80"]}}
containers:
  box: {node: m-1, networks: [lan]}
  alone: {node: m-1, networks: [host]}
load: {users: {from: outside, to: "web:8080", rate: {constant: 1/s}}}
operations:
  - {at: 9s, disconnect: {box: open}}
  - {at: 5s, connect: {box: open}}
  - {at: 1s, disconnect: {box: open}}
  - {at: 6s, connect: {box: open}}
  - {at: 1s, connect: {box: shop}}
  - {at: 1s, connect: {box: door}}
  - {at: 1s, connect: {alone: lan}}
  - {at: 1s, connect: {box: nowhere}}
  - {at: 1s, connect: {bax: lan}}
