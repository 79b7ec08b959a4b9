# Warnings about a simulation as a whole.
interrupted: Interrupted. The result covers the {{ completed }} of {{ planned }} runs that finished.
advice_interrupted: >-
  Interrupted. The result lacks
  {{ {"thresholds": "some checks of the thresholds, and what follows them", "max_load": "the max load and what follows it"}.get(step, "some failures or recommendations") }}.
followed_up: >-
  The runs ended too soon for a verdict, so the default checks are based on runs of
  {{ duration_s | duration }}. All figures refer to the original duration.
saturated: >-
  The {{ resource | resource }} is full. No backlog grows, but more load has to go elsewhere or wait.
few_sizes: >-
  The {{ sent | plural("request") }} of {{ workload }} include too few of its rare large messages, so latency, link
  usage and their intervals are probably too low. Pass `--set duration={{ suggested_s }}s`.
short_warmup: >-
  The warm-up of {{ warmup_s | duration }} is too short for {{ workload }}
  {%- if others %} and {{ others | length | plural("other workload") }}: the{% else %}: its{% endif %} latency takes another
  {{ transient_s | duration }} to settle. Pass `--set warmup={{ "%g" | format(suggested_s) }}s`.
tables_partly_filled: >-
  The connection rate is so high that the runs start with only {{ share | percent }} of the closed
  connections that conntrack would hold. Pass `--set warmup=120s` to fill the tables.
measured_latency: >-
  The scenario contradicts a measurement: at {{ rps | rps }}, the p50 of "{{ workload }}"
  {%- if route %} for {{ route }}{% endif %} was {{ measured_s | duration }} in the real system, and
  {% if simulated_s %}is {{ simulated_s | duration }}{% else %}no request succeeds{% endif %} here.
measured_capacity: >-
  The scenario contradicts a measurement: "{{ workload }}" saturated the real system at
  {{ measured_rps | rps }}, and saturates this one at {{ predicted_rps | rps }}.
ipvs_backend_removed: >-
  {{ packets | plural("packet") }} on open connections got a TCP reset because IPVS no longer had an entry
  for the connection, usually after its backend was removed. Clients that keep connections open must reconnect and retry (`retries: 1`).
ipvs_entry_expired: >-
  {{ packets | plural("packet") }} on open connections got a TCP reset because IPVS had no entry for the
  connection. IPVS drops an entry after 900 s without traffic, or when its backend is removed. Set
  net.ipv4.tcp_keepalive_time below 900 s, close idle connections (`idle: 10m`), or bypass IPVS with
  `endpoint_mode: dnsrr` or host-mode ports.
scheduler_interpreted: >-
  The IPVS scheduler {{ scheduler }} could not be compiled and runs as Python code, which is slower:
  {{ reason }}
scheduler_failed: >-
  The IPVS scheduler {{ scheduler }} raised an exception, so no backend was selected:
  {{ exception }}: {{ detail }}
