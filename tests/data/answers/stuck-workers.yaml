# Calls without a timeout take all workers of coverage, whose health check then waits behind them.
netsim: 1
duration: 20s
nodes:
  manager: {role: manager}
  worker: {count: 2}
external:
  insurer: {rtt: 30ms, response_time: 120ms}
services:
  web:
    replicas: 2
    ports: ["80:80"]
    work: {cpu: 5ms, workers: 64}
    calls: [{to: coverage, connection: new, timeout: 3s}]
  coverage:
    replicas: 2
    image: {startup_time: 4s, shutdown_time: 3s}
    healthcheck: {interval: 10s, start_period: 30s, start_interval: 2s}
    work: {cpu: 8ms, workers: 4}
    calls: [{to: insurer, connection: new}]
load:
  users: {from: outside, to: "web:80", rate: 15/s, timeout: 5s}
