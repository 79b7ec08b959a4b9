# Uses every old spelling in netsim.scenario.renamed_keys.RENAMED_KEYS.
netsim: 1
replications: 2
precision: 5%
max_replications: 9
nodes:
  m: {role: manager, count: 2, processor: cortex-a72}
outside:
  late: 1%
  entry: {choose: random, check: {every: 3s}}
queues:
  jobs: {at: broker, size: 10, full: drop}
services:
  web:
    ports: ["8080:80"]
    image: {start: 1s, stop: 2s}
    memory: {base: 1MiB, request: 2MiB}
    work: {wait: 3ms, busy: 1}
    calls: [{publish: jobs, request: 1KiB, wait: false}]
    routes:
      /index.php:
        work: {wait: 4ms}
        calls:
          - to: broker
            response: 2KiB
            dns: {takes: nearest}
            retries: {doubles: false, after: no-answer, each: true, same: true}
  broker: {}
  worker: {consume: jobs, image: {run: 5s}}
load:
  open: {from: outside, to: "web:8080", arrivals: 10/s, request: 5B}
  closed: {from: outside, to: "web:8080", users: 2, think: 1s}
  copy: {from: web, to: broker, bulk: 1MiB, write: 4KiB}
faults: [{at: 1s, cut: m-2}]
operations: [{at: 2s, update: {web: {image: {start: 7s}}}}]
expect:
  - bottleneck.utilisation < 80%
  - stations.*.utilisation < 90%
  - failover.whole < 30s
  - failover.exit_seen_s.max < 1s
  - failover.gossip_removed < 10s
