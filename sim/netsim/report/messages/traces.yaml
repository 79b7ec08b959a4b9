# Notes about the traces that `netsim import --traces` has read.
damaged_file: >-
  {{ file }}: read {{ spans | plural("span") }}
  {%- if skipped %} and skipped {{ skipped | plural("malformed record") }}{% endif %}.
  {%- if is_truncated %} The rest of the file is damaged or cut off.{% endif %}
unknown_sampling: >-
  The traces do not state their sampling rate, so the real load may be higher than they show. Pass
  --load or --requests to set it.
search_limit: >-
  There are exactly {{ traces }} traces, which is a default search limit of Jaeger or Zipkin. Raise
  the limit to export more.
missing_spans: >-
  Spans were dropped or not exported:
  {%- if orphans %} the parent is missing for {{ orphans | plural("span") }}{% endif %}
  {%- if orphans and lost_requests %}, and{% endif %}
  {%- if lost_requests %} the server span is missing for {{ lost_requests | plural("call") }} to
  {{ services | listed(limit=5) }}{% endif %}. Calls per request may be too low.
retries: >-
  {{ retries | plural("failed attempt") }} to call {{ services | listed(limit=5) }}
  {{ "was" if retries == 1 else "were" }} retried. Each call is counted once, so the load of the
  retries is not simulated.
not_in_stack: >-
  Added {{ services | listed }} from the traces, because no service of the stack matches. To match a
  service, give it that name as a network alias or in OTEL_SERVICE_NAME.
joined: >-
  Attached {{ services | listed }} to the network "{{ network }}", because the traces show calls
  that the networks of the stack do not allow.
slower_when_busy: >-
  Requests to {{ services | listed(limit=5) }} took more than twice as long on average as at quiet
  moments, which the scenario uses. If a lock or a pool is the reason, set work.workers to its size.
workers: >-
  Requests queued for {{ service }} whenever it had {{ workers | plural("request") }} in progress.
  {% if is_applied %}The scenario takes that as its number of workers.
  {%- else %}Check that work.workers in the scenario matches this.{% endif %}
