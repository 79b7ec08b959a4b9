# Throughput and limit problems that users reported on GitHub, written as scenarios.
# tests/simulation/dataplane/test_reported_throughput.py runs them.
#
# `variants` maps each replacement for the placeholder VARIANT to the expected results:
#   failed: the fraction of a workload's requests that fail, by cause
#   per_s:  completed requests per second
#   ratio:  the throughput ratio of two transfers
#   limits: [used, maximum, status]
# A line with EACH 1..N is repeated for every number k in that range.
overlay-between-vms:
  asks: "One TCP stream between two VMs on one host: 19.3 Gbit/s from host to host, 3.25 over the overlay. Why?"
  source: "moby#37214; 2 to 3 of 20 Gbit/s and more in #41565, #41902, #44481"
  variants:
    "": {ratio: {overlay / host: [0.1, 0.17]}} # virtual NICs have no TSO for VXLAN
    ", offloads: [tso, gso, gro, rx-checksum, tx-checksum, udp-tunnel-tso]": {ratio: {overlay / host: [0.34, 1]}} # at least twice as fast
  scenario: |
    duration: 100ms
    warmup: 50ms
    nodes:
      vm: {count: 4, role: manager, cores: 4, nic: {rate: 40GbitVARIANT}}
    hypervisors:
      hv-a: {cores: 8, nic: {rate: 40Gbit}, nodes: [vm-1, vm-2]}
      hv-b: {cores: 8, nic: {rate: 40Gbit}, nodes: [vm-3, vm-4]}
    networks: {lan: {driver: overlay, attachable: true}}
    containers:
      a-host: {node: vm-1, networks: [host]}
      b-host: {node: vm-2, networks: [host]}
      a-lan: {node: vm-3, networks: [lan]}
      b-lan: {node: vm-4, networks: [lan]}
    load:
      host: {from: a-host, to: b-host, bulk: 1TiB}
      overlay: {from: a-lan, to: b-lan, bulk: 1TiB}
private-network-of-1450:
  asks: "A provider's private network has an MTU of 1450. Small responses arrive, but 60 kB pages hang. Which kernels are affected?"
  source: "moby#41775, libnetwork#2661; Linux 4cb47a8644cc (5.9) and 6a7ac3d20593 (6.5, in stable releases of August 2023)"
  variants:
    "5.4": {failed: {small: {}, pages: {}}} # this kernel fragments the packets
    "5.10": {failed: {small: {}, pages: {mtu: 1}}, limits: {mtu shop on box-1: [1500, 1450, exceeded]}}
    "5.10.190": {failed: {small: {}, pages: {mtu: 1}}}
    "5.10.191": {failed: {small: {}, pages: {}}, limits: {mtu shop on box-1: [1450, 1450, ok]}}
    "5.15": {failed: {small: {}, pages: {mtu: 1}}}
    "6.1.46": {failed: {small: {}, pages: {}}}
    "6.4.10": {failed: {small: {}, pages: {mtu: 1}}}
    "6.5": {failed: {small: {}, pages: {}}}
  scenario: |
    duration: 1s
    warmup: 0s
    nodes:
      box: {count: 3, role: manager, nic: {rate: 10Gbit, mtu: 1450}, profile: kernel.yaml}
    fabric: {mtu: 1450}
    networks: {shop: {}}
    services:
      proxy: {networks: [shop], placement: {constraints: [node.hostname == box-1]}}
      web: {networks: [shop], work: {cpu: 1ms}, placement: {constraints: [node.hostname == box-2]}}
    load:
      small: {from: proxy, to: web, rate: {constant: 50/s}, response_size: 500B, timeout: 300ms}
      pages: {from: proxy, to: web, rate: {constant: 50/s}, response_size: 60kB, timeout: 300ms}
kept-beyond-ports:
  asks: "A client keeps 1,500 connections to one server, and has 1,000 local ports."
  source: "moby#32356"
  variants:
    "ip_local_port_first: 60000, ip_local_port_last: 60999":
      limits: {client-ports first -> server: [1500, 1000, risk]}
      failed: {first: {ports_exhausted: 0.25}} # the last 500 of 2,000
  scenario: |
    start: cold
    duration: 2s
    warmup: 0s
    nodes: {box: {count: 2, role: manager, cores: 8, profile: kernel.yaml}}
    containers:
      server: {node: box-1, networks: [host], work: {cpu: 10us, workers: 64}}
      first: {node: box-2}
    load:
      first: {from: first, to: server, rate: {constant: 1000/s}, connection: {pool: 1500, idle: 1h}, timeout: 5s}
