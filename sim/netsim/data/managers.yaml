# What Swarm managers need. `value` is for the leader, and `follower` for each other manager.
# "fitted" means weighted least squares on the first three sizes in tests/data/orchestration/managers.jsonl:
# Docker 28.5.2, three managers with one CPU each, emulated workers, one trial each on a busy machine.
create_s: {value: 0.0006, follower: 0.00017, unit: core s per task, source: "a lone manager needed 6.0 s to make 10,000 tasks pending on an overlay. Followers are assumed to have the same share of the fitted sum with assign_s", confidence: medium}
assign_s: {value: 0.001, follower: 0.00027, unit: core s per task, source: "fitted: from the creation of a service until the agents have its tasks, less create_s", confidence: medium}
attach_s: {value: 0.0034, follower: 0.002, unit: core s per node and overlay, source: "fitted: the part of that time that grows with the nodes", confidence: low}
report_s: {value: 0.00226, follower: 0.00068, unit: core s per report, source: "fitted: half of the five status updates of a starting task, which netsim simulates as two reports. With 100 tasks, it was 0.4 times that", confidence: low}
load_s: {value: 0.00118, follower: 0.00028, unit: core s per task, source: "fitted: after a change of leader, until all agents have their tasks again", confidence: medium}
register_s: {value: 0.0039, follower: 0.0022, unit: core s per node, source: "fitted: the part of that time that grows with the nodes, including failed attempts", confidence: medium}
heartbeat_s: {value: 0.00056, follower: 0.00033, unit: core s per heartbeat, source: "fitted: an idle swarm", confidence: medium}
idle_cores: {value: 0.007, unit: cores, source: "fitted: the part of that load that does not grow with the nodes", confidence: medium}
max_cores: {value: 4, unit: cores, source: "assumed: writes to the store are serial, but gRPC and garbage collection are not. SwarmKit issue 2763 starts 1,000 tasks in under 2.5 s, which needs about this many", confidence: low}
base_bytes: {value: 99000000, unit: B, source: "fitted: the leader's largest resident memory after any phase", confidence: medium}
task_bytes: {value: 42000, unit: B per task, source: "fitted, with one network and a minimal spec", confidence: medium}
node_bytes: {value: 220000, unit: B per node, source: "fitted, without gossip", confidence: medium}
