# The manager's full-size packets exceed the MTU of the worker's NIC. Small packets pass.
netsim: 1
duration: 1s
warmup: 0s
nodes: {m: {role: manager, cores: 2, profile: stock}, w: {cores: 2, profile: stock, nic: {mtu: 1400}}}
outside: {rtt: 1ms, clients: 2, load_balancer: {nodes: [m-1]}}
networks: {net: {driver: overlay, attachable: true}}
services:
  web: {networks: [net], placement: {constraints: [node.role == worker]}, ports: [{published: 8080, target: 80}], work: {cpu: 100us}}
load:
  small: {from: outside, to: 'web:8080', rate: {constant: 50/s}, request_size: 600B, response_size: 70KiB, connection: {pool: 2}}
  large: {from: outside, to: 'web:8080', rate: {constant: 50/s}, request_size: 70KiB, response_size: 600B, timeout: 300ms}
  bulk: {from: outside, to: 'web:8080', bulk: 1MB}
