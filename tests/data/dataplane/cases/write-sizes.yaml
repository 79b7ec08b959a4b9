# CPU-bound senders whose writes end in a split segment, are a whole number of segments, or are
# smaller than one segment. One further sender is limited by its NIC.
netsim: 1
duration: 15ms
warmup: 5ms
nodes: {m: {role: manager, count: 2, cores: 4, profile: cores.yaml, nic: {rate: 100Gbit}}, w: {cores: 2, profile: cores.yaml, nic: {rate: 1Gbit}}}
outside: {rtt: 1ms}
networks: {net: {driver: overlay, attachable: true}, br: {driver: bridge}}
containers:
  a: {node: m-1, networks: [net]}
  b: {node: m-1, networks: [net]}
  c: {node: m-2, networks: [net]}
  d: {node: w-1, networks: [net]}
  e: {node: m-2, networks: [br]}
  f: {node: m-2, networks: [br]}
load:
  near: {from: a, to: b, bulk: 1GB, write_size: 128KiB}
  far: {from: a, to: c, bulk: 1GB, write_size: 130000B}
  slow: {from: d, to: c, bulk: 1GB, write_size: 70000B}
  small: {from: e, to: f, bulk: 1GB, write_size: 5000B, connection: {congestion: bbr}}
  whole: {from: f, to: e, bulk: 3MB, write_size: 130320B}
  out: {from: b, to: outside, bulk: 1GB, write_size: 128KiB}
---
steps:
- {at: 8ms, LINK_STATE: m-2, link: {loss: 0.001}}
