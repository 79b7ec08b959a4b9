# Findings in stack files. The suggested fixes are in stack_fix.yaml.

# Reasons why Docker rejects a stack.
will_not_deploy: >-
  `docker stack deploy` rejects this file. {{ error }}
  {%- if more %} netsim check lists {{ more | plural("more error") }}.{% endif %}
docker_error: 'Docker reports "{{ error }}".'
invalid_yaml: "The YAML is invalid: {{ problem }}."
missing_image: '{{ services | listed(limit=3) }} {{ "has" if services | length == 1 else "have" }} no image.'
incomplete_value: >-
  "{{ value | trim }}" is incomplete, because {{ variable }} is not set. The simulation uses a placeholder.
missing_file: "The file {{ path }} for {{ kind }} {{ name }} does not exist."
unterminated_command: "The command has an unclosed quote or ends with a backslash."
invalid_service_name: >-
  The service name {{ service }} is invalid. Only letters, digits, "-" and "_" are allowed.
dnsrr_with_ingress: >-
  {{ service }} uses endpoint_mode: dnsrr, so it has no VIP and cannot publish ports through the
  routing mesh.
port_conflict: "{{ service }} and {{ other }} both publish port {{ port }}."
invalid_constraint: 'The placement constraint "{{ constraint }}" of {{ service }} is invalid.'
invalid_choice: '"{{ value }}" is not a valid {{ key }} for {{ service }}.'
global_with_replicas: "{{ service }} is global, so it cannot have a number of replicas."
invalid_cpus: '"{{ value }}" is not a valid number of CPUs for {{ service }}.'
tiny_resource: 'The value of "{{ key }}" for {{ service }} is below the minimum that Swarm accepts.'
local_driver: >-
  Network {{ network }} uses the {{ driver }} driver, but services need a swarm-scoped network.

# Settings that docker stack ignores.
ignored_key: "docker stack ignores the key {{ key }} of {{ service }}."
ignored_port_address: >-
  Swarm ignores the IP address in {{ port }} and opens the port on all interfaces of every node.
ignored_restart: >-
  Swarm ignores "restart: no" for {{ service }} and replaces every task that exits.
ignored_labels: >-
  Traefik's swarm provider does not see the labels of {{ service }}. It reads deploy.labels.
override_file: "This file lacks images that {{ base }} has, so it was not checked any further."
not_checked: >-
  {% if variables or files %}Not checked:
  {% if variables %}{{ variables | listed(limit=3) }} {{ "is" if variables | length == 1 else "are" }} not set here
  {{- ", and " if files }}{% endif %}
  {%- if files %}{{ files | listed(limit=2) }} {{ "is" if files | length == 1 else "are" }} not in this checkout{% endif %}.{{ " " if defaults }}{% endif %}
  {%- if defaults %}Replicas, limits and placement assume the defaults of {{ defaults | listed(limit=2) }}.{% endif %}

unescaped_dollar: "Docker takes a $ in this line for a variable that is not set here, and drops that part of the value."

dropped_setting: >-
  {{ variable or "A variable" }} is not set, so {{ service }} lacks its {{ key | replace("resources.", "") | replace("software_options.", "option ") }}.

# Problems after deployment.
health_check_own_name: >-
  {{ service }} never becomes healthy on its first start: its health check connects to {{ host }},
  which does not resolve until the task is healthy.
check_without_probe: "{{ service }} never starts: the test of its health check is a list without CMD or CMD-SHELL."
encrypted_false: 'Network {{ network }} is encrypted: Docker ignores the value "{{ value }}".'
port_too_high: >-
  Port {{ port }} is above 65535, so {{ "no task of its service starts" if is_published else "nothing is published" }}.
mtu_not_a_number: 'Nodes reject every task on network {{ network }}, because its MTU "{{ value }}" is not a number.'
invalid_interface_name: 'No task of {{ service }} starts, because Linux refuses the interface name "{{ value }}".'
health_check_cycle: "{{ services | listed }} never start: their health checks wait for each other."
health_check_quorum: >-
  {{ services | listed }} never start: their health checks need a quorum, and only healthy members
  can find each other.
loopback_only: >-
  No request reaches {{ service }}: it listens only on {{ host }}{% if variable %}, unless its image
  sets {{ variable }}{% endif %}.
loopback_upstream: >-
  {{ service }} reaches no backend: it forwards to {{ address }}, but Swarm ignores network_mode.
loopback_store: "{{ key }} of {{ service }} names localhost, but the store runs in another service."
data_under_hostname: >-
  Every new task of {{ service }} starts empty, despite its volume: its data directory is named after its random hostname.
unknown_host: >-
  {{ service }} {{ "exits at its start, because it cannot" if exits else "cannot" }} resolve {{ host }}:
  no service on its networks has that name in a swarm.
