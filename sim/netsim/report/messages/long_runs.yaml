# Why the runs of a large scenario keep their full length.
key: "{{ key }} acts at certain times"
threshold: "{{ threshold }} depends on the length of a run"
sessions: sessions open or time out during the run
near: >-
  {% if kind == "limit" %}a limit on the calls of {{ name }} is nearly full
  {%- elif kind == "check" %}a health check of {{ name }} is close to its timeout
  {%- elif kind == "autoscale" %}the autoscaler of {{ name }} may act
  {%- elif kind == "memory" %}the memory of {{ name }} is nearly full
  {%- else %}the users of {{ name }} nearly fill a resource{% endif %}
unsettled: shorter ones had too few requests, or had not settled
