# Differences between Docker Engine releases. The subjects and behaviors come from data/engines.yaml.
on_all_groups: "{{ value }}"
by_group: >-
  {% for value, groups in values %}{{ value }} ({{ groups | join(", ") }}){{ " and " if not loop.last }}{% endfor %}
difference: "{{ subject }} {{ new }} (with {{ old_releases }}: {{ old }})"
no_difference: No known difference in behavior between these releases affects this scenario.
newer: Docker Engine {{ release }} is simulated as {{ newest }}, the newest release that netsim knows.
fixed_later: >-
  With Docker {{ release }}, {{ subject }} {{ current }},
  but {{ fixed }} from Docker {{ fixed_in }} on.

# Known defects. The effects come from data/engine_defects.yaml.
defect: "With Docker Engine {{ releases | listed }}, {{ effect }}."
fix: >-
  {% if fixed == "next" %}No release has the fix yet.{% else %}Upgrade to Docker Engine {{ fixed }}, which has the fix.{% endif %}
other_port: >-
  Docker Engine {{ affected | listed }} encrypts only port 4789, so with the data path port {{ port | string }} no traffic passes
  between nodes on the encrypted network{{ "s" if networks | length > 1 }} {{ networks | listed }}
mixed: >-
  the nodes run both Docker Engine {{ affected | listed }} and {{ others | listed }}, which
  use incompatible IPsec parameters, so no traffic passes between them on the encrypted
  network{{ "s" if networks | length > 1 }} {{ networks | listed }}
same_release: "run Docker Engine {{ release }} on all nodes"
fails_during_upgrade: >-
  During the upgrade from Docker Engine {{ old | listed }} to {{ new | listed }}, {{ effect }}
  (affected: {{ affected | listed }}).
  {% if fixed %}Upgrade to {{ fixed }} or later instead.{% else %}Upgrade all nodes at the same time.{% endif %}
added_defects: "The change adds these known defects: {{ codes | listed }}."
fixed_defects: "The change fixes these known defects: {{ codes | listed }}."
