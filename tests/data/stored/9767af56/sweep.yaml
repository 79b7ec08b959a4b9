sweep:
  scenario: scenario.yaml
  vary:
    services.web.replicas: [1, 2]
    load.users.rate: {from: 10/s, to: 20/s, steps: 2}
  where: [load.users.rate <= 10/s * services.web.replicas]
  runs: 2
