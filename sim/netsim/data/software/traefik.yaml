description: Traefik with its swarm provider
images: [traefik]
measured_on: Traefik 3.7.15 in front of a five-node swarm
calls.tasks:
  value: true
  source: >-
    measured: it connects to the task addresses, not to the service's VIP
calls.discovery: {value: 15s, source: "measured: refreshSeconds, counted from startup"}
calls.connection:
  value: {pool: 200, idle: 90s}
  source: >-
    measured: up to 200 idle connections per task
calls.connect_timeout:
  value: 30s
  source: >-
    measured: dialTimeout; a dead task causes status 504. There is no response timeout
