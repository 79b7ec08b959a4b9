"""The answering side. It owns workers, message queues and Docker's health checks.

1. `server` processes a request on one of the task's `workers`, calls other services and responds.
   `cancellation` stops it if the client has left. `life_cycle` starts and replaces the workers.
2. `external` stands in for `server` at a host outside the swarm.
3. `message_queues` and `health_checks` give the workers further work.
"""
