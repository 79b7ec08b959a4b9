# The conditions of implicit thresholds.
errors: "{{ threshold }}{{ ' except during faults and updates' if has_events }}"
sustained: >-
  no growing backlog in
  {% if caller %}the calls from {{ caller }} to {{ name }}{% else %}{{ kind }} "{{ name }}"{% endif %}
capacity: no resource is overloaded
healthy: health checks pass under load
cpu_credits: node group "{{ group }}" keeps its CPU credits
recovers: workload "{{ workload }}" recovers
succeeds_again: >-
  the {% if caller %}calls from {{ caller }} to {{ name }}{% else %}jobs of queue "{{ name }}"{% endif %} recover
# A limit is listed only if it is exceeded.
limit: "{{ limit | finding_title }}"
rollout: the {{ "update" if verb == "update" else "scaling" }} of {{ service }} completes
# Listed only if it is not met.
deploys: Docker accepts the stack file
serves: the stack can serve requests
reachable: all tasks are reachable
# Listed only if it is in doubt.
headroom: enough CPU within the measurement's uncertainty
reproduces: the scenario reproduces its measurements
slots: the tasks that the proxy has slots for are enough
forwards: "{{ proxy }} calls its upstreams"
policy: the result holds with any balancing policy
# Listed only if the capacity search contradicts the runs.
peak: the peak load can be sustained
draw: the thresholds hold in every deployment
no_deciding_guess: the verdict holds for other plausible values of the guesses
keeps_data: '{{ service }} keeps its data'
lossless: the swarm recovers, and no request, call or job fails
feasible: the swarm can be deployed and has the resources for its load

# Why they are not met.
loses_work: '{{ "requests, calls or jobs fail" if count else "the swarm does not recover" }}'
loses_data: >-
  {% if overlaps %}two copies of {{ service }} run at once, which can corrupt or split its data
  {%- else %}{{ service }} restarts without its data{% endif %}
rests_on_guess: >-
  {{ "The runs pass, but that" if is_pass | default(false) else "that" }}
  {{ "depends" if is_tried | default(true) else "may depend" }} on the guess that {{ conditions | listed }};
  {% if entries | default([]) %}write your value, and delete {{ entries | listed(limit=2) }} under `assumed`
  {%- else %}state yours with {{ options | listed(limit=2) }}{% endif %}{{ "." if is_pass | default(false) }}
fails_if_lasting: >-
  if the peak{% if rps %} of {{ rps | rps }}{% endif %} lasts,
  {% if reason %}{{ reason }}{% else %}{{ threshold }} {{ "fails" if is_final else "cannot be decided" }}{% endif %}
still_failing: >-
  {% if error_rate %}{{ error_rate | percent }} of the requests still fail
  {%- else %}requests are still backed up{% endif %} at the end of the run, after
  {% if event.startswith("oom_kill ") %}{{ event.split()[1] }} ran out of memory{% else %}"{{ event }}"{% endif %}
  {%- if not is_final %}; use a longer duration to see whether they recover{% endif %}
may_be_saturated: >-
  {{ service }} needs {{ utilization | percent }} of its CPU if a request takes {{ cpu_s | duration }}
  {%- if ratio > 1.1 %}; the load is {{ "%.1f" | format(ratio) }}x the measured one, so record a higher load{% endif %}
rollout_in_progress: >-
  the run ended during the {{ "update" if verb == "update" else "scaling" }}; use a longer duration
piles_up: >-
  {% if kind == "queue" %}jobs of the "{{ name }}" queue
  {%- elif kind == "service" %}requests to {{ name }}
  {%- elif caller %}calls from {{ caller }} to {{ name }}
  {%- else %}requests from the "{{ name }}" workload{% endif %}
  pile up ({{ growth | percent(2) }} are not served)
  {%- if not is_final %}; use a longer duration to see whether that lasts{% endif %}
excess_demand: the load needs at least {{ demand | percent }} of the {{ resource | resource }}
saturated: >-
  the {{ resource | resource }} is full
  {%- if status == "pass" %}, but no backlog grows
  {%- elif status == "fail" %}, and work piles up behind it
  {%- elif status %}; use a longer duration to see whether work piles up behind it{% endif %}
no_calls: it has no "calls" in the scenario
depends_on_policy: >-
  the {{ policy }} setting of {{ caller }} is not modeled, and the result depends on which backend gets a request;
  to accept the call's algorithm instead, set "approximates: null"
modeled: no setting of {{ service }} that is not modeled rejects or stalls requests
may_reject: >-
  the setting "{{ setting }}" of {{ service }} is not modeled, and can reject or stall requests;
  to accept that, ignore the finding {{ finding }}
near_cpu_baseline: >-
  {{ node }} uses {{ ratio | number(2) }} times its CPU baseline, which is too close to decide; use more runs
whole_input: the simulation has the whole input
no_doubt: no finding casts doubt on the requests
settle_doubt: >-
  To accept that, add "x-netsim: {ignore: [{{ finding }}]}".
within_max_load: the load is within the max load
above_max_load: >-
  these runs pass, but the search for the max load ends at {{ factor | percent }} of this load or less; use a longer duration
