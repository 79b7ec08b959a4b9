# Why the run of a row may not stand for the whole event at the full load.
fill: >-
  {% set owner, _, rest = subject.partition("/") %}{% set kind, _, callee = rest.partition("/") -%}
  {% if kind == "pool" %}the pool of {{ owner }}{% if callee %} to {{ callee }}{% endif %}
  {%- elif kind == "limit" %}the concurrency limit of {{ owner }} on {{ callee }}
  {%- elif kind == "rate_limit" %}the rate limit of {{ owner }}{% if callee %} on {{ callee }}{% endif %}
  {%- elif kind == "size" %}the queue {{ owner }}
  {%- elif kind == "tasks" %}a busy task of {{ owner }}
  {%- elif kind in ("workers", "connections", "open_files", "memory") %}the {{ kind | replace("_", " ") }} of {{ owner }}
  {%- elif kind %}the {{ subject | resource }}
  {%- else %}the {{ owner | replace("_", " ") }} of a node{% endif %} may fill up
reconnections: the handshakes of all sessions may overload the swarm
unscaled: it is unknown how its failures grow with the load
remaining: requests still failed at the end of its light run
threshold: "{{ threshold }} may be missed afterward"
steps: later steps may do more harm than the first {{ steps }} of {{ all_steps }}
hot_spot: the update may leave the pools to {{ service }} on too few tasks
