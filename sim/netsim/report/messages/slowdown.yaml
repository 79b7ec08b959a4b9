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
  One of the {{ tasks }} tasks of {{ service }} gets {{ share | percent(2) }} of its requests:
  {% set chooser = {"vip": "a VIP", "ingress": "the routing mesh", "dns": "DNS round robin"}[balancer] -%}
  {% if is_reused %}{{ chooser }} balances connections, not requests, and {{ caller }} reuses
  {{ connections | plural("connection") }} for {{ requests | plural("request") }}.
  {% if balancer == "ingress" %}Use more connections{% else %}Let it balance requests over tasks.{{ service }}{% endif %},
  or reconnect regularly.
  {%- else %}{{ caller }} opens {{ connections | plural("connection") }}, but
  {% if balancer == "dns" %}keeps choosing the same address from the DNS answer
  {%- else %}the IPVS scheduler or its persistence keeps choosing the same task{% endif %}.{% endif %}
throttled: >-
  CPU limits throttle {{ services | listed }} in {{ "up to " if services[1:] }}{{ share | percent(2) }} of CFS periods.
  Requests then wait for the next period, even if the node has idle CPUs.
mesh_traffic: >-
  The routing mesh causes {{ share | percent(2) }} of the traffic on the {{ direction }} link of {{ node }}, by
  forwarding to tasks on other nodes. A port with `mode: host` avoids that.
