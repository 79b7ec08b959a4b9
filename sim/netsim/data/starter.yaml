# A netsim scenario describes a cluster, its services, the load on them and the thresholds to meet.
# Edit it, then validate it with `netsim check FILE` and simulate it with `netsim run FILE -o out`.
# Keys follow Docker's names where possible. Values have units: 250us, 5s, 10Gbit, 64KiB, 100/s.
netsim: 1 # Version of the scenario format
name: starter
duration: 20s # Simulated time that is measured, after a warm-up
runs: 5 # Independent runs. More runs give narrower confidence intervals.

# Groups of identical nodes. The nodes are named manager-1, worker-1, worker-2 and so on.
nodes:
  manager: {role: manager, cores: 2}
  worker:
    count: 3
    cores: 4
    profile: stock # Kernel settings: stock (defaults), tuned, or the path of a profile file
    nic: {rate: 10Gbit, mtu: 1500}

# The clients outside the cluster, and their round-trip time to it.
outside: {clients: 100, rtt: 20ms}

networks:
  backend: {driver: overlay}

# Services use Compose keys, plus the work and the calls that each request causes.
services:
  web:
    replicas: 3
    networks: [backend]
    ports: [{published: 8080, target: 80}] # Published on every node through the routing mesh
    placement: {constraints: [node.role == worker]}
    # CPU time per request, and the number of requests that one task handles at a time
    work: {cpu: {lognormal: {mean: 3ms, cv: 1}}, workers: 8}
    calls: [{to: db, count: 1, request_size: 400B, response_size: 4KiB}]
  db:
    replicas: 1
    networks: [backend]
    placement: {constraints: [node.role == worker]}
    work: {cpu: {exponential: {mean: 1ms}}, workers: 16}

# Each workload sends requests from a source to a service.
load:
  users:
    from: outside
    to: "web:8080"
    rate: {poisson: 150/s} # For a ramp: {poisson: [[0s, 100/s], [20s, 300/s]]}
    request_size: 600B
    response_size: 12KiB
    connection: {reuse_interval: 333ms} # Keep-alive, as many as the rate needs. "new" keeps none.
    timeout: 2s

# netsim run exits with code 99 if a threshold fails, and with 98 if one is inconclusive.
thresholds:
  - users.latency.p99 < 200ms
  - users.errors < 0.1%
  - bottleneck.utilization < 80%
