# Why a threshold is inconclusive, or failed without a measured value.
far_beyond: the runs differ widely, but it misses the limit by a factor of {{ factor | number }} or more
limit_in_interval: the limit is inside the 95% confidence interval
no_baseline: no baseline was given; pass an earlier result with --baseline
no_samples: the baseline or this result has no samples of {{ metric }}
no_common_metric: the baseline and this result have no metric in common
run_too_short: >-
  the run ended {{ observed_s | duration }} after "{{ event }}"; a duration of
  {{ needed_s | duration }} would decide it
never_reached: >-
  {% if cause %}never happened: {{ cause }}{% else %}did not happen within {{ observed_s | duration }}
  of "{{ event }}"{% endif %}{% if count < runs %} (in {{ count }} of {{ runs }} runs){% endif %}
unfinished: some requests never finished, so the true value is higher
ongoing_outage: the outage still lasted when the run ended, so the true value is higher; increase "duration"
few_requests: >-
  {{ sent | plural("request") }} of {{ workload }} are too few to show the limit
  {%- if is_near %}, and some came close to a timeout; use --runs {{ runs }}{% endif %}
