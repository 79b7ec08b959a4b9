# An MTU black hole. The managers' NICs have the MTU of 1500 that Docker assumes, but the cloud
# workers' NICs have 1450. A full-size packet from a manager is 1500 bytes with its VXLAN header,
# and the workers drop it silently. Small packets get through, and so do the workers' own.
# `netsim check` finds the problem and names an MTU that works: --set networks.door.mtu=1400
# With --ignore-limits you see what users would: `status` works, but `upload` times out whenever it
# enters through a manager and is served by a worker (cause `mtu`).
netsim: 1
name: mtu-blackhole
duration: 20s
warmup: 2s
runs: 2
nodes:
  manager: {count: 3, role: manager, nic: {rate: 10Gbit}}
  worker: {count: 4, nic: {rate: 10Gbit, mtu: 1450}}
networks:
  shop: {driver: overlay}
  door: {driver: overlay, ingress: true}
services:
  web:
    replicas: 4
    networks: [shop]
    ports: ["8080:80"]
    work: {cpu: 1ms}
    placement: {constraints: ["node.role == worker"]}
load:
  status: {from: outside, to: "web:8080", rate: {poisson: 150/s}, request_size: 600B, response_size: 1KiB, timeout: 2s}
  upload: {from: outside, to: "web:8080", rate: {poisson: 150/s}, request_size: 12KiB, response_size: 1KiB, timeout: 2s}
thresholds:
  - status.errors < 1%
  - upload.errors < 1%
