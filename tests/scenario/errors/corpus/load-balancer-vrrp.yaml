netsim: 1
nodes:
  m: {role: manager, count: 2}
  w: {count: 2}
outside:
  load_balancer:
    nodes: [m-1, w-1, x-9]
    algorithm: source-hash
    healthcheck: none
    vrrp:
      priorities: {m-1: 150, m-2: 100, y: 50}
      advert_int: 200ms
      nopreempt: true
      preempt_delay: 30s
      track_script: [{script: quorum}, {script: dockerd, weight: -20}]
networks: {net: {}}
services:
  web: {networks: [net], ports: [{published: 80, target: 80, mode: host}]}
load:
  users: {from: outside, to: 'web:80', rate: 10/s}
