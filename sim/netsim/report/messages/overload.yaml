# Why a load is not sustained: clauses that start in lower case and have no final period.
threshold: the threshold {{ threshold }} fails
errors: requests from the "{{ workload }}" workload fail ({{ errors | join(", ") }})
hard_limit: >-
  requests from the "{{ workload }}" workload fail ({{ errors | join(", ") }}) because a limit is exceeded at
  {{ where }} ({{ limit }}: {{ used | number }} of {{ maximum | number }})
saturated: the {{ resource }} is saturated
unhealthy: health checks of {{ services | listed }} time out, so Swarm kills busy tasks
cpu_credits: >-
  {{ node }} uses {{ ratio | number(2) }} times its CPU baseline, so it is throttled or surcharged once its CPU credits run out
after_minutes: this limit is reached after some minutes, later than these runs end
no_value: threshold {{ threshold }} has no measured value{% if reason %} ({{ reason }}){% endif %}
