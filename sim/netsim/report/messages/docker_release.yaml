# Differences between Docker Engine releases. The subjects and behaviors come from data/engines.yaml.
on_all_groups: "{{ value }}"
by_group: >-
  {% for value, groups in values %}{{ value }} ({{ groups | join(", ") }}){{ " and " if not loop.last }}{% endfor %}
difference: "{{ subject }} {{ new }} (with {{ old_releases }}: {{ old }})"
no_difference: none of the known differences between these releases affects this scenario
fixed_later: >-
  With Docker {{ release }}, {{ subject }} {{ current }}.
  From {{ "Docker " ~ fixed_in if fixed_in else "the next release" }} on, they {{ fixed }}.
