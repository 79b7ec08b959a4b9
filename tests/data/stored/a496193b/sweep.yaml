sweep: {scenario: scenario.yaml, vary: {services.web.replicas: [1, 2]}}
