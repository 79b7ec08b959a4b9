# Warnings about a scenario file.
ignore_form: >-
  x-netsim takes the key ignore, with a list of codes. In a service of a stack file, it also takes
  software, software_options, unmodeled_options, role and dockerfile.
unknown_code: 'x-netsim lists "{{ name }}", which is not the code of any finding.'
replica_set_bypassed: >-
  {{ caller }} calls {{ service }} directly, so these requests do not follow the primary of the replica
  set {{ replica_set }}.
unused_sentinel: >-
  {{ service }} looks like a Sentinel, but no replica set lists {{ members | listed }}, so the
  simulation never promotes a replica.
follows_primary: >-
  netsim assumes that {{ caller }} follows a promotion in {{ replica_set }} at once. Some libraries
  keep waiting for a silent primary for about 15 minutes.
algorithm_unused: >-
  {{ caller }} knows one address of {{ callee }}, so its algorithm has no choice. Call tasks.{{ callee }} with discovery.
idle_race: >-
  {{ caller }} keeps idle connections {% if caller_s %}for {{ caller_s | duration }}{% else %}without a limit{% endif %},
  but {{ callee }} closes them after {{ server_s | duration }}. A request that is sent at that moment can fail, which is not simulated.
single_connection: >-
  {{ caller }} has one connection to {{ callee }}, which carries one request at a time and is closed
  by a timeout. A gRPC or HTTP/2 client behaves differently.
server_timeout: >-
  A request to {{ service }} can take {{ request_s | duration }}, but {{ setting }} ends it after
  {{ timeout_s | duration }}.
endless_request: >-
  {{ service }} holds each request for {{ wait_s | duration }}, which is longer than the run.
use_sessions: >-
  For WebSockets or server-sent events, give the workload `sessions: N` and remove the service's
  io_wait. Otherwise, lengthen the duration.
use_streams: >-
  For gRPC, replace `connection` with `client: grpc`. For HTTP/2, set `connection: {streams: 100}`.
add_replica_set: >-
  Add `replica_sets: {db: {software: sentinel, members: [{{ members | join(", ") }}]}}` with the
  primary first, and call db.
call_replica_set: >-
  Call {{ replica_set }} once instead, unless the client really uses only this member.
fix_shared_name: Give {{ owners | listed }} distinct names, and call the right one by its name.
shared_name: >-
  {{ caller }} calls "{{ name }}", which resolves to {{ owners | listed }} on the network {{ network }}.
  {%- if owners | length > 1 %} Docker's DNS returns their addresses in random order, so each new
  connection can reach any of them.{% endif %}
  {%- if others %} It is also the name of {{ others | listed }} on {{ other_networks | listed }},
  which Docker's DNS returns whenever {{ network }} has no running task of that name.{% endif %}
scheduler_bypassed: "{{ service }} uses endpoint_mode dnsrr, so its connections do not pass IPVS."
weights_ignored: The scheduler {{ scheduler }} ignores the weights of {{ service }}. wrr, wlc and sed use them.
weights_missing: "{{ service }} has no ipvs.weights, so wrr is the same as Docker's rr."
rare_connections: >-
  The clients of {{ service }} rarely open a connection, and {{ scheduler }} cannot distinguish a busy one from an
  idle one. It spreads the requests much like {{ "wrr" if has_weights else "Docker's rr" }}.
idle_upstreams: >-
  {{ proxy }} is configured to forward to {{ services | listed(limit=4) }}, but no simulated request goes there.
proxy_without_calls: >-
  {{ proxy }} is configured to forward to {{ services | listed(limit=4) }}, but has no "calls" in the scenario,
  so it answers every request itself.
fix_upstreams: Add the missing calls to services.{{ proxy }}.calls, or a workload for their route.
failing_call: >-
  {{ share | percent }} of the {{ "optional " if is_optional }}calls from {{ caller }} to {{ service }} fail
  {{- " (timeout: %s)" % timeout_s | duration if timeout_s }}.
fix_failing_call: >-
  Check that {{ service }} can answer in time. To fail the run on this, add the threshold "calls.{{ call }}.errors < 1%".
incomplete_value: "{{ key }} may not be {{ value }}: {{ reason }}."
fix_incomplete: 'Import the whole input, or confirm the value by deleting {{ key }} under "assumed".'
missing_call: "{{ caller }} now names {{ callee }}, but the scenario has no such call."
fix_missing_call: >-
  Run the same `netsim import` command again, or add {to: {{ callee }}} to the calls of {{ caller }}. If its
  requests make no such call, ignore the finding stale-scenario.
removed_service: "{{ name }} is no longer in the stack, but the scenario still has it."
dns_loop: >-
  {{ service }} names Docker's own resolver as its DNS server, so each lookup of an external name or of a service that is
  down goes round in a loop.
no_replicas: "{{ callee }} has no replicas, so it serves no call of {{ services | listed(limit=3) }}."
rejected_pings: >-
  {{ caller }} pings {{ callee }} every {{ interval_s | duration }} during calls of {{ time_s | duration }}, and a gRPC server with
  default settings then closes the connection.
unmet_need: >-
  {{ service }} cannot start, because it needs {{ callee }}, which
  {{ "has no task, and so no address" if is_absent else "gets its address only once it is healthy, and waits for " ~ service }}.
fix_unmet_need: >-
  {% if product == "nginx" %}Remove {{ callee }} from the configuration. Or add "resolver 127.0.0.11 valid=10s", and put its name in a variable or give its server "resolve".
  {%- elif product == "haproxy" %}Remove {{ callee }} from the configuration, or give its server "resolvers" and "init-addr libc,none".
  {%- else %}Let {{ callee }} run first, or let the service start without it.{% endif %}
nothing_serves: "{{ service }} has no replicas, so nothing serves its published port."
