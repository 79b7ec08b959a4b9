# Changes to scenario.yaml. worker-3 is the host node-4.
killed-dockerd:
  faults: [{kill_daemon: worker-3, for: 30s}]
restarted-dockerd:
  faults: [{restart_daemon: worker-3, for: 2s}]
# A task exits while two of three managers have no dockerd.
lost-quorum:
  nodes.manager.count: 3
  nodes.manager.hostnames: [node-1, node-2, node-3]
  nodes.worker.count: 1
  nodes.worker.hostnames: [node-4]
  faults:
    - {kill_daemon: manager-1, for: 30s}
    - {kill_daemon: manager-3, for: 30s}
    - {at: 5s, kill_task: store}
# The host queues the packets for a frozen guest, unless its link is down too.
freeze-unplugged:
  faults: [{steal: worker-3, share: 1, for: 30s}, {link_down: worker-3, for: 30.5s}]

# In the trials of these cases, the load balancer checked port 7946 instead of the published port.
# The drops were rules on the host's bridge, which the lab's tool does not set.
freeze:
  <<: &node_check {outside.load_balancer.healthcheck.through_mesh: false}
  faults: [{steal: worker-3, share: 1, for: 30s}]
partition-10s:
  <<: *node_check
  faults: [{partition: [[worker-3]], for: 10s}]
partition-60s:
  <<: *node_check
  faults: [{partition: [[worker-3]], for: 60s}]
blocked-vxlan:
  <<: *node_check
  faults: [{block: worker-3, traffic: vxlan, for: 20s}]
blocked-gossip:
  <<: *node_check
  faults: [{block: worker-3, traffic: gossip, for: 40s}]
