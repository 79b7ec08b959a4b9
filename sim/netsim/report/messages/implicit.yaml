# The conditions of implicit thresholds.
errors: "{{ threshold }}{{ ' except during faults and updates' if has_events }}"
sustained: no growing backlog in workload "{{ workload }}"
queue: no growing backlog in queue "{{ queue }}"
cpu_credits: node group "{{ group }}" keeps its CPU credits
recovers: workload "{{ workload }}" recovers
# A limit is listed only if it is exceeded.
limit: "{{ limit | finding_title }}"
update: the update of {{ service }} completes
# Listed only if it is not met.
reachable: all tasks are reachable
# Listed only if it is in doubt.
headroom: enough CPU within the measurement's uncertainty

# Why they are not met.
still_failing: >-
  {% if error_rate %}{{ error_rate | percent }} of the requests still fail
  {%- else %}requests are still backed up{% endif %} at the end of the run, after
  {% if event.startswith("oom_kill ") %}{{ event.split()[1] }} ran out of memory{% else %}"{{ event }}"{% endif %}
  {%- if not is_final %}; use a longer duration to see whether they recover{% endif %}
may_be_saturated: >-
  {{ service }} needs {{ utilization | percent }} of its CPU if a request takes {{ cpu_s | duration }}
  {%- if ratio > 1.1 %}; the load is {{ "%.1f" | format(ratio) }}x the measured one, so record a higher load{% endif %}
update_in_progress: the run ended during the update; use a longer duration
