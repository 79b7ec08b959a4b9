# The modeling assumptions that a result lists.
load_balancer: >-
  External traffic enters through a load balancer or DNS list in front of
  {{ nodes | listed if nodes else "all nodes" }}, which selects a node for each connection ({{ algorithm }}).
  {% if check_interval_s is none %}It has no health check.{% else %}It checks each node every
  {{ check_interval_s | duration }} and removes it after {{ check_failures | plural("failure") }}.{% endif %}{{
  " This is the default." if is_default }}
client: >-
  The clients of {{ workloads | listed(limit=3) }} use
  {{ "a pool of " ~ pool | plural("connection") if pool else "a new connection for each request" }}
  {%- if pool and new_share %}, new ones for {{ new_share | percent }} of the requests,{% endif %} and
  {{ "a timeout of " ~ timeout_s | duration if timeout_s else "no timeout" }}. This decides how many
  requests a crash fails (load.{{ workloads[0] }}.connection and timeout).
vrrp: >-
  External traffic goes to one virtual IP, which keepalived assigns to the first healthy node of
  {{ nodes | listed }} (VRRP version {{ version }}, advertisements every {{ advert_interval_s | duration }}).
  The address {{ "moves back" if preempts else "does not move back" }} when a node with a higher priority returns.
external_clients: >-
  External traffic comes from {{ clients | plural("client") }} with a round-trip time of {{ rtt_s | duration }}
  to the cluster. The clients' own machines and links are never a bottleneck.
single_switch: >-
  All nodes are connected to one
  {{ "non-blocking switch" if capacity_bps is none else "switch of " ~ capacity_bps | bit_rate }} with a latency of
  {{ latency_s | duration }} and a tail-drop buffer of {{ buffer_bytes | bytes }} per port.
several_switches: >-
  The network has {{ topology }}. Each switch adds {{ latency_s | duration }} and has a tail-drop buffer of
  {{ buffer_bytes | bytes }} per node port. A hash pins each connection to one spine (ECMP).
vpn: >-
  Traffic between nodes passes {{ name }} with an MTU of {{ mtu_bytes }}. Its CPU time is
  {{ "measured on one machine" if name in ("wireguard-go", "tinc") else "an estimate" }}, and is charged to the
  sending thread and the receiver's softirq. A limit of the VPN's own threads is not modeled.
shared_buffer: >-
  The ports of a switch share its buffer. Each port can queue up to {{ alpha | number }} times the free space.
machine: >-
  The {{ group | node }}s use the catalog values for {{ machine }}.{% if uncertain %}
  Values with low confidence: {{ uncertain | join("; ") }}.{% endif %}
smt: >-
  The CPUs of the {{ group | node }}s are hardware threads, two per core. Each runs at {{ speed | percent }} speed
  while both are busy, so the second thread adds {{ (2 * speed - 1) | percent }}.
numa: >-
  The {{ group | node }}s have {{ sockets }} CPU sockets, and the NIC is attached to one. The higher cost of
  copying data on the other sockets is averaged over all CPUs.
burst_credit: >-
  The NICs of the {{ group | node }}s start with full burst credit, {{ credit_bytes | bytes }} in each direction,
  which refills at {{ baseline_bps | bit_rate }}.
shared_nic: >-
  The nodes on {{ hypervisor }} share its NIC through a virtual switch. The vhost work runs on the virtual CPU
  that sends or receives.
host_profile: >-
  The CPU costs of the network stack on the {{ groups | nodes }} come from the host profile
  {{ profile }}{{ " (" ~ description.rstrip(".") ~ ")" if description }}. Calibrate it to your machines if
  microseconds matter.
docker_release: The nodes run Docker Engine {{ releases }}.
unmeasured_release: >-
  Docker Engine {{ releases | listed }} has not been measured for netsim. Its behavior is taken from its source
  code and release notes, and its timings from the nearest earlier measured release ({{ measured | join(", ") }}).
keepalive_time: >-
  The tcp_keepalive_time of {{ groups | listed }} is not simulated, because it affects only sockets that
  enable keepalive. Set it in the `sysctls` of such a service, or give its clients `connection.keepalive`.
