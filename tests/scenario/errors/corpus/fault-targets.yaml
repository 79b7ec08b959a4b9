netsim: 1
nodes:
  manager: {role: manager, count: 1}
  worker: {count: 2}
services:
  web: {replicas: 3}
  agent: {mode: global}
faults:
  - {at: 1s, crash: worker-3}
  - {at: 1s, link_down: random(wroker)}
  - {at: 1s, kill_task: web.4}
  - {at: 1s, kill_task: db.1}
  - {at: 1s, partition: [[worker-1, worker-2], [worker-1, nobody]]}
  - {at: 1s, crash: leader, loss: 10%}
  - {at: 90s, switch_down: true}
  - {at: 1s, random: worker, mtbf: 10s}
