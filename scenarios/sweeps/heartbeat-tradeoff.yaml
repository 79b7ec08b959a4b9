# Detection time versus false alarms, by heartbeat period. Event 1 is a 12 s link outage, and
# failover.1.node_down.reached is the fraction of runs that mistake it for a crash. Event 2 is a
# real crash, and failover.2.node_down is the time until it is detected.
#   netsim sweep scenarios/sweeps/heartbeat-tradeoff.yaml --out out/heartbeat
sweep:
  scenario: ../failures/heartbeat-tradeoff.yaml
  vary:
    swarm.dispatcher_heartbeat: [1s, 2s, 3s, 4s, 5s, 6s, 8s]
  runs: 40