socket_keepalive: >-
  The sockets of {{ services | listed }} are assumed to set SO_KEEPALIVE, without which tcp_keepalive_time
  has no effect.
public_addresses: >-
  No NAT gateway is given, so each node is assumed to reach {{ services | listed(limit=3) }} from its own
  public address, with all ports.
fix_public_addresses: 'If there is one, add "outside: {nat_gateway: {{ preset or "{ports_per_node: N}" }}}".'
nat_gateway: >-
  The NAT gateway has {{ ports | plural("port") }} for each {{ "node and " if per_node }}destination, and reuses
  them {{ "after " ~ delay_s | duration if delay_s else "at once" }}.
  {%- if idle_s %} It forgets a connection after {{ idle_s | duration }} without traffic.{% endif %}
  {%- if preset %} The preset {{ preset }} is from documentation, and was not measured.{% endif %}
external_service: >-
  The external service {{ service }} has {{ addresses | plural("IP") }}, a round-trip time of
  {{ rtt_s | duration }} and a mean response time of {{ response_s | duration }} at any load.
software_preset: >-
  {{ endpoint }} is simulated as {{ software }}{{ ", judging by its image name" if not is_explicit }}, with
  these defaults: {% for key, value in settings %}{{ key }}: {{ value }}{{ ", " if not loop.last }}{% endfor %}
  (sources in docs/software.md).
call_cycle: >-
  Asynchronous calls form an endless cycle, which is cut off at a depth of {{ depth }}. Give one of the calls a
  `share` below 100% to model how the cycle really ends.
cluster_store: >-
  Overlay networks are coordinated by {{ store }} on {{ nodes | plural("node") }}, without swarm mode. Docker
  Engine 23.0 removed this feature. Existing names and connections keep working without the store.
live_restore: >-
  On the {{ groups | nodes }}, service containers survive a restart of dockerd. This is hypothetical:
  swarm mode refuses nodes with live-restore (IsSwarmCompatible in Moby's daemon/config).
persistence: >-
  Clients of {{ services | listed }} stick to one task (IPVS persistence), so more tasks or nodes help only if
  there are enough client addresses to spread over them.
cpu_bound_jobs: >-
  A task of {{ services | listed }} finishes when each of its threads has used `job_duration` of CPU time.
  Within its CPU limit, it shares the CPU time left over by requests and packet processing equally with other
  CPU-bound containers. That leftover time is estimated to within 3% from a preliminary run.
standstill: >-
  A node that loses {{ stolen_fraction | percent }} or more of its CPU time to steal stops responding, and the
  managers mark it Down. This threshold is an assumption; with less steal, the node is only slower.
gossip: >-
  In a healthy cluster, gossip uses {{ low_bps | bit_rate }}{% if low_bps | bit_rate != high_bps | bit_rate %} to
  {{ high_bps | bit_rate }}{% endif %} of each node's link, and more while changes spread. It is subtracted from
  the link's capacity where it reaches 1%, and uses no CPU time.
no_faults: No faults or operations occur during the run.
container_cpu: >-
  Starting a container uses {{ start_s | map("duration") | unique | listed("or") }} of CPU time on its node, and
  stopping one uses {{ stop_s | duration }}. Requests compete with this work.
control_traffic: >-
  Heartbeats, Raft and gossip messages queue behind the load and are dropped on full links, based on the
  backlog sampled every 10 ms, up to 20 ms earlier. Image pulls share a node's link equally with the load.
  Heartbeats and Raft messages are too small to slow the load down.
warmup: The first {{ warmup_s | duration }} of each run are a warm-up and are not measured.
latency: >-
  Latency is measured from the start of the first attempt to the last byte of the response, for successful
  requests only.
currencies: >-
  {% if currencies[1:] %}The nodes are priced in {{ currencies | listed }}, so there is no total cost.
  {%- else %}Prices without a currency count as {{ currencies[0] }}.{% endif %}
cpu_credits: >-
  The nodes in group {{ group }} run at full speed, as they do while they have CPU credits. A load
  counts as sustained only up to their baseline of {{ baseline | percent }} CPU utilization.
