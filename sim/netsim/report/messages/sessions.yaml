# Connections that stay open, such as WebSockets: causes, fixes, limits and default thresholds.
stopped: the clients of "{{ workload }}" stop reconnecting
unnoticed: >-
  the clients of "{{ workload }}"
  {% if delay_s is none %}never notice{% else %}need {{ delay_s | duration }} on average to notice{% endif %}
  that their connection is dead
disconnected: clients of "{{ workload }}" are still trying to reconnect
storm: the clients of "{{ workload }}" all reconnect within a few seconds
set_options: >-
  for the {{ client }} clients of "{{ workload }}", set {{ settings | listed }}
keep_reconnecting: make the clients of "{{ workload }}" open a new connection after every error
add_pings: >-
  let the clients of "{{ workload }}" ping every {{ interval_s | duration }}, and reconnect after
  {{ timeout_s | duration }} without a reply
add_delay: >-
  let the clients of "{{ workload }}" wait a random time of up to {{ delay_s | duration }} before they reconnect
assumed_client: >-
  "{{ workload }}" names no client library, so netsim assumes the pings and reconnection delays of socket.io.
limit: >-
  Each task of {{ server }} gets {{ used | plural("session") }} and accepts {{ max | plural("connection") }}.
fix_limit: Add replicas, or raise the program's limit on connections.
connected: the sessions of "{{ workload }}" are connected
not_connected: >-
  {{ fraction | percent }} are disconnected
  {%- if is_routine %} on average, because they keep being closed
  {%- else %} {{ "before the first event" if is_before else "at the end of the run" }}{% endif %}
  {%- if not is_final %}; use a longer duration to see whether they recover{% endif %}
workload: "{{ count | plural('session') }} from outside to {{ target }}"
