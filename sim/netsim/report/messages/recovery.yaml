# Causes that are found when the recovery from a fault is evaluated over all runs.
unserved: >-
  the swarm has settled, but
  {% if success_rate %}only {{ success_rate | percent }} of{% else %}no{% endif %}
  {% if kind == "queue" %}jobs of the "{{ name }}" queue
  {%- elif kind == "async_call" %}asynchronous calls to {{ name }}
  {%- else %}requests{% endif %} succeed
low_throughput: >-
  the swarm has settled, but "{{ workload }}" has only {{ fraction | percent }} of its
  earlier throughput
high_latency: >-
  the swarm has settled, but the requests of "{{ workload }}" take {{ "%g" % factor }} times as
  long as before
request_backlog: >-
  the swarm has settled, but {{ count | plural("request") }} of "{{ workload }}" are still
  unanswered
still_waiting: >-
  {{ count | plural("request") }} of "{{ workload }}" are still waiting or being retried, because {{ cause }}
message_backlog: >-
  the swarm has settled, but {{ count | plural("message") }} are still waiting in the queue
  "{{ queue }}"
in_some_runs: >-
  {{ cause }} (in {{ count }} of {{ runs }} runs){% for other, other_count in others %};
  {{ other }} (in {{ other_count | plural("run") }}){% endfor %}
exhausted: "the load needs {{ usage | percent }} of the {{ resource | resource }} afterward"
