# Suggested fixes for the findings in stack.yaml.

export: >-
  Run `{{ "set -a; . ./.env; set +a" if from_dotenv }}{{ "; " if from_dotenv and variables }}
  {%- if variables %}export {{ variables | join("=... ") }}=...{% endif %}` first.
escape_dollar: "Write $$ for a literal dollar sign."
escape_or_export: "Write $$ for a literal dollar sign, or set the variable."
use_type: >-
  Use {{ {"integer": "an integer", "number": "a number", "boolean": "true or false"}[expected] }}
  instead of {{ '"%s"' % value if value else "an empty string" }}.
create_file: "Create the file."
valid_name: 'Use only letters, digits, ".", "-" and "_".'
quote: "Put the value in quotes."
unquote: "Remove the quotes."
plain_list: "Use a plain list. Only docker compose supports this form."
duration_unit: "Add a unit, such as 10s."
port_syntax: >-
  {{ {"empty": "Set the variables in the port, which are empty.",
      "protocol": "Use tcp, udp or sctp as the protocol.",
      "address": "Use an IP address before the ports, or remove it.",
      "number": "Write TARGET or PUBLISHED:TARGET, with ports up to 65535.",
      "range": "Use two port ranges of the same length."}[reason] }}
add_key: "Add {{ key }}."
newer_version: "This key needs Compose file version {{ version }} or later."
did_you_mean: "Did you mean {{ name }}?"
valid_keys: "Valid keys: {{ keys | join(', ') }}."
remove_duplicate: "Remove the duplicate."
use_version: 'Set version to "{{ version }}", or remove it.'
forbidden_key: >-
  {%- if key == "extends" %}Copy the inherited settings into the service.
  {%- elif key.startswith("volume") %}Declare the volume under "volumes" and mount it by name.
  {%- else %}Use deploy.resources.limits.{{ "cpus" if key.startswith("cpu") else "memory" }}.
  {%- endif %}
ignored_key: >-
  {{ {"build": "Build and push the image before you deploy.",
      "container_name": "Use the service name. Tasks are named STACK_SERVICE.SLOT.ID.",
      "expose": "Remove it. Services on the same network can reach all of each other's ports.",
      "links": "Remove it. Services on the same network find each other by name.",
      "network_mode": "Use networks. For host networking, declare an external network named host.",
     }.get(key, "Remove it, and make sure that the service works without it.") }}
copy_labels: "Copy the labels to deploy.labels, unless your Traefik uses the docker provider."
add_base_file: >-
  {% if files %}This file overrides another one, so pass both: {{ files }}
  {%- else %}Set image, or pass the file that this one overrides before it.{% endif %}
restrict_port: "Block the port with a firewall, or publish it with mode: host on a dedicated node."
volume_syntax: "Write SOURCE:TARGET or SOURCE:TARGET:ro."
close_quotes: "Close the quote."
memory_syntax: "Write a size such as 512M or 1G."
rename_service: "Rename the service. The simulation calls it {{ name }}."
host_mode: "Publish the ports with mode: host, or remove endpoint_mode."
declare_network: 'Declare {{ network }} in the top-level "networks" section.'
change_port: "Publish one of them on another port."
constraint_syntax: "Write a constraint such as node.role == worker or node.labels.zone != a."
cpus_syntax: 'Write a number such as "0.5".'
min_resource: >-
  Use at least {% if key == "cpus" %}{{ least }}{% else %}{{ (least / 2**20) | int }}M{% endif %}.
restart_policy: "Set deploy.restart_policy.condition to none."
overlay_driver: "Use driver: overlay, or remove the driver."
check_localhost: "Connect to localhost in the health check."
check_without_quorum: "Use a health check that needs no quorum, such as etcdctl endpoint status."
listen_on_all: "Listen on 0.0.0.0{% if flag %} with {{ flag }}{% endif %}."
use_service_name: >-
  {% if name %}Write {{ name }} instead, or give {{ name }} that name as a network alias.
  {%- else %}Correct the name, or remove the server.{% endif %}
add_resolver: 'Add "resolver 127.0.0.11 valid=10s;".'
three_slashes: "Write dns:///{{ host }} with three slashes."
restore_route: >-
  {{ {
    "network": "Attach both to the same overlay network.",
    "provider": "Add --providers.swarm=true, or --providers.docker.swarmMode=true before Traefik 3.",
    "socket": "Mount /var/run/docker.sock into " ~ proxy ~ ", and keep it on a manager.",
    "disabled": "Set the label traefik.enable to true.",
    "enable": "Add the label traefik.enable=true.",
    "port": "Add the label traefik.http.services.NAME.loadbalancer.server.port.",
    "entry_point": "Use the name of an entry point of " ~ proxy ~ "."}[cause] }}
match_ports: "Send the requests to port {{ port }}, or listen on {{ target }}."
remove_constraint: "Remove one of the two constraints."
use_x86_64: "Write node.platform.arch == x86_64."
add_label: "Run `docker node update --label-add {{ label }}={{ value }} NODE`."
label_option: "Confirm or correct it with --label {{ label }}."
attach_network: >-
  {% set own = networks | reject("in", ("bridge", "host", "none")) | list %}
  {%- if own %}Attach {{ service }} to {{ own | listed('or') }}.
  {%- else %}Attach both to an overlay network. Docker's built-in networks have no DNS.{% endif %}
