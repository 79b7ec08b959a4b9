# Details of the events in the timeline.
with_node: with {{ node }}
on_node: "on {{ node }}"
from_node: "from {{ node }}"
primary_of: "primary of {{ replica_set }}"
term: "term {{ term }}"
network: "{{ network }}"
tasks: "{{ tasks | plural('task') }}"
size: "{{ size_bytes | bytes }}"
snapshot: >-
  {{ tasks | plural('task') }}, {{ size_bytes | bytes }};
  {{ retained | plural('older snapshot') }} retained
restart_policy: "restart_policy.{{ key }} is {{ value }}"
autoscale: >-
  {{ before }} to {{ after }}:
  {% if metric == 'requests' %}{{ value | rps }} per task
  {%- else %}{{ value | percent(2) }} of workers busy{% endif %}
bond_links: "using link{{ 's' if links | length > 1 }} {{ links | listed }}"
node_down: "{{ node }} is down"
not_locked: the node is not locked

# Warnings about a run.
control_traffic_delayed: >-
  Heartbeats and gossip queue behind data for up to {{ delay_s | duration }} at the {{ resource }}.
  Gossip probes time out after {{ probe_timeout_s | duration }} and heartbeats after
  {{ heartbeat_timeout_s | duration }}, so failures are detected late and healthy nodes may be
  marked down.
false_failures_ignored: >-
  The load would cause nodes to be marked down or tasks to fail their health checks. The effect was
  not simulated, because {{ key }} does not support changes to the swarm during a run.
distant_managers: >-
  {% if leader %}If {{ leader }} leads, it{% else %}The leader{% endif %} needs a round trip of
  {{ round_trip_s | duration }} to reach a majority of the managers.
  {% if write_s %}Each write then takes about {{ write_s | duration }}, and from {{ max_round_trip_s | duration }} on, writes back up.
  {%- else %}From {{ max_round_trip_s | duration }} on, writes back up, and lost tasks may not be replaced for minutes.{% endif %}
