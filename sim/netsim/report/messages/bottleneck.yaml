# Names of bottlenecks. Each is a noun phrase that can stand alone or inside a sentence.
node_cpu: >-
  CPU on {{ "the busiest " ~ group | node if group is defined and group else node }}
  {%- if service %} (mostly used by {{ "background threads of " if is_background }}{{ service }}){% endif %}
hot_node: >-
  CPU on the busiest {{ group | node }} (its tasks of {{ services | listed }} get {{ ratio | round(1) }} times their share)
imbalance: uneven balancing from {{ caller }} to {{ service }}
buffer: buffers of the switch ports, which bursts overflow
socket_buffer: UDP receive buffer of {{ service }}
hypervisor_cpu: CPU on hypervisor {{ hypervisor }}
cpu_limit: >-
  CPU limit of {{ service }} ({{ replicas | plural("replica") }} x {{ cpus | number }} {{ "CPU" if cpus == 1 else "CPUs" }})
per_replica: >-
  {{ "capacity" if workers else "CPU" }} of {{ service }} (each replica is limited to
  {{ [cpus and (cpus | number) ~ (" CPU" if cpus == 1 else " CPUs"), threads and threads | plural("thread"),
  workers and workers | plural("worker")] | select | list | listed }})
together: "{{ limits | listed }}"
open_files: open file limit of {{ service }} (room for {{ connections | plural("connection") }} per replica)
connections: connection limit of {{ service }} ({{ connections | number }} per replica)
memory_limit: memory limit of {{ service }} ({{ limit_bytes | bytes }})
workers: >-
  worker pool of {{ service }} ({{ workers | number }}
  {{ ("process" if workers == 1 else "processes") if process_setting else "worker" if workers == 1 else "workers" }} per replica)
link: >-
  {{ "network link of the busiest " ~ group | node if group is defined and group else link }}
  ({{ rate_bps | bit_rate }}{% if pps %}, {{ pps | number }} packets/s{% endif %})
bond_link: "{{ link }} under the hash policy {{ policy }}"
threads: >-
  CPU of {{ service }} ({{ "one thread at a time, so" if threads == 1 else "its threads can use" }} {{ threads | plural("CPU") }} per replica)
health_check: health check of {{ service }} ({{ timeout_s | duration }} timeout)
backlog: listen backlog of {{ service }}
workload_pool: >-
  connection pool of load generator "{{ workload }}" ({{ size | plural("connection") }})
streams: limit of {{ streams | plural("concurrent stream") }} on each connection of {{ client }}
call_limit: >-
  {{ "rate" if is_rate else "concurrency" }} limit from {{ service }} to {{ callees | listed }}
  ({{ size | number ~ " req/s" if is_rate else size | plural("request") }} per
  {{ {"task": "", "source": "source address and ", "backend": "backend and "}[per] }}replica)
service_pool: connection pool from {{ service }} to {{ callee }}
ports: "{{ 'SNAT' if is_snat else 'ephemeral' }} ports ({{ path }})"
gateway_ports: NAT gateway ports ({{ path }})
firewall_timeout: idle timeout of the provider's firewall
gateway_timeout: idle timeout of the NAT gateway
external_limit: >-
  {{ "limit of " ~ connections | plural("connection") if connections else "rate limit" }} at {{ service }}
conntrack: conntrack table of {{ node }}
cpu_baseline: CPU baseline of {{ node }} ({{ baseline | percent }} without CPU credits)
burst_baseline: baseline network bandwidth of {{ node }} (without burst credit)
receive_queues: NIC receive queues of {{ node }}
retry_storm: retries of {{ clients | listed }}, which turn a burst of timeouts into a lasting overload
timeout: >-
  {{ timeout_s | duration }} timeout {% if callee %}from {{ client }} to {{ callee }}{% else %}of workload "{{ client }}"{% endif %}
server_timeout: "{{ timeout_s | duration }} timeout of the server in {{ service }}"
ipvs_timeout: IPVS idle timeout for the responses of {{ services | listed }}
dns: lost DNS queries of {{ services | listed }}
mtu: >-
  MTU of network {{ network }} ({{ packet_bytes }}-byte packets, but {{ node }} accepts only {{ max_bytes }})
blocked: blocked traffic ({{ reason }})
wan_hops: latency of the WAN ({{ time_s | duration }} per request, fabric.wan.latency)
slow_start: TCP slow start on the idle connections of {{ services | listed }}
external: response time of the external service {{ service }} ({{ time_s | duration }})
resolver: DNS lookups of {{ service }} ({{ time_s | duration }} each, {{ setting }})
userland_proxy: relaying by docker-proxy ({{ share | percent }} of the work for {{ workload }}, userland_proxy)
encryption: encryption of network {{ networks | listed }} ({{ share | percent }} of the work for {{ workload }}, encrypted)
virtual_network: >-
  packet processing in Docker's networks (bridges, NAT or VXLAN take {{ share | percent }} of the work for {{ workload }})
round_trips: chain of {{ count }} calls from {{ service }} to {{ callee }} ({{ setting }})
client_rtt: round trips to the external clients ({{ rtt_s | duration }} each, outside.rtt)
service_time: >-
  {{ "CPU time" if key == "cpu" else "I/O wait" }} of {{ service }} ({{ time_s | duration }} per request, work.{{ key }})
tcp_buffers: >-
  TCP buffers of {{ owner }} (a window of {{ window_bytes | bytes }} per round trip of {{ rtt_s | duration }} allows
  {{ rate_bps | bit_rate }} per connection, {{ setting }})
flow_rate: limit on a single flow ({{ rate_bps | bit_rate }}, {{ setting }})
client_link: link of each external client ({{ rate_bps | bit_rate }}, outside.rate)
packet_loss: packet loss, which slows TCP down ({{ loss | percent }}, {{ setting }})
port_reuse: handling of reused source ports in IPVS, which drops SYNs to {{ service }} (conn_reuse_mode=1)
port_search: the search of {{ client }} for a free port, because closed connections hold half of them
