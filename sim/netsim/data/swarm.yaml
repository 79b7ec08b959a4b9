# The control plane's constants. unit, source and confidence stand beside every value.
# confidence: high (read in the source), medium (measured elsewhere), low (an estimate).
# Repositories: moby/swarmkit (SK), moby/moby (MB), hashicorp/memberlist (ML).
heartbeat_epsilon_s: {value: 0.5, unit: s, source: "SK manager/dispatcher/dispatcher.go defaultHeartBeatEpsilon, period.go: uniform around the period; stays as it is when docker swarm update changes the period", confidence: high}
grace_multiplier: {value: 3, unit: periods, source: "SK manager/dispatcher/dispatcher.go defaultGracePeriodMultiplier", confidence: high}
grace_multiplier_unknown: {value: 6, unit: periods, source: "SK manager/dispatcher/nodes.go: twice the grace for nodes that a new leader has not seen", confidence: high}
registrations_per_window: {value: 3, unit: count, source: "SK manager/dispatcher/nodes.go rateLimitCount", confidence: high}
registration_window_s: {value: 8, unit: s, source: "SK manager/dispatcher/dispatcher.go defaultRateLimitPeriod", confidence: high}
status_batch_s: {value: 0.1, unit: s, source: "SK manager/dispatcher/dispatcher.go maxBatchInterval", confidence: high}
assignment_batch_s: {value: 0.1, unit: s, source: "SK manager/dispatcher/dispatcher.go batchingWaitTime", confidence: high}
orphaned_after_s: {value: 86400, unit: s, source: "SK manager/dispatcher/dispatcher.go defaultNodeDownPeriod", confidence: high}
attach_poll_s: {value: 0.1, unit: s, source: "MB daemon/cluster/executor/container/controller.go waitNodeAttachments: a look every 100 ms", confidence: high}
attach_timeout_s: {value: 30, unit: s, source: "the same: rejected after 30 s without the node's attachment", confidence: high}
rpc_timeout_s: {value: 5, unit: s, source: "SK agent/session.go dispatcherRPCTimeout", confidence: high}
session_backoff_initial_s: {value: 0.1, unit: s, source: "SK agent/agent.go initialSessionFailureBackoff", confidence: high}
session_backoff_max_s: {value: 8, unit: s, source: "SK agent/agent.go maxSessionFailureBackoff", confidence: high}
redial_s: {value: 1, unit: s, source: "ARP asks once a second (NEIGH_VAR_RETRANS_TIME), a SYN is repeated after 1 s (RFC 6298)", confidence: medium}
arp_expiry_s: {value: 7, unit: s, source: "ARP asks whom it knows after 5 s without an answer, three times (delay_first_probe_time and ucast_solicit, ip-sysctl.rst), counted from the first suspicion", confidence: medium}
arp_unreachable_s: {value: 3, unit: s, source: "a neighbour that three ARP requests do not find is unreachable (mcast_solicit in Documentation/networking/ip-sysctl.rst)", confidence: medium}
raft_tick_s: {value: 1, unit: s, source: "SK manager/state/raft/raft.go TickInterval", confidence: high}
election_ticks: {value: 10, unit: ticks, source: "SK manager/state/raft/raft.go DefaultNodeConfig ElectionTick; the draw is uniform in 10 to 19", confidence: high}
election_spread: {value: 10, unit: ticks, source: "etcd raft: uniform in 10 to 19 ticks", confidence: high}
campaign_ticks: {value: 10, unit: ticks, source: "etcd raft: a candidate waits as long for votes as a follower for its leader", confidence: high}
lease_ticks: {value: 10, unit: ticks, source: "etcd raft with CheckQuorum: who has heard a leader within the shortest time-out ignores votes", confidence: high}
fsync_s: {value: 0.004, unit: s, source: "etcd's write-ahead log: one fdatasync per append; 1 to 10 ms on server disks, etcd docs op-guide/hardware", confidence: low}
slow_follower_entries: {value: 500, unit: count, source: "SK manager/state/raft/raft.go LogEntriesForSlowFollowers: kept of the log after a snapshot", confidence: high}
store_object_bytes: {value: 2000, unit: B, source: "an estimate: a task with its spec, networks, ports and status as protobuf", confidence: low}
scheduler_debounce_s: {value: 0.05, unit: s, source: "SK manager/scheduler/scheduler.go commitDebounceGap", confidence: high}
scheduler_max_latency_s: {value: 1, unit: s, source: "SK manager/scheduler/scheduler.go maxLatency", confidence: high}
failure_window_s: {value: 300, unit: s, source: "SK manager/scheduler/nodeinfo.go monitorFailures", confidence: high}
max_node_failures: {value: 5, unit: count, source: "SK manager/scheduler/nodeinfo.go maxFailures", confidence: high}
old_task_wait_s: {value: 60, unit: s, source: "SK manager/orchestrator/restart/restart.go defaultOldTaskTimeout", confidence: high}
controller_retry_s: {value: 1, unit: s, source: "SK agent/task.go: a controller whose operation was cancelled by a new assignment goes on after 1 s; a drained node of a real swarm sends SIGTERM after 3.1 s, not 2.1", confidence: medium}
binding_drain_s: {value: 2, unit: s, source: "MB daemon/cluster/executor/container/controller.go defaultGossipConvergeDelay", confidence: high}
message_work_s: {value: 0.001, unit: core s, source: "a dockerd 20.10.24 that leads a swarm of one node at rest took 4.6 ms of processor time a second, for about five messages and ticks", confidence: low}
create_work_s: {value: 0.02, unit: core s, source: "20 containers created on five nodes of one machine with 2 cores: their create events came within 0.14 s of one another, tests/data/swarm", confidence: medium}
start_cores: {value: 1.24, unit: cores, source: "what the start of a container of a real swarm used at once", confidence: medium}
attach_work_s: {value: 0.03, unit: core s, source: "what an overlay network adds to the start of a container, and start_work_s has for one: 0.06 core s of 0.53 (20.10.24) and of 0.33 (28.5.2) on a busier machine, tests/data/lab/attach.jsonl, grow", confidence: medium}
check_work_s: {value: 0.07, unit: core s, source: "a health check that runs `true` beside a dockerd 20.10.24: 0.77 core s of dockerd, containerd and what they started for 11 of them", confidence: medium}
stop_work_s: {value: 0.15, unit: core s, source: "fitted to the kill_task trials on a machine at rest, tests/data/swarm/five-nodes-3.jsonl", confidence: medium}
unbind_work_fraction: {value: 0.2, unit: ratio, source: "how much of that is done when the rows of a task whose process has ended go; fitted to the median of five trials, in four of which its own node lost the address after 0.05 to 0.1 s, tests/data/swarm/names.jsonl; MB libnetwork/endpoint.go sbLeave deletes them before the driver leaves", confidence: low}
network_removal_work_s: {value: 0.18, unit: core s, source: "MB daemon/cluster/executor/container/controller.go Shutdown ends with removeNetworks; on six drained nodes of a real swarm, from the last stop event to network destroy, mean", confidence: medium}
work_cv: {value: 0.15, unit: ratio, source: "the spread of the kill_task trials on a machine at rest, tests/data/swarm/five-nodes-3.jsonl", confidence: low}
background_threads: {value: 2.8, unit: threads, source: "fitted to the kill_task trials of the first series of a real 5-node swarm, whose machine had other work, tests/data/swarm; at rest 0.1", confidence: low}
background_thread_lifetime_s: {value: 10, unit: s, source: "assumed; in the second series of tests/data/swarm two kill_task trials that follow one another are slow, ten or more seconds apart, and the others are not", confidence: low}
boot_s: {value: 30, unit: s, source: "a virtual machine from power to a ready dockerd", confidence: low}
freeze_cpu_fraction: {value: 0.01, unit: share of a machine's cores, source: "assumed: a virtual machine that has no more of its cores than this stands still, since its virtual cores wait for one another's turns. A dockerd alone kept its heartbeats with 0.0025 of a core (20.10.24, 40 s under a quota of 1 ms in 400 ms)", confidence: low}
stop_timeout_s: {value: 10, unit: s, source: "MB daemon/config DefaultStopTimeout, of containers outside any service", confidence: high}
leave_timeout_s: {value: 1, unit: s, source: "MB networkdb/cluster.go clusterLeave: memberlist.Leave(time.Second)", confidence: high}
cert_backdate_s: {value: 3600, unit: s, source: "SK ca/certificates.go CertBackdate", confidence: high}
cert_renewal_min: {value: 0.5, unit: share of the validity, source: "SK ca/certificates.go CertLowerRotationRange, from the backdated begin on", confidence: high}
cert_renewal_max: {value: 0.8, unit: share of the validity, source: "SK ca/certificates.go CertUpperRotationRange", confidence: high}
restart_backoff_initial_s: {value: 0.1, unit: s, source: "MB daemon/restartmanager (runconfig before 1.13) defaultTimeout 100 ms, doubled by backoffMultiplier 2", confidence: high}
restart_backoff_max_s: {value: 60, unit: s, source: "MB daemon/restartmanager maxRestartTimeout 1 min", confidence: high}
restart_backoff_reset_s: {value: 10, unit: s, source: "MB daemon/restartmanager ShouldRestart: a run of at least 10 s begins the back-off anew", confidence: high}
autoscale_tolerance: {value: 0.1, unit: ratio, source: "Docker has no autoscaler; that of Kubernetes' horizontal pod autoscaler, --horizontal-pod-autoscaler-tolerance", confidence: high}
registry_rate_bps: {value: 1000000000, unit: bit/s, source: "one registry behind a gigabit line", confidence: low}
probe_interval_s: {value: 1, unit: s, source: "ML config.go DefaultLANConfig ProbeInterval", confidence: high}
probe_timeout_s: {value: 0.5, unit: s, source: "ML config.go DefaultLANConfig ProbeTimeout", confidence: high}
indirect_checks: {value: 3, unit: count, source: "ML config.go DefaultLANConfig IndirectChecks", confidence: high}
suspicion_multiplier: {value: 4, unit: ratio, source: "ML config.go DefaultLANConfig SuspicionMult", confidence: high}
suspicion_max_multiplier: {value: 6, unit: ratio, source: "ML config.go DefaultLANConfig SuspicionMaxTimeoutMult", confidence: high}
retransmit_multiplier: {value: 4, unit: ratio, source: "ML config.go DefaultLANConfig RetransmitMult; MB networkdb uses 4 too", confidence: high}
awareness_max: {value: 8, unit: count, source: "ML config.go DefaultLANConfig AwarenessMaxMultiplier", confidence: high}
gossip_interval_s: {value: 0.2, unit: s, source: "ML config.go GossipInterval; MB networkdb/cluster.go gossip 200 ms", confidence: high}
gossip_step_s: {value: 0.02, unit: s, source: "numerical: nodes gossip by clocks of their own, which are told apart so far; news wait at most so much too long at each", confidence: high}
gossip_nodes: {value: 3, unit: count, source: "ML config.go GossipNodes; MB networkdb/cluster.go", confidence: high}
member_packet_bytes: {value: 1400, unit: B, source: "ML config.go UDPBufferSize", confidence: high}
member_message_bytes: {value: 70, unit: B, source: "a suspect or dead message: two names of 12 to 20 B, numbers, 2 B of length (msgpack)", confidence: low}
table_packet_bytes: {value: 1395, unit: B, source: "MB networkdb/cluster.go: 1400 less the compound header", confidence: high}
table_message_bytes: {value: 180, unit: B, source: "an endpoint record: names, identifiers of 25 B, addresses (protobuf)", confidence: low}
gossip_to_dead_s: {value: 30, unit: s, source: "ML config.go GossipToTheDeadTime", confidence: high}
push_pull_interval_s: {value: 30, unit: s, source: "ML config.go DefaultLANConfig PushPullInterval; above 32 members times ceil(log2 n - 5) + 1, util.go pushPullScale", confidence: high}
stream_timeout_s: {value: 10, unit: s, source: "ML config.go DefaultLANConfig TCPTimeout", confidence: high}
ping_bytes: {value: 177, unit: B on the wire, source: "counted on five Docker 20.10 daemons at rest: 153 B of Ethernet frame, one a second, tests/data/swarm/gossip-rate.jsonl; with FCS, preamble and gap", confidence: high}
ack_bytes: {value: 114, unit: B on the wire, source: "the same: 90 B of Ethernet frame", confidence: high}
datagram_bytes: {value: 100, unit: B on the wire, source: "around the messages of a datagram: Ethernet with preamble and gap 38, IP 20, UDP 8, AES-GCM 29 (ML security.go encryptOverhead), compound header 5", confidence: medium}
stream_bytes: {value: 400, unit: B on the wire, source: "of one side of a TCP connection besides what it sends: 278 to 370 B of the side that sends nothing, 5 packets of the other; tests/data/swarm/gossip-rate.jsonl", confidence: medium}
stream_compression: {value: 0.73, unit: ratio, source: "fitted: a bulk sync of 50 rows of 180 B was 7,370 B on the wire of both its connections, tests/data/swarm/gossip-rate.jsonl; ML config.go EnableCompression (LZW)", confidence: medium}
member_state_bytes: {value: 100, unit: B, source: "fitted with network_entry_bytes: a push and pull of five members on two networks was 1,080 B on the wire each way; ML net.go pushNodeState", confidence: medium}
network_entry_bytes: {value: 42, unit: B, source: "see member_state_bytes; MB networkdb NetworkEntry: an identifier of 25 B, a name of 12 B, a time", confidence: low}
control_packet_bytes: {value: 200, unit: B on the wire, source: "a ping of memberlist (two names, encrypted), a heartbeat of gRPC in TLS over a connection that is open", confidence: low}
queue_delay_step_s: {value: 0.01, unit: s, source: "assumed: what control messages wait behind data is heeded in whole steps of this, a fiftieth of a probe's time-out; less is none", confidence: low}
min_link_fraction: {value: 0.01, unit: share of a link's rate, source: "assumed: control traffic that takes less of a link is not told to the data", confidence: low}
start_tolerance_s: {value: 1, unit: s, source: "assumed: where requests make containers start or stop later by less than this, nothing is simulated again for it; a start takes 0.25 to 1 s, by what else its machine does", confidence: low}
start_tolerance_fraction: {value: 0.5, unit: share of what it takes, source: "assumed: nor for less than this; on a full node it varies as much with the number of requests that wait", confidence: low}
job_tolerance_s: {value: 0.25, unit: s, source: "assumed: the same of the ends of jobs; a report needs as long to the managers", confidence: low}
job_tolerance_fraction: {value: 0.03, unit: share of what it takes, source: "assumed: the same", confidence: low}
pull_link_fraction: {value: 0.5, unit: share of a link's rate, source: "assumed: pulls to a node together, and its data, are each let have half of a link that both want, as two long TCP transfers would", confidence: low}
stream_rto_s: {value: 0.2, unit: s, source: "TCP_RTO_MIN, RFC 6298: doubled at each repetition", confidence: high}
stream_probe_s: {value: 0.5, unit: s, source: "TCP_RESOURCE_PROBE_INTERVAL in include/net/tcp.h: when the kernel itself cannot send", confidence: high}
dial_backoff_max_s: {value: 8, unit: s, source: "SK manager/state/raft/transport/transport.go dial: grpc.WithBackoffMaxDelay. After a cable had been out for 45 to 55 s a leader got through 0.9 to 8.4 s after its return in seven of eight trials, and in one after 47 s (tests/data/swarm/leader-with-tasks.jsonl)", confidence: medium}
dial_jitter: {value: 0.2, unit: share, source: "gRPC's connection backoff protocol: jitter 0.2", confidence: high}
raft_send_timeout_s: {value: 2, unit: s, source: "SK manager/state/raft/raft.go SendTimeout: a message that is not there by then is given up", confidence: high}
bulk_sync_interval_s: {value: 30, unit: s, source: "MB networkdb/cluster.go bulkSyncTables", confidence: high}
reconnect_interval_s: {value: 1, unit: s, source: "MB networkdb/cluster.go reconnectNode, retryInterval", confidence: high}
