# The latency knee of an oversubscribed fabric. Two 10 Gbit/s uplinks can deliver at most 9,200
# responses of 256 KiB per second.
#   netsim sweep scenarios/sweeps/leaf-spine-knee.yaml --out out/knee
sweep:
  scenario: ../networks/leaf-spine.yaml
  vary:
    load.users.rate: [3000/s, 5000/s, 6500/s, 7500/s, 8300/s, 9000/s]
    load.copy.bulk: [1MB]
    duration: [2s]
    load.copy.start: [0s]
  runs: 2
