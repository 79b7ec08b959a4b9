# Conditions under which the maximum load holds: complete sentences.
approximated_policy: The {{ policy }} setting of {{ caller }} is not modeled, and can change the max load and the effect of failures.
unsearched_thresholds: The max load is not limited by {{ thresholds | listed(limit=3) }}, because that depends on events or gets no worse with more load.
kernel_costs: The kernel's work for each packet sets this limit, and differs between machines. netsim calibrate measures yours.
guessed_limit: The max load rests on the guess that {{ claim }}. Measure the rate, and state it with `{{ option }}`.
low_precision: To save time, few loads were tested; --effort full narrows the interval.
at_peak: >-
  Workload "{{ workload }}" varies over time and is counted
  {% if top_rps %}with {{ peak_rps | rps }}, its rate at the highest lasting load. Its top of {{ top_rps | rps }} is simulated too.
  {%- else %}at its peak of {{ peak_rps | rps }}.{% endif %}
below_autoscale_max: >-
  These figures apply to {{ replicas | plural("replica") }} of {{ service }}. Its autoscaler does not reach {{ max }},
  because no node can run more, a threshold fails before a task reaches the target, or clients keep their connections to the first tasks.
before_scaling: These figures apply before {{ service }} is scaled to {{ replicas | plural("replica") }}.
extrapolated: >-
  The max load is extrapolated: it is {{ "%.1f" | format(ratio) }}x the highest load at which the real
  system was measured. CPU time per request changes with load, so a recording closer to it narrows the range.
rare_failure: >-
  A lower load may only make this failure rarer, so no load is known to be safe. Remove its cause first.
no_think_time: >-
  Clients in the "{{ workload }}" workload have no think time, so they send as fast as they can.
  {% if waits_for_proxy %}docker-proxy limits their throughput.
  {%- elif resource %}They saturate the {{ resource }}, so the current load is the maximum.
  {%- elif is_delayed %}SYN retransmissions hold them back.
  {%- elif has_errors is defined and has_errors %}Their rate includes the requests that fail.
  {%- else %}Nothing is saturated, so more users would raise the throughput.{% endif %}
too_few_for_percentile: >-
  Some workloads have too few requests for {{ threshold }}, so a load passes if none of theirs is that slow.
