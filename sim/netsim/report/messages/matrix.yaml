# Why the failure matrix is empty or incomplete, and verdicts of thresholds on it.
not_simulated: the failure matrix {{ "has no such case" if has_rows else "was not simulated" }}
no_requests: the scenario has no requests that a failure could affect
already_failing: the system already fails under this load with all nodes up
unsupported: netsim cannot simulate failures together with {{ key }}
some_screened: not every case has a figure; --failure-matrix simulates all
no_such_row: "the matrix has no row for {{ events | listed }}, because that changes no running task"
screened: the case was only screened
screened_outage: requests would keep failing ({{ target }}, {{ method }})
limit_in_range: the limit is within that range; use more runs
endless_wait: calls to {{ target }} wait for minutes or forever, so a long hang may use up all workers; shorten their timeout
drain_wait: >-
  {{ services | listed(limit=3) }} must wait for a drained node, and its {{ downtime_s | duration }} of downtime
  are only an example; set availability.drain.mttr to the time that a node stays drained
untested: too few requests arrive to test the event ({{ target }})
no_figure: '{{ count | plural("class", "classes") }} of events did not fit the budget; --failure-matrix simulates all'
only_screened: >-
  {{ target }} has no run at the full load, because that would take too long; name it in a threshold to
  have it simulated first
unfinished: the swarm had not settled when its run reached the bound of {{ observed_s | duration }} ({{ target }})
nothing_left: >-
  {% if service %}no task of {{ service }} is left{% else %}no node is left to receive the external traffic{% endif %}
no_node: >-
  {{ service }} cannot be replaced, because no other node
  {%- if constraints %} that matches {{ constraints | join(' and ') }}{% endif %} can run it.
  Docker reports "{{ error }}"
no_address: "{{ service }} cannot be replaced, because network {{ network }} has too few free addresses"
never_healthy: "no new task of {{ service }} starts, because {{ reason }}"
overloaded: "the {{ resource | resource }} needs {{ utilization | percent }} of its capacity afterward"
interrupted: the simulation was interrupted
warmup_events: the scenario already has faults or operations in its warm-up
errors_continue: requests still failed or piled up after {{ observed_s | duration }} ({{ target }})
may_be_overloaded: >-
  the swarm may stay overloaded afterward ({{ target }}), so more requests could fail later; check with --n-plus 1
thresholds_unmet: >-
  the thresholds were {{ "" if is_certain else "probably " }}no longer met afterward ({{ thresholds | join(", ") }})
  {%- if reason %}: {{ reason }}{% endif %}
no_spine_left: no other spine connects the racks
no_failure_runs: the failures were not simulated
losses_so_far: 'the test ended early: {{ losses | join("; ") }}'
loss_so_far: >-
  the loss of {{ target }}
  {% if not runs %}was not simulated
  {%- else %}{{ {"pass": "passed", "fail": "failed", "inconclusive": "was undecided"}[status] }}
  {{ "in all" if is_decided else "in the first" }} {{ runs | plural("run") }}{% endif %}
not_redundant: >-
  {% if down %}with {{ down | listed }} down, {% endif %}
  {%- if reason %}{{ reason }}{% else %}{{ threshold }} is {{ "missed" if is_certain else "undecided" }}{% endif %}
unfinished_update: the update of {{ target }} does not complete
