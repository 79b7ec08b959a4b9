# What makes a worst sample worse than the typical one, and what follows from it.
busy_node: busy tasks meet on a node, which then needs {{ utilization | percent(2) }} of its CPUs
on_crashed_nodes: '{{ "both" if tasks == 2 else "all" }} tasks of {{ service }} are on the nodes that are lost'
shared_task: >-
  {{ "all" if count == choices else count ~ " of" }} {{ choices | number }} {{ "tasks" if is_per_task else "connections" }} of {{ caller }} keep to the same task of {{ service }}
saturated: that task needs {{ utilization | percent(2) }} of its capacity (calculated)
fails: >-
  in about 1 of {{ (1 / chance) | round | int }} deployments, {{ cause }}, and
  {% if reason %}{{ reason }}{% else %}{{ threshold }} {{ "fails" if is_final else "cannot be decided" }}{% endif %}
  {%- if run %} (repeat it with `--first-run={{ run }} --runs=1`){% elif draw %} (repeat it with `--set=draw={{ draw }}`){% endif %}
scheduled_late: other services take the room that {{ service }} needs
pending: '{{ "all" if is_down else "some" }} of its tasks stay pending'
