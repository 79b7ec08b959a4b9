# The NICs' MTU is smaller than the overlay assumes, so tunnel packets are fragmented. Losing any
# fragment loses the packet.
netsim: 1
duration: 500ms
warmup: 100ms
nodes: {m: {role: manager, count: 2, cores: 4, profile: old.yaml, nic: {mtu: 1400}}}
networks: {shop: {attachable: true}}
containers:
  a: {node: m-1, networks: [shop]}
  b: {node: m-2, networks: [shop], work: {cpu: 10us}}
load:
  large: {from: a, to: b, rate: {constant: 50/s}, request_size: 600B, response_size: 100KiB, connection: {pool: 2}}
  small: {from: a, to: b, rate: {constant: 50/s}, request_size: 600B, response_size: 600B, connection: {pool: 2}}
  bulk: {from: a, to: b, bulk: 5MB}
---
steps:
- {at: 50ms, LINK_STATE: m-2, link: {loss: 0.02, direction: receives}}
