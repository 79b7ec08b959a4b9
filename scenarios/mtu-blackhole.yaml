# An overlay over cards of two sizes: the managers' carry 1500 bytes, as Docker thinks, those of a cloud's workers 1450.
# A worker's TCP learns of its own card and sends less. A manager's sends full packets of 1450 bytes, 1500 on the wire,
# which vanish at the workers' cards, and nobody is told: small ones pass, large ones do not.
# `netsim check` finds it before anybody waits for a timeout, and names the MTU with which it works:
# `netsim run scenarios/mtu-blackhole.yaml --set networks.door.mtu=1400`.
# `netsim run scenarios/mtu-blackhole.yaml --ignore-limits` shows what users see without it: `status` answers as ever,
# `upload` hangs until its time-out at each connection that enters by a manager and is served by a worker (cause `mtu`).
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
