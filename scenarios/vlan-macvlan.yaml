# Containers on VLANs that the switch already has: macvlan on 802.1Q sub-interfaces, with addresses of the plant's own.
# No NAT, no published ports: the outside asks the sensor gateway at its address, by VLAN 20's router. VLAN 30 has
# no router, so the historian there is reached only by what stands on it too. No container reaches its own node:
# try `netsim trace scenarios/vlan-macvlan.yaml gateway plant-1`.
netsim: 1
name: vlan-macvlan
duration: 10s
warmup: 1s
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
  readings: {from: sensor, to: historian, rate: {poisson: 500/s}, request_size: 500B, response_size: 100B, timeout: 1s}
thresholds:
  - screens.latency.p99 < 60ms
  - readings.errors < 0.1%
