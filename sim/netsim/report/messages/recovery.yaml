# Causes that are found when the recovery from a fault is evaluated over all runs.
unserved: all tasks are running again, but only {{ success_rate | percent }} of requests succeed
in_some_runs: >-
  {{ cause }} (in {{ count }} of {{ runs }} runs){% for other, other_count in others %};
  {{ other }} (in {{ other_count | plural("run") }}){% endfor %}
