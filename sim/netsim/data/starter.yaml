# A scenario of netsim: what there is, what it is asked to do, and what you expect of it.
# Change it, then: netsim check FILE, netsim trace FILE outside web:8080, netsim run FILE --out out
# Words are Docker's own wherever Docker has one. Numbers carry their unit: 250us 5s, 10Gbit, 64KiB, 100/s.
netsim: 1 # version of the language
name: starter
duration: 20s # measured time; warm-up runs before it
runs: 5 # repetitions with other random numbers: they give the intervals

# Machines, in groups. They are called manager-1, worker-1, worker-2, ...
nodes:
  manager: {role: manager, cores: 2}
  worker:
    count: 3
    cores: 4
    profile: stock # stock: an untuned server; tuned: a tuned one; or a YAML file of your own
    nic: {rate: 10Gbit, mtu: 1500}

# Clients are outside of the swarm, this far away.
outside: {clients: 100, rtt: 20ms}

networks:
  backend: {driver: overlay}

# Services, in the words of a compose file, and the work that one request makes.
services:
  web:
    replicas: 3
    networks: [backend]
    ports: [{published: 8080, target: 80}] # by the ingress mesh: every node answers
    placement: {constraints: [node.role == worker]}
    work: {cpu: {lognormal: {mean: 3ms, cv: 1}}, workers: 8}
    calls: [{to: db, count: 1, request_size: 400B, response_size: 4KiB}]
  db:
    replicas: 1
    networks: [backend]
    placement: {constraints: [node.role == worker]}
    work: {cpu: {exponential: {mean: 1ms}}, workers: 16}

# Workloads: who asks whom, how often, for how much.
load:
  users:
    from: outside
    to: "web:8080"
    rate: {poisson: 150/s} # or a line through points: {poisson: [[0s, 100/s], [20s, 300/s]]}
    request_size: 600B
    response_size: 12KiB
    connection: {pool: 50} # or new: a connection for each request
    timeout: 2s

# What has to hold. netsim run ends with 99 if one fails, with 98 if one cannot be decided.
thresholds:
  - users.latency.p99 < 200ms
  - users.errors < 0.1%
  - bottleneck.utilization < 80%
