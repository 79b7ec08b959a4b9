netsim: 1
nodes: {m: {role: manager, memory: 8}}
services:
  a: {memory: 2 gigabytes}
  b: {memory: {base: -1M, per_request: 0M}, resources: {limits: {memory: 0M}}}
  c: {resources: {reservations: {memory: lots}, limits: {memory: 512 m}}}
