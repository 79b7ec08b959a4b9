# A container leaves its network, each node removes its DNS record a little later, and the container
# reconnects.
netsim: 1
duration: 2s
warmup: 0s
nodes: {m: {role: manager, count: 2, cores: 2, profile: stock}}
networks: {net: {driver: overlay, attachable: true}}
services: {web: {replicas: 2, networks: [net], work: {cpu: 100us}}}
containers: {box: {node: m-1, networks: [net], work: {cpu: 100us}}}
load:
  kept: {from: web, to: box, rate: {constant: 100/s}, request_size: 600B, response_size: 70KiB, connection: {pool: 4}, timeout: 100ms}
  anew: {from: web, to: box, rate: {constant: 100/s}, request_size: 600B, response_size: 600B, connection: new, timeout: 100ms}
  leaver: {from: box, to: web, rate: {constant: 100/s}, request_size: 600B, response_size: 600B, connection: new, timeout: 100ms}
---
steps:
- {at: 500ms, NETWORK_DISCONNECT: box, network: net}
- {at: 501ms, DNS_RECORD_REMOVE: box, times: [500ms, 700ms]}
- {at: 1s, NETWORK_CONNECT: box, network: net}
- {at: 1001ms, DNS_RECORD_ADD: box, times: [1s, 1200ms]}
