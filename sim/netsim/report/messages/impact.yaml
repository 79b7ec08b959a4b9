# Why requests failed during a fault or operation that the swarm recovered from.
stale_task_list: >-
  {{ caller }} keeps calling stopped tasks of {{ service }} until it refreshes its task list, every
  {{ interval_s | duration }}
undetected_node: >-
  the swarm kept routing requests to {{ "the leader" if node == "leader" else node }} for {{ gossip_s | duration }}, until gossip detected the failure
  {%- if is_behind_balancer and healthcheck_s %}; the external load balancer also kept sending it traffic for about {{ healthcheck_s | number(2) }} s
  {%- elif is_behind_balancer %}; the external load balancer has no health check and never stopped{% endif %}
hanging_calls: >-
  calls from {{ caller }} to the lost {{ service }} task hang, because they have no timeout
single_replica: >-
  no task of {{ services | listed }} was left until a replacement ran, after {{ replaced_s | duration }}