replicate_data: >-
  Replicate the data of {{ service }} to a second node, or use shared storage. Until then, keep it on
  the node that has its data.
share_certificates: >-
  Keep one task of {{ services | listed(limit=3) }} on the node that has its certificates. To run several,
  first issue the certificates elsewhere and mount them as secrets, or end TLS at a load balancer.
pin_or_share: >-
  Pin {{ services | listed(limit=3) }} to one node (constraints: [node.hostname == NODE]), or use
  shared storage, unless they share an SQLite file.
pin_data: >-
  With one {{ host }}, this cannot happen. With several, pin it to the one that has its data
  (constraints: [node.hostname == NODE]), or use shared storage.
start_first: >-
  {% filter trim %}
  {%- if stateless %}If two copies of {{ stateless | listed("or", limit=6) }} may run for a moment, set update_config.order to
  start-first{{ ", with a health check" if unchecked }}.{% endif %}
  {%- if local_files %} For {{ local_files | listed(limit=6) }}, start-first needs two copies that can share
  their local files, or do without them.{% endif %}
  {%- if batched %} Set update_config.parallelism to 1 for {{ batched | listed(limit=6) }}.{% endif %}
  {%- if stateful or certificates or one_per_node %} Update
  {{ (stateful + certificates + one_per_node) | listed(limit=6) }} in a maintenance window.{% endif %}{% endfilter %}
add_health_check: "Add a healthcheck that fails until the task can serve."
add_start_period: "Add start_period to its healthcheck."
traefik_label: >-
  Add the label traefik.swarm.network={{ network }}. Before Traefik 3.2.2, the label is named
  traefik.docker.network.
real_address: >-
  {% if product == "traefik" %}Set sourceCriterion.ipStrategy.depth in the middleware.
  {%- else %}Add set_real_ip_from with the subnet of the proxy in front, and real_ip_header X-Forwarded-For.{% endif %}
  That proxy must see the clients' addresses, as it does on a port in host mode.
replace_option: >-
  {{ {"swarm_mode": "Use --providers.swarm instead of the docker provider's swarm mode, and put the labels under deploy.",
      "swarm_provider": "Use Traefik 3, or --providers.docker.swarmMode=true.",
     }.get(rule, "Follow Traefik's migration guide, or use an image of the version that the option is for.") }}
plain_value: "Remove the quotes, and put a comment on a separate line."
enable_ping: >-
  Enable ping in Traefik's configuration. If that is done with flags, also add --ping to "traefik healthcheck".
correct_path: >-
  To correct it, give a service `x-netsim: {role: app}` if users call it, or `role: tool` if not.
one_replica: "Set replicas: 1 for {{ service }}."
not_global: "Remove mode: global from {{ service }}, which leaves one replica."
mode_or_replicas: Remove either "replicas" or "mode".
share_or_one_replica: "Use shared storage for {{ service }}, or set its replicas to 1."
add_replicas: >-
  {% filter trim %}
  {%- if stateless %}If two copies of {{ stateless | listed("or", limit=6) }} may run at once, set replicas: 2.{% endif %}
  {%- if local_files %} A second replica of {{ local_files | listed("or", limit=6) }} needs shared storage, unless
  its local files are a cache.{% endif %}
  {%- if one_per_node %} If two copies of {{ one_per_node | listed("or", limit=6) }} may run at once, start one on a second
  node that clients can reach.{% endif %}
  {%- if stateful %} {{ stateful | listed(limit=6) }} would need replication; more replicas alone would not
  share data.{% endif %}
  {%- if certificates %} To run several tasks of {{ certificates | listed("or", limit=3) }}, every node needs its
  certificates.{% endif %}{% endfilter %}
unpublish_port: >-
  If all its clients reach it by name on an overlay network, remove the published port. A host firewall such as ufw does
  not protect it.
manager_constraint: "Add the placement constraint node.role == manager."
use_configs: "If the swarm has several nodes, use configs, or pin the service to the node that has the files."
create_external: >-
  Run `docker {{ kind }} create {{ "-d overlay --attachable " ~ name if kind == "network"
  else name ~ " FILE" }}`.
import_command: >-
  Enter your own values: `netsim import {{ files }} --nodes 3x4 --load {{ "%.4g" % rate_per_s }}/s
  -o swarm.yaml`.
replace_assumptions: 'Replace the values that "assumed" lists in {{ file }}.'
move_data_mount: >-
  {% if names_release %}Export any data first. Then mount the volume at {{ directory }}, and restore the data.
  {%- else %}Put the major release that you run into the image's tag.{% endif %}
choose_value: Use {{ values | listed("or") }}.
mount_with_hostname: >-
  Export its definitions first. Then mount a named volume at its data directory, give it a fixed hostname, and
  pin it to one node.
move_under_deploy: Move {{ name }} under deploy.
lower_port: Use a port from 1 to 65535.
plain_mtu: Write the MTU in bytes, without a unit.
interface_name: Use at most 15 characters, without spaces, slashes or colons.
