# Detection against false alarms, by the heartbeat period. Event 1 is a link that is dark for 12 s: failover.1.node_down.reached
# is the share of replications in which its node is taken for dead. Event 2 is a real death: failover.2.node_down is when it
# is noticed.
#   netsim sweep scenarios/sweeps/heartbeat-tradeoff.yaml --out out/heartbeat
sweep:
  scenario: ../heartbeat-tradeoff.yaml
  vary:
    swarm.dispatcher_heartbeat: [1s, 2s, 3s, 4s, 5s, 6s, 8s]
  runs: 40
