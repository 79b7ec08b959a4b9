# What delays requests or wastes capacity: complete sentences.
syn_retransmitted: >-
  {{ share | percent(2) }} of the requests from {{ caller }} to {{ callee }} wait 1 s or more for a SYN retransmission, because
  {% if reason == "port_reused" %}IPVS drops the first SYN from a reused source port
  (net.ipv4.vs.conn_reuse_mode=1). Set it to 0, or keep connections open.
  {%- elif reason == "conntrack_full" %}a conntrack table is full. Raise nf_conntrack_max, or keep connections open.
  {%- elif reason == "snat_exhausted" %}source NAT has no free port. Keep connections open.
  {%- elif reason == "backlog_full" %}the listen backlog of {{ callee }} is full.
  {%- else %}the SYN or its reply is lost on the network.{% endif %}
imbalance: >-
  One of the {{ "{:,}".format(tasks) }} tasks of {{ service }} gets {{ share | percent(2) }} of its requests:
  {% set chooser = {"vip": "a VIP", "ingress": "the routing mesh", "dns": "DNS round robin"}[balancer] -%}
  {% if mechanism == "aligned_round_robin" %}the load balancer takes the nodes in strict turns, so the routing mesh of every
  node sends the connections of {{ caller }} to the same task at the same time.
  {%- elif mechanism == "same_first_tasks" %}{{ chooser }} balances connections, not requests. {{ caller }} keeps only a few on each node,
  and the round robin of every node starts with the same task.
  {%- elif mechanism == "kept_connections" %}{{ chooser }} balances connections, not requests. {{ caller }} reuses
  {{ connections | plural("connection") }} for {{ requests | plural("request") }}.
  {%- else %}{{ caller }} opens {{ connections | plural("connection") }}, but
  {% if balancer == "dns" %}keeps choosing the same address from the DNS answer
  {%- else %}the IPVS scheduler or its persistence keeps choosing the same task{% endif %}.{% endif %}
while_active: While {{ workload }} runs, the {{ resource }} is {{ share | percent(2) }} utilized.
hot_tasks: Only some of the {{ tasks }} tasks of {{ service }} are at their limit. On average, they are {{ share | percent(2) }} utilized.
idle_new_tasks: >-
  The {{ tasks | plural("task") }} added to {{ service }} got only {{ share | percent(2) }} of its requests, because kept
  connections stay with the old tasks. A maximum connection age moves them.
throttled: >-
  CPU limits throttle {{ services | listed }} in {{ "up to " if services[1:] }}{{ share | percent(2) }} of CFS periods.
  Requests then wait for the next period, even if the node has idle CPUs.
mesh_traffic: >-
  The routing mesh causes {{ share | percent(2) }} of the traffic on the {{ direction }} link of {{ node }}, by
  forwarding to tasks on other nodes. A port with `mode: host` avoids that.
bond_link: >-
  One link of {{ nic }} on {{ node }} is full at {{ rate_bps | bit_rate }} while another has room
  {%- if runs < total_runs %}, in {{ runs }} of {{ total_runs }} runs{% endif %}. Its hash policy {{ policy }} chooses a link by
  {% if policy == "layer2" %}the MAC addresses of a frame. `xmit_hash_policy: layer3+4` also separates connections.
  {%- elif "2+3" in policy %}the MAC and IP addresses of a frame. `xmit_hash_policy: layer3+4` also separates connections.
  {%- else %}addresses and ports, so a few large connections can share one.{% endif %}
userland_proxy: >-
  docker-proxy on {{ node }} takes {{ share | percent(2) }} of the latency of {{ workload }}, because it relays connections to
  {% if callee is defined and callee %}a port of the caller's own node. Call {{ callee }} by name on a shared network,
  {%- else %}localhost. Connect to the node's own address instead,{% endif %} or set `userland_proxy: false`.
busy_zone: >-
  The {{ group | node }}s in {{ label }} {{ zone }} average {{ share | percent(2) }} CPU, against {{ other_share | percent(2) }} for the other {{ group | node }}s.
  {% if reason == "spread" %}The spread preference gives each {{ label }} the same number of tasks, but {{ label }} {{ zone }} has only
  {{ nodes }} of the {{ group_nodes }} nodes. Add nodes there, or remove the preference.
  {%- elif reason == "tasks" %}They run {{ tasks | number(2) }} tasks each, against {{ other_tasks | number(2) }}.
  {%- else %}They run no more tasks, but their tasks or their network traffic need more CPU time.{% endif %}
busy_group: >-
  The {{ group | node }}s average {{ share | percent(2) }} CPU, against {{ other_share | percent(2) }} for the other groups with tasks.
  {% if reason == "constraints" %}Placement constraints keep {{ services | listed(limit=3) }} on them.
  {%- elif reason == "cores" %}They have only {{ cores | plural("CPU") }} each, and Swarm spreads tasks by their number, not by the size of the nodes.
  {%- else %}Their tasks or their network traffic need more CPU time.{% endif %}
largest_delay: >-
  Of the {{ statistic }} latency of {{ workload }}, {{ share | percent(2) }} is
  {{ {"wire": "propagation between nodes or sites", "outside": "round trips outside the swarm",
  "app.work": "CPU time of the services", "app.wait": "waiting for I/O or external services",
  "queue:tcp_window": "waiting for the TCP window, as in slow start",
  "queue:cpu": "waiting for a CPU" ~ (" or throttled by a CPU limit" if is_throttled else ""),
  "queue:outside_window": "waiting for the TCP window outside the swarm, as in slow start",
  "queue:workers": "waiting for a worker, mostly at " ~ service, "queue:threads": "waiting for a thread",
  "queue:switch": "waiting at a switch port", "queue:nic_tx": "waiting for a NIC",
  "queue:nic_rx": "waiting in a receive queue", "queue:other": "waiting at a limit",
  "queue:connection": "waiting for a connection", "retry": "retries", "syn.retry": "SYN retransmissions",
  "dns.upstream": "DNS lookups at the upstream resolver", "dns.retry": "DNS retries"}.get(component, "the network stage " ~ component) }}.
strict_turns: >-
  About {{ share | percent(2) }} of the median latency of {{ workload }} is a wait that other balancing would remove: the load
  balancer takes the nodes in strict turns, so all of them send to the same task of {{ service }} at once. Try
  `--set=outside.load_balancer.algorithm=random`.
