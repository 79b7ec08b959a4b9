# What the loss of its node does to a service, if the nodes are unknown. Each follows "SERVICE: ".
data_lost: >-
  {% if has_bind_mounts %}stays down or, if another {{ host }} has its host paths, moves there without its data
  {%- elif host == "node" %}moves to another node, without its data
  {%- else %}stays down or, if there is another {{ host }}, moves there without its data{% endif %}
needs_proxy: unreachable whenever it has no task on the node of {{ proxy }}
pinned: down until that node is back
labeled: down until that node is back, unless another one meets its constraints
not_replaced: stays down, because its restart condition is none
rescheduled: >-
  {% set needs = (["image"] if has_local_image else []) + (["bind mounts"] if has_bind_mounts else []) -%}
  usually down for {{ low_s | round | int }} to {{ high_s | round | int }} s, plus its start
  {%- if needs %}, if another {{ host }} has its {{ needs | listed }}
  {%- elif host != "node" %}, if there is another {{ host }}{% endif %}
  {{- ", if it can start without its local files" if has_local_files and not needs and host == "node" }}
  {{- ", and it can start without its local files" if has_local_files and (needs or host != "node") and not has_bind_mounts }}
  {{- "; its host port moves with it" if has_host_port }}
has_copies: >-
  some requests can fail; it keeps serving if it runs on other {{ host }}s{{ ", without what it wrote on the lost one" if is_split }}
has_peers: another member can take over, if enough of them run on other nodes
no_figure: the nodes are unknown, so this was not simulated
only_range: it depends on when the node fails, and on whether it is the swarm leader
