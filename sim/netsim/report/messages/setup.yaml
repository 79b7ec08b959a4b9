# Short descriptions of what was simulated, for table cells.
distribution: "{{ mean_s | duration }}{% if kind != 'constant' %} on average ({{ kind }}){% endif %}"
uniform: "{{ low_s | duration }} to {{ high_s | duration }} (uniform)"
by_route: >-
  {% for route, time in routes %}{{ route ~ ": " if route }}{{ time }}{{ "; " if not loop.last }}{% endfor %}
call: >-
  {{ count ~ " x " if count > 1 }}{{ "queue " ~ queue if queue else target }}{% if fraction < 1 %}
  for {{ fraction | percent }} of requests{% endif %}{{ ", asynchronously" if not waits }}{{
  ", optional" if is_optional }}
users: '{{ users | plural("user") }} with a think time of {{ think_time }}'
arrival_rate: >-
  {% for at_s, rate in points %}{{ rate | rps(4) }}{% if points | length > 1 %} at
  {{ at_s | duration }}{% endif %}{{ ", then " if not loop.last }}{% endfor %}
  ({{ "Poisson" if process == "poisson" else process }} arrivals)
bulk_workload: >-
  {{ source }} to {{ target }}: {{ size_bytes | bytes }} in {{ flows | plural("flow") }}, starting at
  {{ start_s | duration }}
datagram_workload: >-
  {{ source }} to {{ target }}: {{ arrivals }}; datagrams of {{ size_bytes | bytes }} from
  {{ sockets | plural("socket") }}
request_workload: >-
  {{ source }} to {{ target }}: {{ arrivals }}; request {{ request_bytes | bytes }}, response
  {{ response_bytes | bytes }};
  {{ "pool of " ~ pool | plural("connection") if pool else "new connection per request" }}{{ ", TLS" if tls }}{{
  ", " ~ congestion | upper if congestion != "cubic" }},
  {{ "no timeout" if timeout_s is none else "timeout " ~ timeout_s | duration }},
  {{ "up to " ~ retries | plural("retry", "retries") if retries else "no retries" }}
leaf_spine: >-
  {{ racks | plural("rack") }} with a leaf switch each and {{ spines | plural("spine") }},
  {{ uplink_bps | bit_rate }} per uplink
wan: '{{ sites | plural("site") }} linked{% if rate_bps %} at {{ rate_bps | bit_rate }}{% endif %} with {{ latency_s | duration }} latency'
fabric: '{{ layers | join("; ") or "One switch" }}'
