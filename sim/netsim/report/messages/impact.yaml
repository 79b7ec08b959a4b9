# Why requests failed during a fault or operation that the swarm recovered from.
stale_task_list: >-
  {{ caller }} kept calling stopped tasks of {{ service }}, because it refreshes its task list only every
  {{ interval_s | duration }}
undetected_node: >-
  traffic was still routed to {{ "the leader" if node == "leader" else node }} until the failure was detected.
  Swarm needed {{ gossip_s | number(2) }} s to detect it
  {%- if is_behind_balancer and healthcheck_s %}, and the external load balancer needed about {{ healthcheck_s | number(2) }} s
  {%- elif is_behind_balancer %}. The external load balancer never did, because it has no health check{% endif %}
  {%- if has_late_errors %}. Keep-alive connections to the lost node caused errors for longer{% endif %}
hanging_calls: >-
  calls from {{ caller }} to the lost {{ service }} task hung, because they have no timeout
dead_connection: >-
  clients kept waiting on their open connections to the lost {{ service }} task, because they
  could not detect that it was gone
stale_dns: >-
  {{ errors }}: "{{ caller }}" caches DNS answers, so it keeps calling the old tasks of {{ service }}
single_replica: >-
  {{ services | listed }} had no running task for {{ replaced_s | duration }}
not_ready: >-
  the new {{ service }} tasks got requests while they were still starting (for
  {{ startup_s | duration }}), because they have no health check
only_task_stopped: >-
  the only {{ service }} task stopped before the new one was ready{{ " (update order stop-first)" if is_rollout }}
task_stopped: the old {{ service }} tasks stopped without finishing their requests
retry_storm: >-
  the retries of {{ clients | listed }} keep the swarm overloaded after the trigger is gone (a retry
  storm), and {{ error_rate | percent }} of the requests still fail at the end
overload: the remaining tasks could not handle the load, so requests queued up and timed out
failover: >-
  replica set "{{ replica_set }}" had no primary for {{ promoted_s | duration }}, until it promoted another member
old_primary: >-
  replica set "{{ replica_set }}" had a new primary after {{ promoted_s | duration }}, but {{ caller }} kept waiting
  on connections to the old one
