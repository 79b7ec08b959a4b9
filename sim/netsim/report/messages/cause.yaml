# Why the swarm did not recover from a fault or an operation. Each entry is a clause without a final
# period, so that `because` can join a consequence and its reason.
because: "{{ consequence }}, because {{ reason }}"
several: "{{ causes | join('. In addition, ') }}"

# Consequences.
services_not_replaced: >-
  {{ services | listed(limit=2) }} {{ 'was' if services | length == 1 else 'were' }} not replaced
tasks_not_replaced: >-
  {{ missing | number }} of the {{ desired | number }} {{ services | listed(limit=2) }} tasks
  {{ 'was' if missing == 1 else 'were' }} not replaced
service_without_address: "{{ service }} has no IP address"
tasks_without_address: >-
  {{ tasks | plural('task') }} of {{ services | listed(limit=2) }}
  {{ 'has' if tasks == 1 else 'have' }} no IP address
rollout_stuck: "the {{ operation }} of {{ services | listed(limit=2) }} cannot complete"
not_scaled: "{{ services | listed(limit=2) }} cannot reach {{ replicas | plural('replica') }}"
rolled_back: >-
  the update of {{ service }} was rolled back{% if task is defined %} when {{ task }} failed{% endif %}
paused: "the {{ 'rollback' if is_rollback else 'update' }} of {{ service }} paused when {{ task }} failed"
update_ended: >-
  {{ cause }}{% for name, count in releases %}{{ ". It leaves " if loop.first else " and " }}{{ count | plural('task') }}
  of {{ name or "the first release" }}{{ " running" if loop.last else "" }}{% endfor %}
  {%- if may_roll_back %}. With failure_action: rollback, Swarm would restore the earlier release{% endif %}
swarm_frozen: the swarm lost the ability to replace tasks or apply changes
drops_requests: "{{ service }} drops requests in flight"
killed_repeatedly: "tasks of {{ service }} are killed repeatedly"
not_rejoined: "{{ nodes | listed(limit=2) }} could not rejoin the swarm"
stays_exited: "{{ container }} was not restarted"
refused: "{{ operation }} was refused"

# Reasons: the managers.
no_quorum: >-
  {% set members = 'managers' if group == 'managers' else group ~ ' nodes' -%}
  {% if total == 1 %}the only {{ members[:-1] }} is down
  {%- elif not connected %}all {{ total }} {{ members }} are down
  {%- else %}quorum is lost, with {{ connected }} of {{ total }} {{ members }} reachable{% endif %}
  {%- if connected and were_replaced %} (demote managers before you remove them){% endif %}
  {%- if locked %} ({{ locked }} waiting for docker swarm unlock){% endif %}
  {%- if expired %} ({{ expired }} with an expired certificate){% endif %}
