# UDP streams during cluster changes. They go to a routing mesh port, a host-mode port whose nodes
# leave the external load balancer, a VIP, task names and a container that disconnects. They come
# from tasks that are replaced and from a node that dies. Flows outlive their backends, both on
# kernels that keep the stale entries and on kernels that do not.
netsim: 1
duration: 500ms
warmup: 20ms
nodes: {m: {role: manager, count: 3, cores: 2, profile: stock, nic: {rate: 1Gbit}}}
outside: {rtt: 4ms, clients: 7, load_balancer: {nodes: [m-1, m-2], algorithm: round-robin}}
networks: {net: {driver: overlay, attachable: true}}
services:
  web: {replicas: 3, networks: [net], ports: [{published: 53, target: 53, protocol: udp}], work: {cpu: 100us, workers: 1}}
  own: {replicas: 2, networks: [net], ports: [{published: 54, target: 54, protocol: udp, mode: host}], work: {cpu: 2ms, io_wait: 1ms, workers: 1}}
  rr: {replicas: 3, endpoint_mode: dnsrr, networks: [net], work: {cpu: 50us}, resources: {limits: {cpus: 0.1}}}
  asks: {replicas: 2, networks: [net], work: {cpu: 20us, io_wait: 1ms, workers: 2}, calls: [{to: web, response_size: 600B, timeout: 20ms}]}
containers: {box: {node: m-1, networks: [net], work: {cpu: 20us}}, a: {node: m-2, networks: [net]}}
load:
  mesh: {from: outside, to: 'web:53', rate: {poisson: 2000/s}, datagram: 300B, flows: 9}
  port: {from: outside, to: 'own:54', rate: {poisson: 300/s}, datagram: 300B, flows: 5}
  vip: {from: rr, to: web, rate: {constant: 1000/s}, datagram: 100B, flows: 7}
  names: {from: a, to: rr, rate: {poisson: 500/s}, datagram: 100B, flows: 4}
  task: {from: web, to: tasks.asks, rate: {poisson: 500/s}, datagram: 100B, flows: 4}
  box: {from: web, to: box, rate: {poisson: 300/s}, datagram: 100B, flows: 3}
  node: {from: m-3, to: 'web:53', rate: {constant: 400/s}, datagram: 100B, flows: 3}
---
variants:
- {}
- {outside.load_balancer.algorithm: source-hash, nodes.m.profile: old.yaml}
- {outside.load_balancer.algorithm: first, nodes.m.profile: lasting.yaml}
steps:
- {at: 40ms, BACKEND_WEIGHT: web.1, times: [40ms, 50ms, 60ms]}
- {at: 50ms, TASK_STOPPING: web.1}
- {at: 60ms, TASK_EXITED: web.1}
- {at: 70ms, BACKEND_REMOVE: web.1, times: [75ms, 80ms, 90ms]}
- {at: 72ms, begin: web.1}
- {at: 74ms, TASK_LISTENING: web.1x}
- {at: 85ms, SANDBOX_REMOVED: web.1}
- {at: 95ms, TASK_EXITED: rr.2}
- {at: 97ms, SLOT_REMOVED: rr, value: 2}
- {at: 100ms, TASK_EXITED: own.1}
- {at: 110ms, HOST_PORT_REMOVE: own.1, due: 115ms}
- {at: 120ms, SANDBOX_REMOVED: own.1}
- {at: 130ms, EXTERNAL_LB_REMOVE: m-2}
- {at: 140ms, NETWORK_DISCONNECT: box, network: net}
- {at: 160ms, NETWORK_CONNECT: box, network: net}
- {at: 170ms, LINK_STATE: m-2, link: {up: false}}
- {at: 180ms, LINK_STATE: m-2, link: {loss: 0.2}}
- {at: 200ms, LINK_STATE: m-2, link: {}}
- {at: 220ms, NODE_DOWN: m-3}
- {at: 240ms, BACKEND_REMOVE: web.3, times: [250ms, 260ms, 270ms]}
- {at: 250ms, BACKEND_REMOVE: web.2, times: [251ms, 300ms, 300ms]}
- {at: 280ms, NODE_UP: m-3}
- {at: 300ms, BACKEND_ADD: web.2, times: [305ms, 310ms, 320ms], value: 1}
- {at: 330ms, EXTERNAL_LB_ADD: m-2}
- {at: 340ms, EXTERNAL_LB_REMOVE: m-1}
- {at: 350ms, EXTERNAL_LB_REMOVE: m-2}
- {at: 360ms, EXTERNAL_LB_ADD: m-2}
- {at: 400ms, NODE_DOWN: m-2}
- {at: 450ms, NODE_UP: m-2}
- {at: 470ms, SLOT_REMOVED: web, value: 1}
- {at: 470ms, SLOT_REMOVED: web, value: 2}
- {at: 470ms, SLOT_REMOVED: web, value: 3}
