# What runs cost, for --engine auto, the progress bar, and to refuse what does not fit into memory (results/forecast.py). NAME_s and NAME_bytes are for each NAME that
# results/demand.py counts. Fitted: to whole processes of benchmarks/forecasts.py on one core of a virtual machine (docs/benchmarks.md); another machine shifts all times alike.
start_s: {value: 1.5, unit: s, source: "fitted: a process that runs next to nothing, once code is compiled", confidence: medium}
task_s: {value: 6.5e-5, unit: s, source: "fitted: placing it and giving it addresses, once", confidence: medium}
dataplane_s: {value: 0.04, unit: s, source: "fitted: laying out a data plane and its books, however small", confidence: low}
station_s: {value: 9.0e-6, unit: s, source: "fitted: a core, receive ring, link or task's workers: its rows and its numbers in the result", confidence: medium}
client_s: {value: 2.0e-4, unit: s, source: "fitted: a task that calls, or a node by which a workload enters, with its list of back ends", confidence: low}
backend_change_s: {value: 5.6e-6, unit: s, source: "fitted: a node's list of back ends is told of a task that is started while the clock runs, and of the one before it", confidence: low}
second_s: {value: 1.5e-5, unit: s, source: "fitted: looks at links while nothing moves; scenarios/idle-900s.yaml", confidence: low}
request_s: {value: 7.0e-7, unit: s, source: "fitted: what a request takes beside its visits", confidence: low}
visit_s: {value: 4.7e-7, unit: s, source: "fitted: of a station, while rows are in the processor's cache", confidence: medium}
cold_visit_s: {value: 5.8e-7, unit: s, source: "fitted: what it takes more where they are not, with making routes as they are first used", confidence: low}
repeated_visit_s: {value: 9.0e-7, unit: s, source: "fitted: passes for the decisions of a service that scales itself; scenarios/autoscaling.yaml", confidence: low}
port_search_s: {value: 4.0e-5, unit: s, source: "fitted: a request that may find all translated ports taken, after the kernel's search; scenarios/time-wait-ceiling.yaml", confidence: low}
control_s: {value: 0.005, unit: s, source: "fitted: a control plane, however small", confidence: low}
managed_task_s: {value: 1.0e-5, unit: s, source: "fitted: taking up a task that runs when the clock starts", confidence: low}
member_second_s: {value: 1.3e-5, unit: s, source: "fitted: a node's heartbeats; benchmarks/hour.py", confidence: medium}
news_s: {value: 2.2e-4, unit: s, source: "fitted: a node's gossip about one fault or operation", confidence: low}
started_s: {value: 2.7e-3, unit: s, source: "fitted: a task that is started while the clock runs", confidence: low}
row_s: {value: 3.5e-6, unit: s, source: "fitted: one node hears of such a task", confidence: low}
interpreted_visit_s: {value: 3.0e-5, unit: s, source: "estimated: a visit as plain Python: the flow engine's probes, and --engine reference", confidence: low}
start_bytes: {value: 1.4e+8, unit: B, source: "fitted: Python with its libraries", confidence: high}
station_bytes: {value: 2900, unit: B, source: "fitted: its rows and what describes it", confidence: medium}
station_record_bytes: {value: 750, unit: B, source: "fitted: its numbers in a replication's record and in the result", confidence: medium}
managed_task_bytes: {value: 4200, unit: B, source: "fitted: with its node's share of the control plane", confidence: low}
started_record_bytes: {value: 3800, unit: B, source: "fitted: lines of the timeline", confidence: low}
row_bytes: {value: 17, unit: B, source: "counted: two times and a flag for each node", confidence: high}
flow_bytes: {value: 400, unit: B, source: "fitted: entries of conntrack and IPVS or a connection that is kept, while tables double", confidence: low}
backend_change_bytes: {value: 4000, unit: B, source: "fitted: such changes until the list is next used, with room for the rows that they may need, while tables double", confidence: low}
route_bytes: {value: 1800, unit: B, source: "fitted: both directions between two tasks, while tables double", confidence: low}
repeated_visit_bytes: {value: 40, unit: B, source: "fitted: data planes of earlier passes, until they are freed; scenarios/autoscaling.yaml", confidence: low}
cached_stations: {value: 1000, unit: count, source: "measured: up to here rows stay in the processor's cache; benchmarks/visits.py", confidence: low}
cold_stations: {value: 40000, unit: count, source: "measured: from here on hardly any is there; benchmarks/visits.py", confidence: low}
replaced_in_s: {value: 5, unit: s, source: "assumed: a task of a rolling update", confidence: low}
pieces: {value: 1.9, unit: ratio, source: "units of transfers of more than one unit, against the largest units: 2.6 counted in scenarios/encrypted-overlay.yaml, 1.4 in leaf-spine.yaml (TSO autosizing)", confidence: low}
