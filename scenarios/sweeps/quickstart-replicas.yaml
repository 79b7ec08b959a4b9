# How many replicas does the quickstart scenario need as its load grows? A grid of 4 x 3 points.
#   netsim sweep scenarios/sweeps/quickstart-replicas.yaml --out out/replicas
sweep:
  scenario: ../quickstart.yaml
  vary:
    services.web.replicas: [2, 3, 4, 6]
    load.users.rate: [180/s, 240/s, 300/s]
  runs: 3