no_resolver: "{{ service }} returns 502 for {{ host }}, because an address with a variable needs a resolver."
empty_grpc_target: "gRPC takes the host in {{ key }} of {{ service }} for a DNS server, so every call fails."
closed_port: "{{ caller }} calls {{ callee }} at port {{ target }}, but its container listens on {{ port }}."
closed_check_port: "The health check of {{ service }} asks port {{ target }}, but it listens on {{ port }}."
lost_route: >-
  {{ proxy or "Traefik" }} does not serve the route of {{ service }}, because {{ {
    "network": "they have no network in common",
    "provider": "its swarm provider is not turned on",
    "socket": "it has no access to the Docker API",
    "disabled": "traefik.enable is false",
    "enable": "exposedByDefault is false, and the service lacks traefik.enable",
    "port": "no label has the service's port",
    "entry_point": "the router names none of its entry points"}[cause] }}.
wrong_port: >-
  No request reaches {{ service }}: they go to port {{ target }}, but it listens on
  {{ ports | listed }}.
conflicting_constraints: >-
  {{ service }} never starts: no node can have both {{ key }} == {{ first }} and
  {{ key }} == {{ second }}.
amd64_constraint: "{{ service }} never starts: Swarm reports the amd64 architecture as x86_64."
needs_label: >-
  {{ services | listed(limit=3) }} {{ "stays" if services | length == 1 else "stay" }} pending until
  a node has {{ key }} == {{ value }}.
guessed_nodes: >-
  {{ key }} == {{ value }} ({{ services | listed(limit=2) }}) fits no group.
  {% if count > 1 %}{{ count }} nodes of {{ where }} are assumed to have it.
  {%- elif count %}{{ where }} is assumed to have it.
  {%- else %}No node is left for it, so these tasks stay pending.{% endif %}
isolated_database: "{{ services | listed }} cannot reach {{ callee }}, which shares no network with an application."
no_common_network: "The settings of {{ caller }} name {{ callee }}, but they have no overlay network in common."
pinned_data: >-
  {% if label %}If only one node has {{ label }}, {{ service }} is down whenever that node is. If
  several do, it can start without its data.
  {%- else %}{{ service }} is pinned to the node with its data, so it is down whenever that node is.{% endif %}
pinned_service: >-
  {% if is_labeled %}{{ service }} is down whenever its node is, unless another node has the label that it requires.
  {%- else %}{{ service }} is pinned to one node, so it is down whenever that node is.{% endif %}
local_data: >-
  If Swarm moves {{ service }} to another {{ host }}, it starts without its data{{ ", or not at all" if not is_volume }}:
  {{ 'its volume "%s" is local' % source if is_volume else (source or "its host path") ~ " is on one node's disk" }}
  {{- ", unless you have put it on shared storage" if may_be_shared }}.
local_volume: >-
  {{ service }} mounts {{ '"%s"' % source if source else "a host path" }}{{ " from its node's disk" if not may_be_shared }}.
  {{ "Its certificates stay behind" if is_tls else "Any data in it stays behind" }}
  if Swarm moves the task to another {{ host }}
  {%- if may_be_shared %}, unless it is on shared storage{% elif not is_tls %}, which matters unless it is a cache{% endif %}.
wrong_data_mount: >-
  The {{ "newest " if not names_release }}image of {{ service }} keeps its data in {{ directory }}, but the mount is at {{ target }}.
  With that image, {{ "it refuses to start, or " if may_refuse }}every new task starts empty.
build_without_image: >-
  docker stack deploy builds nothing, so it cannot create {{ services | listed(limit=3) }} without an image.
local_image: >-
  The {{ "image" if services | length == 1 else "images" }} of {{ services | listed(limit=3) }} cannot be pulled, so only a node
  that built or loaded {{ "it" if services | length == 1 else "them" }} can run a task.
unreachable_port: >-
  Port {{ port }} of {{ service }} cannot be reached from outside, because all of its networks are internal.
no_data_volume: "{{ service }} has no named volume for its data, so every new task starts empty."
update_overlap: >-
  With start-first, two copies of {{ service }} run during an update.
  {% if is_data_store and is_on_volume %}On one node they write to the same volume, and on two they hold different data.
  {%- elif is_data_store %}They hold different data.
  {%- else %}Both start the jobs that are due.{% endif %}
slow_stop: >-
  {{ service }} may take {{ grace_s | duration }} to stop, but Swarm starts its new task after 60 s.
traefik_unread_labels: >-
  {{ service }} uses Traefik's docker provider, which does not read deploy.labels, so
  {{ routed | listed(limit=3) }} {{ "gets" if routed | length == 1 else "get" }} no route from them.
traefik_local_tasks: >-
  {{ service }} uses Traefik's docker provider, so with several nodes it sees only the tasks on its
  own. That is not simulated.
shared_volume: >-
  {{ services | listed(limit=3) }} share the local volume "{{ volume }}". If they run on different
  nodes, they do not see each other's files.
update_downtime: >-
  Each update of {{ services | listed("or", limit=6) }} takes it down:
  {{ "all tasks stop" if batched else "the only task stops" }} before a new one starts.
update_needs_node: >-
  A start-first update of {{ service }} never finishes{{ "" if is_certain else ", unless it has a spare node" }}:
  the old task keeps {{ "its host port" if is_port else "the one place on its node" }}.
