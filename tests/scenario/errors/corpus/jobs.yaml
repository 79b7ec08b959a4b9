netsim: 1
nodes:
  manager: {role: manager, count: 1}
services:
  endless: {mode: replicated-job, replicas: 3}
  web: {replicas: 3, max_concurrent: 2}
  everywhere: {mode: global-job, max_concurrent: 2, image: {job_duration: 5s}}
containers:
  probe: {node: manager-1, image: {job_duration: 5s}}
operations:
  - {at: 1s, scale: {everywhere: 5}}
  - {at: 1s, update: {web: {mode: global}}}
