# Why an estimate has no value or no confidence interval. These are clauses that other messages embed.
no_data: there is nothing to measure
single_run: only one run has a value; use at least 2 runs
few_batches: a single run has too little data for {{ batches }} batches; use more runs or a longer duration
autocorrelated: a single run is too strongly autocorrelated; use more runs or a longer duration
few_independent: >-
  the {{ requests | number }} requests of a single run are equivalent to only {{ independent | number }}
  independent ones, and the interval needs {{ needed | number }}; use more runs or a longer duration
few_requests: >-
  {{ percentile }} needs at least {{ needed | number }} completed requests in every run, but one run had
  only {{ completed | number }}
few_pooled: >-
  {{ percentile }} needs about {{ needed | number }} completed requests
  {%- if completed < needed %}, but got only {{ completed | number }}{% else %}, spread over several runs{% endif %};
  use --runs {{ runs }} or a longer duration
few_waits: p99 needs at least {{ needed | number }} samples in every run
zero_baseline: the baseline value is 0, so a relative change is undefined
single_pair: both results need at least 2 runs
no_value: "no value: {{ reason }}"
no_interval: "no confidence interval: {{ reason }}"
resource_groups: >-
  {% for reason, count in groups %}{{ reason }} ({{ count | plural("resource") }}){{ "; " if not loop.last }}{% endfor %}
