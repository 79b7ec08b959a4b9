description: a custom application
role: app
cost:
  cpu: [300us, 10ms, 200ms]
  source: >-
    estimated (low confidence), because the cost depends on the application's own code. Fifteen
    measured applications took from 0.4 ms (Express) to 180 ms (Redmine), with a median of 7 ms