many-clients-one-address:
  asks: "Two containers on one machine each open 40,000 connections to one server elsewhere and keep them. How many get through?"
  source: "moby#32356"
  variants:
    "ip_local_port_first: 5000, ip_local_port_last: 65535":
      limits:
        client-ports first -> server: [40000, 60536, near]
        masqueraded-ports box-2 -> server: [80000, 64512, risk]
  scenario: |
    nodes: {box: {count: 2, role: manager, cores: 8, profile: kernel.yaml}}
    containers:
      server: {node: box-1, networks: [host], work: {cpu: 10us, workers: 64}}
      first: {node: box-2}
      second: {node: box-2}
    load:
      first: {from: first, to: server, rate: {constant: 5000/s}, connection: {pool: 40000}, timeout: 5s}
      second: {from: second, to: server, rate: {constant: 5000/s}, connection: {pool: 40000}, timeout: 5s}
datagrams-before-the-service:
  asks: "A router started sending logs to UDP port 514 of the swarm before the collector was deployed. Do they arrive once the collector runs?"
  source: "moby#35135"
  variants:
    "0": {failed: {log: {no_backend: 1}}, limits: {udp-before-service log -> collector: [0, null, risk]}}
    "1": {failed: {log: {}}}
  scenario: |
    duration: 30s
    warmup: 5s
    nodes: {box: {role: manager, cores: 4}}
    outside: {clients: 1, rtt: 1ms}
    networks: {logs: {}}
    services:
      collector: {replicas: VARIANT, networks: [logs], ports: ["514:514/udp"], work: {cpu: 50us}}
    load:
      log: {from: outside, to: "collector:514", rate: {constant: 20/s}, datagram: 300B, flows: 1}
    operations:
      - {at: 10s, scale: {collector: 1}}
names-outside:
  asks: "A container resolves an external name for each of 3,000 short connections per second, and a lookup takes 400 ms."
  source: "docker/for-linux#1165"
  variants:
    "": {per_s: {fetch: 2560}, limits: {dns-lookups crawler: [1200, 1024, risk]}} # 1,024 lookups of 0.4 s
  scenario: |
    start: cold
    duration: 4s
    warmup: 2s
    nodes: {box: {role: manager, cores: 16}}
    outside: {clients: 10, rtt: 400ms}
    networks: {jobs: {}}
    services: {crawler: {networks: [jobs], work: {cpu: 10us}}}
    load:
      fetch: {from: crawler, to: outside, rate: {constant: 3000/s}, request_size: 200B, response_size: 500B, connection: new, timeout: 10s}
thousand-on-a-bridge:
  asks: "1,023 containers on one bridge: 22 of them are unreachable."
  source: "moby#44973, #34098"
  variants:
    "1023": {limits: {arp lan on box-1: [1023, 1001, risk]}}
    "1001": {limits: {arp lan on box-1: [1001, 1001, near]}}
  scenario: |
    nodes: {box: {role: manager, cores: 8}}
    networks: {lan: {driver: bridge, subnet: 172.20.0.0/20}}
    containers:
      EACH 1..VARIANT c-{k}: {node: box-1, networks: [lan]}
download-resets:
  asks: "Containers download external files, and some connections are reset. This never happens on the host itself."
  source: "late packets are INVALID for conntrack before Linux 6.1 (6e250dcbff1d), not translated, and answered with RST"
  variants:
    "5.15": {failed: {job: {reset: 0.72}, host: {}}, limits: {invalid-packets job on box-1: [0, null, risk]}} # 1 - 0.999 ** n for n = 1270 packets; the rest of a file arrives in its last round trip, too late to cause a reset
    "6.1": {failed: {job: {}, host: {}}, limits: {invalid-packets job on box-1: [0, 1, ok]}}
  scenario: |
    duration: 10s
    warmup: 0s
    nodes: {box: {role: manager, cores: 4, nic: {rate: 10Gbit}, profile: kernel.yaml}}
    outside: {clients: 10, rtt: 10ms, reorder: 0.1%}
    containers:
      job: {node: box-1}
      host: {node: box-1, networks: [host]}
    load:
      job: {from: job, to: outside, rate: {constant: 40/s}, response_size: 3MB, connection: new, timeout: 60s}
      host: {from: host, to: outside, rate: {constant: 10/s}, response_size: 3MB, connection: new, timeout: 60s}
port-of-a-node-without-a-task:
  asks: "A service with a port in mode host has no task yet. Is that valid?"
  variants:
    "0": {failed: {users: {no_backend: 1}}}
    "1": {failed: {users: {}}}
  scenario: |
    duration: 2s
    warmup: 0s
    nodes: {box: {count: 2, role: manager}}
    networks: {shop: {}}
    services:
      one: {replicas: VARIANT, networks: [shop], ports: [{published: 9000, target: 80, mode: host}]}
    load:
      users: {from: outside, to: "one:9000", rate: {constant: 20/s}, timeout: 1s}
