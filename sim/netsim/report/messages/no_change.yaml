# Why a problem has no recommendation: complete sentences.
one_task: >-
  {{ where }} is down until it runs again.
  {%- if storage == "local" %} It stores data, so it needs a standby.
  {%- else %} Only a standby, or a second replica, avoids that.{% endif %}
one_copy: "{{ where }} is down until it runs again. A second replica would not share its work, so it needs a standby."
pinned: >-
  {{ where }} cannot run on any other node.
  {% if storage == "local" %}It stores data, so it needs a standby with automatic failover (replica_sets in a scenario).
  {%- elif storage is none %}If it stores data, it needs a standby with automatic failover.
  {%- elif storage == "replicated" %}Keep it there, with its data. It is a member of a cluster, but netsim sends it all
  the calls. If its clients use the other members too, they need not fail.
  {%- else %}It needs a second node that its constraints allow
  {{- ", with its certificates" if storage == "certificates" }}.
  {%- endif %}
not_only_managers: More managers are not enough. {{ reason }}
external: No setting of Docker makes {{ where }} respond. Cache its responses, or give the calls a fallback.
degraded: Only a fallback after a short timeout in its callers keeps requests from failing while {{ where }} is degraded.
no_image: Pull the images in advance, or run a registry mirror. netsim does not simulate either.
by_hand: No setting repairs {{ where }}. An operator must restart or rejoin it.
slow_writes: Keep a majority of the managers close together, with fast disks and links without loss.
permanent_fault: The fault never ends. Give it a duration with "for".
run_ended: The run ended before the recovery. Increase "duration".
members: "{{ where }} needs enough members on other nodes. netsim does not move members, because they store data."
data_lost: >-
  Give the members of {{ where }} a volume and persistence, or a restart delay that is longer than the failover.
two_copies: >-
  Swarm starts a new task of {{ where }} even if the old one has not stopped. Before an update or a drain, scale it to 0
  and wait until its container is gone. On shared storage, it also needs a lock that works across nodes.
daemon_stop: >-
  No setting of {{ where }} gives it more time when dockerd stops. First run `docker node update --availability drain`
  for the node, and wait until its containers are gone.
stalled_consumer: Give {{ where }} a heartbeat or a socket timeout for its broker. That depends on its library.
sessions_down: No client setting helps while the service behind {{ where }} is down.
minor: Less than one second of traffic is lost, so netsim did not look for a change.
cold_start: No setting avoids the outage while every node is down.
unexplained: netsim recorded no cause that a change could address.
none_helped: >-
  {% if tried %}No change that helps was found. Tried: {{ tried[:3] | join("; ") }}
  {%- if tried[3:] %}; and {{ tried[3:] | length }} more{% endif %}.
  {%- else %}netsim has no change that it could try for this.{% endif %}
finding: '{{ fix }} That is the fix for "{{ finding | finding_title }}". No simulation has confirmed it.'
exits: No setting of Docker keeps the process of {{ where }} from exiting. Fix its image or its configuration.
undetected: Until the loss is detected, requests to that node fail. Only retries by the clients that send them avoid that.
only_node: >-
  There is no other node that could take over.{% if stores %} Before you add one, pin {{ stores | listed(limit=3) }} to this node
  by its hostname: on another node, a data store starts empty.{% elif risk %} Before you add one, remove
  this risk: {{ risk }}{% endif %}
clients: >-
  No change to the swarm alone helps enough. If your real clients allow it, {{ change }}. That helped in a simulation.
one_entry: >-
  Clients need a way in besides {{ where }}: a load balancer or a floating address with another node.
client_link: No setting of the swarm makes the clients' links faster. Send less data, for example by compressing it.
client_rtt: No setting of the swarm shortens the way to the clients. Serve them from a closer site, or through a CDN.
packet_loss: No setting of Docker brings lost packets back. Repair the lossy link, or use another path.
service_time: "{{ where }} is too slow for this threshold even without a queue. Only a change to its own work helps."
encryption: >-
  netsim does not recommend turning encryption off. If the network between the nodes is trusted or already encrypted,
  try `encrypted: false`.
ipsec_packets: >-
  Spread the tasks that talk to each other over more nodes, or encrypt with a VPN instead of the overlay.
needs: "{{ where }} cannot run until the service that it needs is back."
