# The progress of `netsim plan --load`, and why it has no plan.
today: Searching for today's max load
trying: >-
  {{ {"steer": "Trying", "decide": "Making plain runs of", "verify": "Verifying"}[stage] }} a swarm of {{ nodes | plural("node") }};
  {{ {"steer": "plain runs and a verification", "decide": "a verification", "verify": "the max loads"}[stage] }} will follow
highest: Searching for the highest load that can be reached
step: Searching for the max load after step {{ number }} of {{ total }}
failures: Simulating the worst failure, before and after
missed: no change was found that meets {{ threshold }}
event: '{% if reason %}{{ reason.rstrip(".") }}. {% endif %}{{ advice }}'
# The steps, and why each is needed.
force: run `docker service update --force` for {{ services | listed(limit=4) }}
stays_empty: Swarm moves no running task, so the new nodes would get too few
no_addresses: the new tasks and nodes would find no free address
tasks_too_busy: the tasks would be too busy
too_busy: >-
  the busiest {{ group | node }} would {{ "need" if utilization > 1 else "use" }} {{ utilization | percent }} of its capacity
  {{- " after the failure" if is_down }}
too_close: A cheaper swarm of {{ nodes }} nodes may be enough, but is too close to {{ threshold }} for a run to pass.
fails_without: '{% if cause %}{{ cause.rstrip(".") }}{% else %}{{ threshold }} would not be met{% endif %}'
