# The proxy shares its only node with a console that gets no requests. Both start slowly.
netsim: 1
duration: 10s
nodes:
  manager: {role: manager, count: 3}
  worker: {count: 3}
services:
  console:
    placement: {constraints: [node.hostname == worker-1]}
    image: {name: x/console, startup_time: 70s}
    healthcheck: {interval: 10s, start_period: 100s}
  proxy:
    ports: ["80:80"]
    image: {name: x/proxy, startup_time: 70s}
    healthcheck: {interval: 10s, start_period: 100s}
    placement: {constraints: [node.hostname == worker-1]}
    work: {cpu: 20ms}
load:
  users: {from: outside, to: "proxy:80", rate: 10/s, timeout: 2s}
