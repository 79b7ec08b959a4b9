# Forty users send requests at once to a NIC whose ring holds 16 packets, so the ring fills
# completely and overflows.
netsim: 1
duration: 200ms
warmup: 0s
nodes: {m: {role: manager, cores: 1, profile: stock, nic: {ring: 16}}}
outside: {rtt: 1ms, clients: 40}
networks: {net: {driver: overlay}}
services: {web: {networks: [net], ports: [{published: 8080, target: 80}], work: {cpu: 20us}}}
load:
  kept: {from: outside, to: 'web:8080', users: 40, think_time: 10ms, request_size: 600B, response_size: 600B, connection: {pool: 1}}
  anew: {from: outside, to: 'web:8080', users: 40, think_time: 10ms, request_size: 600B, response_size: 600B, connection: new}
