netsim: 1
nodes: {m: {role: manager, count: 2}}
containers:
  site: {node: m-1, restart: no}
faults: [{at: 1s, kill_task: sites}, {at: 2s, kill_task: site}, {at: 3s, unhealthy: site}]