no_available_node: >-
  {% if node %}{{ node }} is not accepting tasks
  {%- elif not constraints %}no other node is available
  {%- else %}no {{ 'available ' if any_node_matches }}node matches {{ constraints | join(' and ') }}
  {%- endif %}, so Docker reports "{{ docker_error.partition(" (")[0] }}"
no_fitting_node: >-
  {% if node %}{{ node }} does not have{% else %}no node
  {%- if constraints %} that matches {{ constraints | join(' and ') }}{% endif %} has{% endif %}
  {{ requirements | join(' and ') }}, so Docker reports "{{ docker_error.partition(" (")[0] }}"
needs_resources: >-
  {% if cpus %}{{ cpus | number }} unreserved CPU{{ 's' if cpus != 1 }}{% endif %}
  {{- ' and ' if cpus and memory_bytes }}
  {%- if memory_bytes %}{{ memory_bytes | bytes }} of unreserved memory{% endif %}
needs_ports: "port{{ 's' if ports | length > 1 }} {{ ports | listed }} free"
needs_replica_slot: >-
  room for another {{ service }} task (max_replicas_per_node is {{ max_replicas }})
no_address: >-
  all {{ addresses | number }} addresses of network {{ network }} are in use
  {{- ' (tasks on a down node keep their addresses)' if held_by_down_node }}
late_attachment: >-
  {{ node }} got its overlay address too late. Docker rejected the task with
  "node is missing network attachments, ip addresses may be exhausted"
slow_writes: "the managers are a round trip of {{ round_trip_s | duration }} apart, so their writes back up"
job_node_down: >-
  Swarm does not move job tasks, and {{ nodes | listed }}
  {{ 'is' if nodes | length == 1 else 'are' }} down
rejoin_error: >-
  {% if error == 'locked' %}the manager is locked (run docker swarm unlock)
  {%- else %}the node's certificate has expired (leave the swarm and join again){% endif %}

# Reasons: the tasks.
exits_by_itself: the process exits with code 0
request_limit: its only process exits after {{ requests | number }} requests
fails_to_start: the process exits with an error during its startup
start_needs: "{{ service }} {{ 'waits' if waits else 'exits' }} at its start while it cannot reach {{ need }}"
check_needs: the health check of {{ service }} fails while it cannot reach {{ need }}
gave_up: "{{ reason }}, and {{ setting }}"
not_restarted: "the task {{ 'exited with code 0' if succeeded else 'failed' }}, and {{ setting }}"
dropped_by_scheduler: Swarm no longer schedules tasks that had no suitable node when the service was scaled
not_moved: "the task's node {{ 'was drained' if is_drained else 'went down' }}, and {{ setting }}"
rejected_on_node: "Swarm stopped the task, because {{ node }} no longer meets its {{ setting }}"
cpu_limit_rejected: >-
  Docker rejects the CPU limit of {{ limit | number }} on {{ node }}, which has {{ cpus | plural("CPU") }}
no_image: "the registry is unavailable, so {{ image }} cannot be pulled"
unhealthy: the health check fails
health_check: >-
  the health check of {{ service }} waits {{ "behind requests" if is_request else "for CPU time" }} and exceeds its
  {{ timeout_s | duration }} timeout{% if retries > 1 %} {{ retries }} times in a row{% endif %}, so Swarm kills busy tasks
slow_startup: >-
  the health check marks the task unhealthy after {{ unhealthy_after_s | duration }}, but the task
  needs {{ startup_s | duration }} to start (increase start_period)
grace_period: >-
  the process needs {{ shutdown_s | duration }} to shut down, but is killed after
  {{ grace_period_s | duration }} (increase stop_grace_period)
unfinished_work: >-
  the process is still finishing its requests or jobs when it is killed after
  {{ grace_period_s | duration }} (increase stop_grace_period)
kept_connections: >-
  the process waits for its clients to close their keep-alive connections, and is killed after
  {{ grace_period_s | duration }} (close them on the stop signal)
old_grace_period: >-
  the process is killed after its old {{ grace_period_s | duration }} (the longer stop_grace_period helps only from
  the next deployment on)
daemon_stop: >-
  a stopping dockerd takes the task out of Swarm's load balancers at once, and kills it after {{ timeout_s | duration }},
  whatever its stop_grace_period is (drain the node first)
two_copies: >-
  two copies of {{ service }} ran at once for {{ duration_s | duration }}, which can corrupt or split its data, because
  {{ reason }}
memory_of_two_copies: "the old and the new task of {{ service }} run at once ({{ reason }}), and {{ shortage }}"
starts_first: its update order is start-first
slow_stop: Swarm waits only {{ wait_s | duration }} for the old task to stop
replaced_unreachable: Swarm replaced a task that it could not reach
memory_limit: >-
  the process uses {{ used_bytes | bytes }}{{ ' under load' if under_load }}, which exceeds its
  memory limit of {{ limit_bytes | bytes }} (exit code 137)
node_memory: >-
  {{ node }} has {{ memory_bytes | bytes }} of memory, but its processes use
  {{ used_bytes | bytes }}{{ ' under load' if under_load }}, so the kernel kills the largest
  (exit code 137)

# Reasons: overlays with an external key-value store.
kv_store_down: the key-value store was unavailable when dockerd started, and dockerd does not retry
kv_store_unreachable: "{{ node }} cannot reach the key-value store"
broken_sandbox: >-
  the power loss left a stale sandbox ("could not get network sandbox"), so dockerd must be
  restarted a second time

# Complete causes.
firewall: >-
  the firewall of {{ nodes | listed(limit=2) }} drops {{ {
    "vxlan": "VXLAN (" ~ port ~ "/udp), so overlay traffic to and from other nodes is lost",
    "esp": "ESP (IP protocol 50), so encrypted overlay traffic to and from other nodes is lost",
    "gossip": "gossip (port " ~ port ~ "), so the load balancers lose the tasks on the other side",
    "control": "cluster management traffic (" ~ port ~ "/tcp), so the managers lose contact",
    "icmp": "ICMP, so external hosts never learn the path MTU and their large packets are lost",
  }[traffic] }}
cut: "{{ ends }} cannot reach each other"
vpn_restart: >-
  the restarted VPN on {{ node }} has no endpoints for the nodes behind NAT, and they need
  {{ gap_s | duration }} to start a new handshake
no_ipvs: >-
  the {{ groups | nodes }} have no IPVS, so they refuse connections to the VIP or routing mesh port
  of {{ services | listed(limit=3) }}
vxlan_checksum: >-
  the NICs of the {{ groups | nodes }} send VXLAN packets with wrong checksums, so other nodes drop their
  traffic on {{ networks | listed(limit=3) }}
no_masquerade: >-
  network {{ network }} has masquerading turned off, and Docker Engine 28.2 and later drop the replies that
  other hosts send to its containers
routed_port: >-
  network {{ network }} has the gateway mode routed, so its published ports are open at the container's address,
  but not at the node's
isolated_bridges: >-
  network {{ network }} reaches the published ports of its own node without docker-proxy, and Docker Engine
  before 29.0 does not forward packets from one bridge to another
isolated_containers: network {{ network }} blocks traffic between its containers on one node
reply_through_lan: >-
  the replies of {{ name }} to clients on the nodes' LAN leave through its interface on network {{ network }}, which
  bypasses the NAT of its published port
stale_endpoints: >-
  the names and IP addresses of {{ containers | listed }} stay reserved until you run
  docker network disconnect -f
stale_address: >-
  {{ container }} is unreachable from {{ nodes | listed }}, where its address still points to a dead
  host until dockerd is restarted
permanent_fault: "the fault ({{ event }}) lasts until the end of the run"
run_ended: >-
  the run ended {{ elapsed_s | duration }} after {{ event }}, before
  {% if services %}{{ services | listed(limit=2) }} had all replicas running
  {%- else %}a new leader was elected{% endif %}

# Replica sets.
no_primary: >-
  replica set "{{ replica_set }}" has no primary, because
  {% if not has_members %}no member with its data is running
  {%- elif voters %}no member reaches {{ required }} of its {{ voters | plural('voter') }}
  {%- else %}its members are cut off from the swarm{% endif %}
data_lost: >-
  replica set "{{ replica_set }}" loses its data: {{ task }} was back in time to stay the primary, but
  {% if has_moved %}on another node{% else %}without a volume{% endif %}, and the replicas copied its empty data set
run_ended_in_boot: the run ended while {{ node }} was on its way back (increase duration)
run_ended_in_election: the run ended before replica set "{{ replica_set }}" had a new primary
member_lost: >-
  replica set "{{ replica_set }}" stays one member short: {{ cause }}
