# How many replicas of api does the quickstart scenario need as its load grows? A grid of 3 x 3 points.
#   netsim sweep scenarios/sweeps/quickstart-replicas.yaml --out out/replicas
sweep:
  scenario: ../quickstart.yaml
  vary:
    services.api.replicas: [2, 4, 8]
    load.users.rate: [60/s, 140/s, 280/s]
  runs: 3
