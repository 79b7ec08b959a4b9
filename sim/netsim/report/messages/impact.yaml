# Why requests failed. Each entry is a clause without a final period.
both: "{{ first }}, and {{ second }}"
other_nodes: >-
  {{ cause }}, and likewise for {{ nodes | length | plural("other node") if nodes[2:] else nodes | listed }}
other_links: '{{ cause }}, and likewise for {{ count | plural("other link") }}'
tied_up: "{{ cause }}, which tied up {{ queue }}"
optional_call: "waiting for an optional call tied up {{ queue }}, because {{ cause }}"
left_backlog: "{{ cause }}, which left a backlog"
abandoned_work: >-
  {{ cause }}, {{ "which left a backlog of abandoned requests at " ~ service
  if is_backlog else "while " ~ service ~ " worked on abandoned requests" }}
workers_of: the workers of {{ service }}
pool_of: the connection pool of {{ caller }}
unexplained: netsim recorded no reason

# Tasks and nodes that are missing.
no_task: "{{ service }} had no running task"
scaled_to_zero: it was scaled to 0 replicas
no_backend: "{{ caller }} found no task of {{ service }} in its load balancer or DNS"
not_ready: >-
  the new {{ service }} tasks got requests while they were still starting (for
  {{ startup_s | duration }}), because no health check held the traffic back
task_stopped: >-
  {{ service }} tasks {{ "stopped without finishing their requests" if is_established
  else "still got new connections after they had stopped" }}
caller_exited: the task that sent the requests of {{ caller }} stopped
undetected_node: Swarm kept routing to the tasks {{ "in" if "=" in node else "on" }} {{ node }} until it detected the failure
caller_routing: >-
  {{ caller }} kept routing to the tasks {{ "in" if "=" in node else "on" }} {{ node }}
  {{- " until its health check failed" if has_check else ", because it does not check their health" }}
external_balancer: >-
  the external load balancer kept sending to {{ node }}
  {%- if has_check %} until its health check failed
  {%- else %}, because it has no health check{% endif %}
kept_alive: >-
  keep-alive connections through the external load balancer still led to {{ node }} after its health check
  had failed
floating_address: clients kept sending to {{ node }} until they reached the new holder of its floating address
no_entry_node: >-
  {{ caller }} could enter only through {{ nodes | listed(limit=3) }}, which {{ "were" if nodes[1:] else "was" }}
  unavailable
node_on_path: traffic had to pass {{ node }}, which was down
failover: replica set "{{ replica_set }}" had no primary until it promoted another member
lost_member: '{{ caller }} kept trying a member of replica set "{{ replica_set }}" that no longer served'
stalled_set: all members of replica set "{{ replica_set }}" waited for one that they could not reach
unconfirmed: too few members of replica set "{{ replica_set }}" could confirm the requests
tied_connection: >-
  {{ proxy }} kept the connections of {{ caller }} tied to a lost member of replica set "{{ replica_set }}"
degraded_task: requests went to the degraded task {{ task }}
hung_calls: "{{ caller }} kept waiting for the calls that it had made while {{ service }} was degraded"
slow_external: requests timed out while calls to the external service {{ service }} were unanswered
degraded_external: the external service {{ service }} did not respond normally

# Callers that lag behind.
stale_task_list: >-
  {{ caller }} kept calling stopped tasks of {{ service }}, because it refreshes its task list only every
  {{ interval_s | duration }}
stale_dns: >-
  {{ caller }} kept calling an old address of {{ service }}, because it
  {{ "resolves the name only once, at startup" if is_once else "caches DNS answers" }}
stale_flow: >-
  an old conntrack or IPVS entry kept the UDP flow of {{ caller }} from the running tasks of {{ service }}
dead_connection: >-
  {{ caller }} kept waiting on open connections to the lost {{ service }} task{{ " without a timeout" if not has_timeout }}
old_primary: >-
  replica set "{{ replica_set }}" had a new primary, but {{ caller }} kept waiting on connections to the old one
reconnect_backoff: "{{ caller }} was still waiting to reconnect when {{ service }} was available again"

