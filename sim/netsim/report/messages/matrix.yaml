# Why the failure matrix is empty or incomplete, and verdicts of thresholds on it.
not_simulated: the failure matrix {{ "has no such case" if has_rows else "was not simulated" }}
no_requests: the scenario has no requests that a failure could affect
already_failing: the swarm already fails under this load with all nodes up
unsupported: netsim cannot simulate failures together with {{ key }}
over_budget: >-
  {{ skipped }} of {{ total | plural("case") }} would have taken too long; --advice full simulates
  more
interrupted: the simulation was interrupted
never_settles: the swarm does not settle after the crash
errors_continue: requests still failed after {{ observed_s | duration }} ({{ target }})
thresholds_unmet: >-
  the thresholds were no longer met afterward ({{ thresholds | join(", ") }})
  {%- if reason %}: {{ reason }}{% endif %}
