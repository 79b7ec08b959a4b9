netsim: 1
name: job-queue
description: >-
  Celery with its default settings and Redis as the broker. The node of one of the two workers
  loses power. No request fails, but the running jobs are lost, and the prefetched ones wait for
  an hour.
duration: 90s
runs: 3
nodes:
  manager: {count: 3, role: manager}
  worker: {count: 2}
queues:
  jobs: {at: redis}
services:
  redis:
    software: redis
    placement: {constraints: [node.role == manager]}
  web:
    replicas: 2
    ports: ["80:80"]
    placement: {constraints: [node.role == manager]}
    calls: [{publish: jobs, timeout: 1s}]
  celery:
    software: celery
    software_options: {concurrency: 8}
    replicas: 2
    consume: jobs
    placement: {constraints: [node.role == worker]}
    work: {io_wait: {exponential: {mean: 250ms}}}
outside:
  load_balancer: {nodes: [manager-1, manager-2, manager-3]}
load:
  users: {from: outside, to: "web:80", rate: 40/s, timeout: 5s}
faults:
  - {at: 20s, crash: worker-1}
