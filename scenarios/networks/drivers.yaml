# The same load over each network driver, on separate nodes: four users without think time. Compare
# the throughput, latency and node CPU usage of the six workloads. A bridge is local to one node, so
# its client and server share a node. All other traffic crosses the physical network.
netsim: 1
name: drivers
duration: 500ms
warmup: 100ms
runs: 3
nodes:
  bridge: {count: 1}
  host: {count: 2}
  macvlan: {count: 2}
  ipvlan: {count: 2}
  overlay: {count: 2}
  encrypted: {count: 2, role: manager}
networks:
  on-bridge: {driver: bridge}
  on-macvlan: {driver: macvlan, parent: eth0}
  on-ipvlan: {driver: ipvlan, parent: eth0.30, mode: l3}
  on-overlay: {driver: overlay, attachable: true}
  on-encrypted: {driver: overlay, attachable: true, encrypted: true}
containers:
  bridge-client: {node: bridge-1, networks: [on-bridge]}
  bridge-server: {node: bridge-1, networks: [on-bridge], work: {cpu: 50us}}
  host-client: {node: host-1, networks: [host]}
  host-server: {node: host-2, networks: [host], work: {cpu: 50us}}
  macvlan-client: {node: macvlan-1, networks: [on-macvlan]}
  macvlan-server: {node: macvlan-2, networks: [on-macvlan], work: {cpu: 50us}}
  ipvlan-client: {node: ipvlan-1, networks: [on-ipvlan]}
  ipvlan-server: {node: ipvlan-2, networks: [on-ipvlan], work: {cpu: 50us}}
  overlay-client: {node: overlay-1, networks: [on-overlay]}
  overlay-server: {node: overlay-2, networks: [on-overlay], work: {cpu: 50us}}
  encrypted-client: {node: encrypted-1, networks: [on-encrypted]}
  encrypted-server: {node: encrypted-2, networks: [on-encrypted], work: {cpu: 50us}}
load:
  bridge: {from: bridge-client, to: bridge-server, users: 4, think_time: 0s, request_size: 400B, response_size: 32KiB, dns: {cache: true}}
  host: {from: host-client, to: host-server, users: 4, think_time: 0s, request_size: 400B, response_size: 32KiB, dns: {cache: true}}
  macvlan: {from: macvlan-client, to: macvlan-server, users: 4, think_time: 0s, request_size: 400B, response_size: 32KiB, dns: {cache: true}}
  ipvlan: {from: ipvlan-client, to: ipvlan-server, users: 4, think_time: 0s, request_size: 400B, response_size: 32KiB, dns: {cache: true}}
  overlay: {from: overlay-client, to: overlay-server, users: 4, think_time: 0s, request_size: 400B, response_size: 32KiB, dns: {cache: true}}
  encrypted: {from: encrypted-client, to: encrypted-server, users: 4, think_time: 0s, request_size: 400B, response_size: 32KiB, dns: {cache: true}}
thresholds:
  - bridge.latency.p50 < 350us
  - host.latency.p50 < 500us
  - macvlan.latency.p50 < 500us
  - overlay.latency.p50 < 550us
  - encrypted.latency.p50 < 700us
