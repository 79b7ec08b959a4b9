# Why requests failed during a fault or operation that the swarm recovered from.
stale_task_list: >-
  {{ caller }} keeps calling stopped tasks of {{ service }} until it refreshes its task list, every
  {{ interval_s | duration }}
undetected_node: >-
  the swarm kept routing requests to {{ "the leader" if node == "leader" else node }} for {{ gossip_s | duration }}, until gossip detected the failure
  {%- if is_behind_balancer and healthcheck_s %}; the external load balancer also kept sending it traffic for about {{ healthcheck_s | number(2) }} s
  {%- elif is_behind_balancer %}; the external load balancer has no health check and never stopped{% endif %}
  {%- if has_late_errors %}; later errors came from keep-alive connections that were opened before the failure{% endif %}
hanging_calls: >-
  calls from {{ caller }} to the lost {{ service }} task hang, because they have no timeout
dead_connection: >-
  clients keep waiting on connections to the lost {{ service }} task, because they cannot detect
  that it is gone
stale_dns: >-
  {{ errors }}: "{{ caller }}" caches DNS answers, so it keeps calling the old tasks of {{ service }}
single_replica: >-
  {{ services | listed }} had no running task for {{ replaced_s | duration }}
not_ready: >-
  {{ service }} has no health check, so its new tasks get traffic during the {{ startup_s | duration }}
  that they need to start
only_task_stopped: >-
  {{ service }} has a single replica{{ " and is updated with stop-first" if is_rollout }}, so no task
  serves until the new one is ready
task_stopped: tasks of {{ service }} stopped while requests were still being sent to them
retry_storm: >-
  the retries of {{ clients | listed }} keep the swarm overloaded after the trigger is gone (a retry
  storm), and {{ error_rate | percent }} of the requests still fail at the end
overload: the remaining tasks cannot handle the load, so requests queue up and time out
failover: >-
  replica set "{{ replica_set }}" had no primary for {{ promoted_s | duration }}, until it promoted another member
old_primary: >-
  replica set "{{ replica_set }}" had a new primary after {{ promoted_s | duration }}, but {{ caller }} kept waiting
  on connections to the old one
