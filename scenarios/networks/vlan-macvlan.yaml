# Containers on existing VLANs: macvlan on 802.1Q subinterfaces, with addresses from the plant's
# network. There is no NAT and no published port. Clients reach the sensor gateway directly through
# the router of VLAN 20. VLAN 30 has no router, so only containers on it can reach the historian.
# With macvlan, a container cannot reach its own node:
#   netsim trace scenarios/networks/vlan-macvlan.yaml gateway plant-1
netsim: 1
name: vlan-macvlan
duration: 10s
warmup: 1s
start: cold
nodes:
  plant: {count: 3, role: manager, cores: 4, nic: {rate: 1Gbit}}
fabric: {vlans: {20: {gateway: true}, 30: {gateway: false}}}
networks:
  office: {driver: macvlan, parent: eth0.20, subnet: 10.20.0.0/24}
  field: {driver: macvlan, parent: eth0.30, subnet: 10.30.0.0/24}
containers:
  gateway:
    node: plant-1
    networks: {office: {ipv4_address: 10.20.0.10}, field: {ipv4_address: 10.30.0.10}}
    work: {cpu: {exponential: {mean: 500us}}, workers: 16}
    calls: [{to: historian, request_size: 200B, response_size: 2KiB}]
  historian:
    node: plant-2
    networks: {field: {ipv4_address: 10.30.0.20}}
    work: {cpu: {exponential: {mean: 1ms}}, workers: 8}
  sensor: {node: plant-3, networks: [field]}
load:
  screens: {from: outside, to: gateway, rate: {poisson: 200/s}, request_size: 300B, response_size: 6KiB, timeout: 1s}
  readings: {from: sensor, to: historian, rate: {poisson: 300/s}, request_size: 500B, response_size: 100B, timeout: 1s}
thresholds:
  - screens.latency.p99 < 60ms
  - readings.errors < 0.1%
