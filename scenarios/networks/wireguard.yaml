# Three rented servers, joined by WireGuard. Clients use the manager's public address, and the
# workers are behind NAT. After 10 s, the manager's VPN restarts, as it does when its configuration
# changes. The restart takes half a second, but the manager has no endpoints for the workers, and
# they need 15 s to notice. The manager marks both Down and replaces their tasks.
# With endpoints on both sides, no request fails: --set nodes.worker.behind_nat=false
netsim: 1
name: wireguard
duration: 60s
warmup: 2s
runs: 5
underlay: {vpn: wireguard}
nodes:
  manager: {role: manager, cores: 2, nic: {rate: 1Gbit}}
  worker: {count: 2, cores: 2, nic: {rate: 1Gbit}, behind_nat: true}
outside: {load_balancer: {nodes: [manager-1]}}
networks:
  # WireGuard's MTU of 1420, minus 50 bytes for VXLAN. Large requests would otherwise need ICMP.
  door: {ingress: true, mtu: 1370}
services:
  web: {replicas: 3, ports: ["8080:80"], work: {cpu: 2ms}}
load:
  users: {from: outside, to: "web:8080", rate: 50/s, connection: new, response_size: 20KiB, timeout: 3s}
faults:
  - {at: 10s, restart_vpn: manager-1}
thresholds:
  - users.outage < 25s