restart_window: >-
  If a task of {{ services | listed("or", limit=4) }} keeps failing, as when a service that it needs is down, Swarm gives up
  after max_attempts restarts. It stays down until the next update.
not_ready: >-
  A new task of {{ services | listed("or", limit=6) }} gets requests before it is ready, unless its image
  has a health check.
slow_start: >-
  {{ service }} runs "{{ command }}" at startup, and its health check can kill it before that ends.
shared_client_limit: >-
  {{ service }} has a {{ "rate limit" if key == "rate_limit" else "connection limit" }} of
  {{ size }} per client address, but
  {% if front is none %}the routing mesh hides these addresses. All clients that enter through one node
  {%- else %}it sees only the address of {{ front or "the proxy in front of it" }}. All clients of one task of that proxy{% endif %}
  share the limit.
rejected_option: >-
  {{ service }} exits at once, because its version of Traefik rejects the option {{ option }}. It serves nothing.
rejected_value: >-
  {{ service }} exits at once, because PgBouncer takes the quotes or the comment in the line for {{ setting }} as a part of the value.
no_ping: >-
  {{ service }} never becomes healthy, because its health check needs Traefik's ping option. Swarm
  keeps replacing its tasks.
request_path: >-
  {% if chains %}Guessed path: users ->
  {% for chain in chains[:3] %}{{ "; " if not loop.first }}{{ chain | map("listed", limit=4) | join(" -> ") }}{% endfor %}
  {{- "; and further calls" if chains[3:] }}
  {%- if splitters is defined and splitters %} (assuming an equal split at {{ splitters | listed(limit=2) }}){% endif %}.
  {%- if unreached %} No path to {{ unreached | listed("or", limit=2) }} was found.{% endif %}
  {%- else %}Nothing in this stack seems to serve users, so it gets no load and has no max load.{% endif %}
  {%- if auxiliary %} Auxiliary: {{ auxiliary | listed(limit=4) }}.{% endif %}
traefik_network: >-
  {{ service }} is on {{ network_count }} networks. Traefik can pick one that it cannot reach and
  return 504 Gateway Timeout.
replicas_share_directory: >-
  The {{ replicas }} replicas of {{ service }} write to the same directory ({{ source }}).
  {%- if is_data_store %} Two database servers on one directory corrupt the data.{% endif %}
replicas_diverge: >-
  {% if replicas %}The {{ replicas }} replicas of {{ service }} do not replicate their data, so each request sees
  only part of it.
  {%- else %}{{ service }} is global, so with several nodes each task has data of its own.{% endif %}
replicas_split_volume: >-
  If the replicas of {{ service }} run on different nodes, each node has its own copy of "{{ source }}".
  That matters if it is more than a cache.
single_replica: >-
  {{ services | listed(limit=6) }} {{ "has" if services | length == 1 else "each have" }} one replica,
  so {{ "it is" if services | length == 1 else "each is" }} down whenever that task or its node fails.
open_port: >-
  {{ service }} publishes port {{ ports | listed }}, so anyone who can reach a node can connect to
  {{ "the Docker API" if is_docker else "it" }}.
socket_on_worker: >-
  {{ service }} needs the Swarm API, which only managers serve, and nothing keeps it off a worker node.
relative_bind_mount: >-
  A task of {{ services | listed("or", limit=3) }} fails on a node that lacks its bind mounts, such as
  {{ source }}. docker stack does not copy them.
resources: '{{ kind }}{{ "s" if names | length > 1 }} {{ names | listed(limit=6) }}'
external_resources: 'The external {{ groups | join(", and the ") }} must exist before you deploy.'

# Scenarios that include a stack file.
not_in_stack: "The scenario defines the service {{ service }}, which is not in the stack file."
overridden: >-
  The scenario sets {{ path }} to {{ value }}, overriding {{ stack_value }} in
  {{ file }}:{{ line }}.
assumed: "The stack file does not specify these inputs, so netsim assumes: {{ inputs | join('; ') }}."
assumed_nodes: >-
  {% if count %}{{ count | plural(group | node) }}{% if cpus %} with {{ cpus | plural("CPU") }}{% endif %}
  {%- else %}{{ cpus | plural("CPU") }} per {{ group | node }}{% endif %}
assumed_load: "{{ rate_per_s | rps }}"
assumed_proxy: "a reverse proxy in front of the stack ({{ service }})"
assumed_external: "calls that leave the swarm ({{ services | listed(limit=3) }})"
assumed_cpu: "{{ cpu_s | duration }} of CPU time per request for {{ services | listed(limit=3) }}"
affinity: >-
  {% if finding == "affinity-pins-all" %}{{ proxy }} sends all requests to one task behind {{ service }}. Its ip_hash sees only
  addresses of one Docker network, and ignores their last byte.
  {%- else %}{{ proxy or "The proxy" }} is configured to keep each client on one task of {{ service }}, but that has no effect.
  A client's requests still reach all of them.{% endif %}
