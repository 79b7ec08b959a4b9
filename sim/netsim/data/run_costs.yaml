# Unit costs of a simulation: ITEM_s is the CPU time of one ITEM, and ITEM_bytes its memory.
# The times define the measure of work (simulation/runner/work.py). benchmarks/fit_work.py fits them
# to single runs on one core of a virtual machine. A faster or slower machine scales all alike.
# The memory is fitted to whole processes of benchmarks/cost_estimates.py.
run_s: {value: 0.06, unit: s, source: "fitted: the fixed cost of setting up, collecting and judging a run", confidence: medium}
node_s: {value: 4.0e-4, unit: s, source: "fitted: a node's cores, links and backend lists in one run", confidence: low}
task_s: {value: 2.7e-4, unit: s, source: "fitted: a task's address, workers, clients and first connections in one run", confidence: low}
service_s: {value: 0.010, unit: s, source: "fitted: a service's routes, metrics and checks in one run", confidence: low}
event_s: {value: 4.2e-7, unit: s, source: "fitted: an event whose data is in the CPU cache", confidence: medium}
cache_miss_event_s: {value: 6.5e-7, unit: s, source: "fitted: extra time of an event in a large model, for cache misses and new routes", confidence: low}
node_second_s: {value: 1.0e-5, unit: s, source: "fitted: one simulated second of a node's heartbeats and gossip", confidence: low}
started_task_s: {value: 0.011, unit: s, source: "fitted: a task that starts during the run", confidence: low}
task_notification_s: {value: 4.0e-6, unit: s, source: "fitted: one node learns of a new task", confidence: low}
connected_task_s: {value: 7.0e-3, unit: s, source: "fitted: the data plane removes a task's connections and routes, and adds those of its successor", confidence: low}
session_s: {value: 1.0e-5, unit: s, source: "measured: opening and keeping one of 320,000 sessions", confidence: low}
task_pool_s: {value: 4.0e-4, unit: s, source: "measured: setting up the pool of a proxy or a broker to one task, in a swarm with 5,000 of them", confidence: low}
past_connection_s: {value: 1.0e-6, unit: s, source: "measured: replaying a connection that is still tracked when a run starts", confidence: low}
failed_request_s: {value: 5.0e-5, unit: s, source: "estimated: the further time of a failed request and its cause, from five runs in which 14,000 to 130,000 failed", confidence: low}
timer_s: {value: 1.0e-5, unit: s, source: "estimated: twice the 5 us that were measured for a SimPy timeout whose process does nothing", confidence: low}
command_s: {value: 1.0e-5, unit: s, source: "assumed: a change that the control plane passes to the data plane costs as much as a timer", confidence: low}
calculation_per_setup: {value: 0.25, unit: ratio, source: "measured: building a model and computing its demand, over the fixed cost of its run", confidence: low}
startup_s: {value: 1.5, unit: s, source: "measured: a nearly empty run with the engine already compiled", confidence: medium}
port_search_s: {value: 4.0e-5, unit: s, source: "measured: a NAT port search in a nearly full range (scenarios/limits/time-wait-ceiling.yaml)", confidence: low}
interpreted_event_s: {value: 3.0e-5, unit: s, source: "estimated: an event on the reference engine", confidence: low}
startup_bytes: {value: 1.4e+8, unit: B, source: "fitted: Python and the libraries", confidence: high}
resource_bytes: {value: 2900, unit: B, source: "fitted: the state and description of a resource", confidence: medium}
resource_record_bytes: {value: 750, unit: B, source: "fitted: the metrics of a resource in one record and in the result", confidence: medium}
managed_task_bytes: {value: 4200, unit: B, source: "fitted: control plane state per task, including part of its node's", confidence: low}
started_task_record_bytes: {value: 3800, unit: B, source: "fitted: the timeline entries of a task", confidence: low}
task_notification_bytes: {value: 17, unit: B, source: "counted: two timestamps and a flag", confidence: high}
connection_bytes: {value: 400, unit: B, source: "fitted: conntrack and IPVS entries or a keep-alive connection, at the peak of table growth", confidence: low}
backend_change_bytes: {value: 250, unit: B, source: "counted: a new task's IPVS record on one node, its share of the hash table, and two history entries", confidence: medium}
passed_backend_bytes: {value: 300, unit: B, source: "fitted: the IPVS record of a backend that a steady start passes on one node, at the peak of table growth", confidence: low}
rotated_backend_bytes: {value: 34, unit: B, source: "measured: a backend in a rotated list of one node, with 1,000 nodes and 10,000 tasks", confidence: low}
route_bytes: {value: 1800, unit: B, source: "fitted: both directions between two tasks, at the peak of table growth", confidence: low}

# Parameters of the counting itself.
max_cached_tasks: {value: 100, unit: count, source: "measured: a model up to this size fits in the CPU cache (benchmarks/event_cost.py)", confidence: low}
min_uncached_tasks: {value: 10000, unit: count, source: "measured: from this size on nearly every event misses the cache (benchmarks/event_cost.py)", confidence: low}
task_update_s: {value: 5, unit: s, source: "assumed: simulated time to replace one task in a rolling update", confidence: low}
skbs_per_full_skb: {value: 1.9, unit: ratio, source: "counted: TSO autosizing sends 2.6 times the minimum number of skbs in scenarios/networks/encrypted-overlay.yaml and 1.4 times in leaf-spine.yaml", confidence: low}

# A run is stopped if it exceeds these rates by more than the allowances (simulation/runner/guard.py).
guard_s_per_work_s: {value: 20, unit: ratio, source: "chosen: several times the ratio of unoptimized code on a slow machine", confidence: low}
guard_allowance_s: {value: 120, unit: s, source: "chosen: a run may have to compile a part of the engine", confidence: low}
guard_bytes_per_work_s: {value: 3.0e+8, unit: B, source: "chosen: a request that stays open for every ten events, at the peak of table growth", confidence: low}
guard_allowance_bytes: {value: 1.5e+9, unit: B, source: "chosen: large tables double at once", confidence: low}
