# Where the knee of an oversubscribed fabric is: two uplinks of 10 Gbit/s carry 9,200 answers of 256 KiB a second at the most.
#   netsim sweep scenarios/sweeps/leaf-spine-knee.yaml --out out/knee
sweep:
  scenario: ../leaf-spine.yaml
  vary:
    load.users.rate: [3000/s, 5000/s, 6500/s, 7500/s, 8300/s, 9000/s]
    load.copy.bulk: [1MB]
    duration: [2s]
    load.copy.start: [0s]
  runs: 2
