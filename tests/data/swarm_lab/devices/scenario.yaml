# Each workload is measured alone.
netsim: 1
start: cold
stack: stack.yml
duration: 10s
warmup: 0s
swarm: {engine: "28.5"}
nodes:
  manager: {role: manager, hostnames: [node-1], cores: 1, kernel: "6.12", nic: {offloads: [gso]}}
  worker: {count: 3, hostnames: [node-2, node-3, node-4], cores: 1, kernel: "6.12", nic: {offloads: [gso]}}
outside: {rtt: 1ms, load_balancer: {algorithm: round-robin}}
load:
  mesh: {from: outside, to: "web:8080", rate: {constant: 20/s}, connection: new}
  mesh-pool: {from: outside, to: "web:8080", rate: {constant: 20/s}, connection: {pool: 100}}
  host-mode: {from: outside, to: "web:8081", rate: {constant: 20/s}, connection: new}
  vip: {from: client, to: web, rate: {constant: 20/s}, connection: new}
  vip-pool: {from: client, to: web, rate: {constant: 20/s}, connection: {pool: 100}}
  dnsrr: {from: client, to: rr, rate: {constant: 20/s}, connection: new}
  # This client connects to an IP address.
  outbound-nat: {from: client, to: outside, rate: {constant: 20/s}, connection: new, dns: {once: true}}