# Capacity and limits.
overload: the remaining {{ service }} tasks could not handle the load ({{ shortage }})
imbalance: uneven balancing overloaded some tasks of {{ service }} while the others had room
retry_storm: >-
  the retries of {{ clients | listed }} keep the swarm overloaded after the trigger is gone (a retry
  storm), and {{ error_rate | percent }} of the requests still fail at the end
cpu: the CPUs of {{ node }} were all busy
cpu_steal: "{{ node }} was short of CPU time while {{ fraction | percent }} of it was stolen"
daemon_dead: "{{ caller }} could not resolve names, because dockerd was not running on {{ node }}"
daemon_paused: "{{ caller }} could not resolve names, because dockerd was hanging on {{ node }}"
mesh_closed: a node closed its routing mesh while its dockerd was stopping or starting
frozen: requests waited for {{ node }}, whose CPUs had stopped
cpu_limit: "{{ service }} was throttled by its CPU limit"
threads: all threads of {{ service }} were busy
workers: all workers of {{ service }} were busy{% if callee %} waiting for {{ callee }}{% endif %}
backlog: the listen backlog of {{ service }} was full
pool: the pool of {{ size | plural("connection") }} from {{ caller }} to {{ service }} was exhausted
connection_limit: >-
  {{ service }} {{ "closed or refused" if reclaims else "refused" }} connections from {{ caller }}
  {{ "near" if reclaims else "at" }} its limit of {{ limit | plural("connection") }}
  {{- " (ulimit nofile)" if kind == "open_files" }}
rate_limit: "{{ caller }} reached its rate limit for {{ service }}"
concurrency_limit: "{{ caller }} reached its limit of concurrent requests to {{ service }}"
queue_full: the message queue at {{ service }} was full
socket_buffer: the UDP receive buffer of {{ service }} was full
slow_server: "{{ service }} took too long to respond"

# The network.
slow_network: the round trips between {{ caller }} and {{ service }} took too long
link_down: the {{ link | resource if link else "link of " ~ node }} was down
packet_loss: packets were lost on the {{ link | resource if link else "link of " ~ node }}
link_full: the {{ link | resource }} was congested
link_delay: the {{ link | resource if link else "link of " ~ node }} delayed packets
ring_full: the receive queue of {{ node }} overflowed
conntrack: the conntrack table of {{ node }} was full
invalid_packet: conntrack on {{ node }} marked late packets as invalid, which reset their connections
partition: a network partition cut off {{ nodes | listed(limit=3) }}
missing_entry: >-
  {{ node }} {{ "could not reply, because it " if is_reply else "" }}lacked the overlay's neighbor and forwarding entries
  for {{ name or "the load balancer" }} on {{ owner }}
blocked: traffic to {{ service }} was blocked
mtu: full-size packets of network {{ network }} exceeded the MTU on the way to {{ node }}
ports: '{{ caller }} ran out of {{ "NAT" if is_nat else "ephemeral" }} ports for connections to {{ service }}'
gateway_ports: the NAT gateway ran out of ports for connections from {{ caller }} to {{ service }}
firewall_idle: the provider's firewall had forgotten the idle connections from {{ caller }} to {{ service }}
gateway_idle: the NAT gateway had forgotten the idle connections from {{ caller }} to {{ service }}
external_rate: "{{ service }} rejected requests from {{ caller }} at its rate limit"
proxy_ports: docker-proxy on {{ node }} ran out of ephemeral ports for connections to {{ service }}
port_reuse: IPVS dropped the SYNs to {{ service }} that reused a port (conn_reuse_mode=1)
dns: the DNS lookups of {{ caller }} for {{ service }} failed or took too long
disconnected: "{{ caller }} had no network path to {{ service }}"
reset: the connections from {{ caller }} to {{ service }} were reset
ipvs_expired: IPVS had forgotten the idle connections from {{ caller }} to {{ service }}
ipvs_late: IPVS had forgotten the idle connections by the time that {{ service }} responded
resolver_limit: the upstream DNS resolver dropped the queries of {{ caller }} for {{ service }} at its rate limit
