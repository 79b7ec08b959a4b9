# check: stability
# seed: 333838266
# why:
#   renaming everything does not turn PASS into FAIL, or back: pass and fail
#   renumbered nodes do not turn PASS into FAIL, or back: 'pass, but fail with {''other-worker'': {''count'': 2, ''cores'': 2, ''labels'': {''zone'': [''b'', ''b'']}}, ''worker'': {''count'': 4, ''cores'': 2, ''labels'': {''zone'': [''a'', ''a'', ''c'', ''c'']}}, ''other-manager'': {''role'': ''manager'', ''count'': 1, ''cores'': 2, ''labels'': {}}, ''manager'': {''role'': ''manager'', ''count'': 2, ''cores'':'
# size:
#   renaming everything does not turn PASS into FAIL, or back: 1.0
#   renumbered nodes do not turn PASS into FAIL, or back: 1.0
netsim: 1
name: generated-333838266
duration: 60s
services:
  web:
    replicas: 2
    networks: [app]
    work:
      cpu:
        lognormal: {mean: 1000us, cv: 0.5}
      io_wait:
        exponential: {mean: 5000us}
    calls:
    - {to: api, timeout: 2s, client: grpc-js}
    ports:
    - {published: 80, target: 80, mode: ingress}
  api:
    replicas: 2
    networks: [app]
    work:
      cpu:
        lognormal: {mean: 1000us, cv: 2}
      io_wait: 200000us
      workers: 2
      on_disconnect: cancel
    resources:
      limits: {cpus: 0.5}
    healthcheck: {interval: 2s, timeout: 2s, retries: 2}
    image: {shutdown_time: 0s}
nodes:
  manager: {role: manager, count: 3, cores: 2}
  worker:
    count: 6
    cores: 2
    labels:
      zone: [a, b, c]
networks:
  app: {}
outside: {}
load:
  users:
    from: outside
    to: web:80
    users: 50
    think_time:
      uniform: {high: 10000000us}
    timeout: 5s
thresholds: [users.throughput > 8/s, failure_matrix.zone.failed_requests < 300]
seed: 333838266
