sweep:
  scenario: swarm.yaml
  vary:
    services.web.replicas: [2, 3, 4]
