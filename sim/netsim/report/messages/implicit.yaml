# The conditions of implicit thresholds.
errors: "{{ threshold }}{{ ' outside faults and operations' if has_events }}"
sustained: no growing backlog in {{ workload }}
queue: no growing backlog in queue {{ queue }}
recovers: requests of {{ workload }} succeed again
limit: the limit {{ limit }} is not exceeded
update: the update of {{ service }} completes

# Why they are not met.
still_failing: >-
  {{ error_rate | percent }} of the requests still fail at the end of the run, after "{{ event }}"
  {%- if not is_final %}; use a longer duration to see whether they recover{% endif %}
update_in_progress: the run ended during the update; use a longer duration
