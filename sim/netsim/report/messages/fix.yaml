# Progress of netsim fix.
simulating: >-
  Simulating {{ {"thresholds": "the load", "update": "an update of " ~ target, "node": "a crash of " ~ target,
  "n_plus": "node failures", "spine": "the loss of a spine", "restarts": "the load", "one_copy": "the load",
  "network": "the load", "zone": "the loss of " ~ (target or "a zone")}[kind] }}
trying: "Trying to {{ change }}"
alternatives: Simulating the alternatives of the guesses
verifying: >-
  Verifying {{ "the update of " ~ target if kind == "update" else "the thresholds" }}
  {{- " after failures" if kind in ("n_plus", "spine") }} with new seeds
  {%- if total > 1 %} (variant {{ number }} of {{ total }}){% endif %}
remaining: Simulating the remaining failures

# Why a change is in the patch.
for_alternative: It is needed if one of the guesses below is wrong.

# Why a goal has no figures.
not_simulated: it could not be simulated, for example because the swarm fails even with all nodes up
guessed: it is met only if a guess is right
lost_in_matrix: requests failed in a further run for the failure matrix

# Caveats: complete sentences.
margin: >-
  Replicas, workers and limits are sized for a utilization of about {{ utilization | percent }}.
  What already meets the goals keeps its size.
other_machines: >-
  The added nodes have the same machine type. Another can cost less: use `netsim plan --cheapest {{ group }}`
  with the same load.
needs_failover: >-
  A second task of {{ service }} would not have the same data. Update it in a maintenance window, or run a
  standby with failover.
load_assumed: The load is assumed. Specify yours with --load.
needs_baseline: "Not checked, because fix has no baseline: {{ thresholds | listed }}."
unreached: >-
  No request reaches {{ services | listed }}, so updates there were not judged. If the files do not show a
  call, run `netsim import` and add it to the `calls` of the caller.
few_runs: >-
  The updates of {{ services | listed }} are long, and have many batches, so each was verified in fewer than
  {{ runs }} runs. A loss that occurs in only some updates can go unseen.
unchecked_start: >-
  No request failed in the updates of {{ services | listed }}, but without a health check, a new task can get
  connections before it listens. Clients that connect more often than the simulated ones can lose
  requests. Add a health check.
next_limit: At the peak, the {{ resource | resource }} is still about {{ utilization | percent(2) }} utilized (calculated).
unsafe_setting: a setting of {{ service }} is unsafe at any load
raised_version: >-
  The patch raises `version` from {{ old }} to {{ new }}, for a key that it adds. Raise it in every other file that you deploy
  together with this one, or Docker refuses them with "version mismatched".
