# Constants of the control plane, each with its unit, source and confidence.
# Confidence: high (read in the source code), medium (measured) or low (estimated).
# Repositories: moby/swarmkit (SwarmKit), moby/moby (Moby) and hashicorp/memberlist.
heartbeat_epsilon_s: {value: 0.5, unit: s, source: "SwarmKit manager/dispatcher/dispatcher.go defaultHeartBeatEpsilon and period.go: uniform jitter around the period, which docker swarm update does not change", confidence: high}
grace_multiplier: {value: 3, unit: periods, source: "SwarmKit manager/dispatcher/dispatcher.go defaultGracePeriodMultiplier", confidence: high}
grace_multiplier_unknown: {value: 6, unit: periods, source: "SwarmKit manager/dispatcher/nodes.go: twice the grace for nodes that a new leader has not seen", confidence: high}
registrations_per_window: {value: 3, unit: count, source: "SwarmKit manager/dispatcher/nodes.go rateLimitCount", confidence: high}
registration_window_s: {value: 8, unit: s, source: "SwarmKit manager/dispatcher/dispatcher.go defaultRateLimitPeriod", confidence: high}
status_batch_s: {value: 0.1, unit: s, source: "SwarmKit manager/dispatcher/dispatcher.go maxBatchInterval", confidence: high}
false_start_probability: {value: 0.016, unit: ratio, source: "measured with Docker 28.5.2: the managers saw 2 of 129 tasks as running that never became healthy and exited with code 0, and none of 56 with code 143", confidence: low}
assignment_batch_s: {value: 0.1, unit: s, source: "SwarmKit manager/dispatcher/dispatcher.go batchingWaitTime", confidence: high}
orphaned_after_s: {value: 86400, unit: s, source: "SwarmKit manager/dispatcher/dispatcher.go defaultNodeDownPeriod", confidence: high}
attach_poll_s: {value: 0.1, unit: s, source: "Moby daemon/cluster/executor/container/controller.go waitNodeAttachments: polls every 100 ms", confidence: high}
attach_timeout_s: {value: 30, unit: s, source: "Moby waitNodeAttachments: the task is rejected if the node is not attached after 30 s", confidence: high}
rpc_timeout_s: {value: 5, unit: s, source: "SwarmKit agent/session.go dispatcherRPCTimeout", confidence: high}
session_backoff_initial_s: {value: 0.1, unit: s, source: "SwarmKit agent/agent.go initialSessionFailureBackoff", confidence: high}
session_backoff_max_s: {value: 8, unit: s, source: "SwarmKit agent/agent.go maxSessionFailureBackoff", confidence: high}
redial_s: {value: 1, unit: s, source: "ARP retries once per second (NEIGH_VAR_RETRANS_TIME), and a SYN is retransmitted after 1 s (RFC 6298)", confidence: medium}
arp_expiry_s: {value: 7, unit: s, source: "ARP sends three unicast probes after 5 s without a reply (delay_first_probe_time and ucast_solicit in ip-sysctl.rst); counted from the first suspicion", confidence: medium}
arp_unreachable_s: {value: 3, unit: s, source: "a neighbor is unreachable after three unanswered ARP requests (mcast_solicit in Documentation/networking/ip-sysctl.rst)", confidence: medium}
raft_tick_s: {value: 1, unit: s, source: "SwarmKit manager/state/raft/raft.go TickInterval", confidence: high}
election_ticks: {value: 10, unit: ticks, source: "SwarmKit manager/state/raft/raft.go DefaultNodeConfig ElectionTick", confidence: high}
election_spread: {value: 10, unit: ticks, source: "etcd raft: the election timeout is uniform from 10 to 19 ticks", confidence: high}
campaign_ticks: {value: 10, unit: ticks, source: "etcd raft: candidates and followers use the same election timeout", confidence: high}
lease_ticks: {value: 10, unit: ticks, source: "etcd raft with CheckQuorum: a peer ignores vote requests for the minimum election timeout after it hears from a leader", confidence: high}
fsync_s: {value: 0.002, unit: s, source: "the mean of an exponential time for one fdatasync per append. Its p99 is then just within the 10 ms that etcd asks of a disk (etcd docs, FAQ). With twice that, a swarm of 195 workers rejected tasks that a real one did not", confidence: low}
slow_follower_entries: {value: 500, unit: count, source: "SwarmKit manager/state/raft/raft.go LogEntriesForSlowFollowers: log entries retained after a snapshot", confidence: high}
store_object_bytes: {value: 2000, unit: B, source: "estimated protobuf size of a task with its spec, networks, ports and status", confidence: low}
scheduler_debounce_s: {value: 0.05, unit: s, source: "SwarmKit manager/scheduler/scheduler.go commitDebounceGap", confidence: high}
scheduler_max_latency_s: {value: 1, unit: s, source: "SwarmKit manager/scheduler/scheduler.go maxLatency", confidence: high}
failure_window_s: {value: 300, unit: s, source: "SwarmKit manager/scheduler/scheduler.go monitorFailures", confidence: high}
max_node_failures: {value: 5, unit: count, source: "SwarmKit manager/scheduler/scheduler.go maxFailures", confidence: high}
old_task_wait_s: {value: 60, unit: s, source: "SwarmKit manager/orchestrator/restart/restart.go defaultOldTaskTimeout", confidence: high}
controller_retry_s: {value: 1, unit: s, source: "SwarmKit agent/task.go: a controller retries 1 s after a new assignment cancels its operation. On a real drained node, SIGTERM comes after 3.1 s rather than 2.1 s", confidence: medium}
binding_drain_s: {value: 2, unit: s, source: "Moby daemon/cluster/executor/container/controller.go defaultGossipConvergeDelay", confidence: high}
message_work_s: {value: 0.001, unit: core s, source: "an idle single-node leader (Docker 20.10.24) used 4.6 ms of CPU time per second for about five messages and ticks", confidence: low}
create_work_s: {value: 0.02, unit: core s, source: "the create events of 20 containers on five nodes that share 2 cores came within 0.14 s (tests/data/swarm)", confidence: medium}
start_cores: {value: 1.24, unit: cores, source: "parallelism measured while a real swarm started a container", confidence: medium}
attach_work_s: {value: 0.03, unit: core s, source: "CPU time that each overlay network adds to a container start; start_work_s includes one. On a busier machine it was 0.06 s of 0.53 s (20.10.24) and of 0.33 s (28.5.2) (tests/data/lab/attach.jsonl, case grow)", confidence: medium}
check_work_s: {value: 0.07, unit: core s, source: "11 health checks that ran `true` used 0.77 s of CPU time in dockerd 20.10.24, containerd and their child processes. 64 checks in Docker 26.1.5 on a busy 2.0 GHz Xeon used 0.10 s each", confidence: medium}
check_container_fraction: {value: 0.4, unit: ratio, source: "part of check_work_s that counts against the container's own CPU limit (runc init and the command): 41 of 105 ms in 64 checks in Docker 26.1.5, from cpuacct.usage", confidence: medium}
check_request_work_s: {value: 0.001, unit: core s, source: "assumed: a health endpoint only passes through the framework. The service's own mean CPU time is used if that is lower", confidence: low}
stop_work_s: {value: 0.15, unit: core s, source: "fitted to the kill_task trials on an idle machine (tests/data/swarm/five-nodes-3.jsonl)", confidence: medium}
unbind_work_fraction: {value: 0.2, unit: ratio, source: "part of stop_work_s that is done before an exited task's NetworkDB entries are deleted (Moby libnetwork/endpoint.go sbLeave). Fitted to the median of five trials; in four, the task's own node dropped the address after 0.05 to 0.1 s (tests/data/swarm/names.jsonl)", confidence: low}
network_removal_work_s: {value: 0.18, unit: core s, source: "Moby daemon/cluster/executor/container/controller.go: Shutdown ends with removeNetworks. Mean time from the last stop event to the network destroy event on six real drained nodes", confidence: medium}
work_cv: {value: 0.15, unit: ratio, source: "variation among the kill_task trials on an idle machine (tests/data/swarm/five-nodes-3.jsonl)", confidence: low}
background_threads: {value: 0.1, unit: threads, source: "fitted to the kill_task trials on an idle machine (tests/data/swarm/five-nodes-3.jsonl). The load of the scenario is simulated separately", confidence: low}
background_thread_lifetime_s: {value: 10, unit: s, source: "assumed: in the second series of tests/data/swarm, only two consecutive kill_task trials are slow, and they are at least 10 s apart", confidence: low}
boot_s: {value: 30, unit: s, source: "typical time from powering on a virtual machine until dockerd is ready", confidence: low}
daemon_start_work_s: {value: 0.2, unit: core s, source: "on a guest of the swarm lab, which has a tenth of the reference speed, dockerd 28.5.2 signaled its leftover containers about 2 s after its start (one trial)", confidence: low}
daemon_join_work_s: {value: 0.6, unit: core s, source: "on the same guest, the node was Ready and served its routing mesh 5 to 8 s after that (three trials)", confidence: low}
freeze_cpu_fraction: {value: 0.01, unit: fraction of CPU, source: "assumed: a virtual machine with this little CPU freezes, because its virtual CPUs wait for each other. dockerd 20.10.24 alone kept sending heartbeats for 40 s with 0.0025 cores (a quota of 1 ms per 400 ms)", confidence: low}
stop_timeout_s: {value: 10, unit: s, source: "Moby daemon/config DefaultStopTimeout, which applies to standalone containers, and to tasks when dockerd stops (moby/moby#36955; measured with Docker 28.5.2)", confidence: high}
leave_timeout_s: {value: 1, unit: s, source: "Moby networkdb/cluster.go clusterLeave: memberlist.Leave(time.Second)", confidence: high}
cert_backdate_s: {value: 3600, unit: s, source: "SwarmKit ca/certificates.go CertBackdate", confidence: high}
cert_renewal_min: {value: 0.5, unit: fraction of the validity, source: "SwarmKit ca/certificates.go CertLowerRotationRange, counted from the backdated start of validity", confidence: high}
cert_renewal_max: {value: 0.8, unit: fraction of the validity, source: "SwarmKit ca/certificates.go CertUpperRotationRange", confidence: high}
need_retry_s: {value: 1, unit: s, source: "the pause between two attempts of wait-for-it.sh, wait-for and dockerize", confidence: medium}
need_timeout_s: {value: 30, unit: s, source: "assumed: how long a starting program waits for a service that is silent. It is the default of MongoDB's drivers and of HikariCP", confidence: low}
restart_backoff_initial_s: {value: 0.1, unit: s, source: "Moby daemon/restartmanager (runconfig before 1.13) defaultTimeout 100 ms, doubled by backoffMultiplier 2", confidence: high}
restart_backoff_max_s: {value: 60, unit: s, source: "Moby daemon/restartmanager maxRestartTimeout 1 min", confidence: high}
restart_backoff_reset_s: {value: 10, unit: s, source: "Moby daemon/restartmanager ShouldRestart: the backoff resets after a container has run for 10 s", confidence: high}
autoscale_tolerance: {value: 0.1, unit: ratio, source: "--horizontal-pod-autoscaler-tolerance in Kubernetes; Docker has no autoscaler", confidence: high}
registry_rate_bps: {value: 1000000000, unit: bit/s, source: "assumed: one registry on a 1 Gbit/s link", confidence: low}
probe_interval_s: {value: 1, unit: s, source: "memberlist config.go DefaultLANConfig ProbeInterval", confidence: high}
probe_timeout_s: {value: 0.5, unit: s, source: "memberlist config.go DefaultLANConfig ProbeTimeout", confidence: high}
indirect_checks: {value: 3, unit: count, source: "memberlist config.go DefaultLANConfig IndirectChecks", confidence: high}
suspicion_multiplier: {value: 4, unit: ratio, source: "memberlist config.go DefaultLANConfig SuspicionMult", confidence: high}
suspicion_max_multiplier: {value: 6, unit: ratio, source: "memberlist config.go DefaultLANConfig SuspicionMaxTimeoutMult", confidence: high}
retransmit_multiplier: {value: 4, unit: ratio, source: "memberlist config.go DefaultLANConfig RetransmitMult; Moby networkdb uses 4 too", confidence: high}
awareness_max: {value: 8, unit: count, source: "memberlist config.go DefaultLANConfig AwarenessMaxMultiplier", confidence: high}
gossip_interval_s: {value: 0.2, unit: s, source: "memberlist config.go GossipInterval; Moby networkdb/cluster.go gossip 200 ms", confidence: high}
gossip_step_s: {value: 0.02, unit: s, source: "simulation resolution for the phases of the nodes' gossip timers; each hop adds at most this much error", confidence: high}
gossip_nodes: {value: 3, unit: count, source: "memberlist config.go GossipNodes; Moby networkdb/cluster.go", confidence: high}
member_packet_bytes: {value: 1400, unit: B, source: "memberlist config.go UDPBufferSize", confidence: high}
member_message_bytes: {value: 70, unit: B, source: "msgpack size of a suspect or dead message: two names of 12 to 20 B, numbers, and a 2 B length", confidence: low}
table_packet_bytes: {value: 1395, unit: B, source: "Moby networkdb/cluster.go: 1400 minus the compound header", confidence: high}
table_message_bytes: {value: 240, unit: B, source: "counted from the fields of a TableEvent with an EndpointRecord: a key of 64 B, IDs of 25 B, names and addresses (Moby networkdb.proto, agent.proto)", confidence: medium}
peer_message_bytes: {value: 190, unit: B, source: "likewise, with the PeerRecord of overlay_peer_table: two addresses and a MAC address (Moby overlay.proto)", confidence: medium}
table_compression: {value: 0.61, unit: ratio, source: "fitted: a bulk sync of 50 entries used 7,370 B on its two connections (tests/data/swarm/gossip-rate.jsonl)", confidence: medium}
gossip_to_dead_s: {value: 30, unit: s, source: "memberlist config.go GossipToTheDeadTime", confidence: high}
push_pull_interval_s: {value: 30, unit: s, source: "memberlist config.go DefaultLANConfig PushPullInterval; above 32 members it is multiplied by ceil(log2 n - 5) + 1 (util.go pushPullScale)", confidence: high}
stream_timeout_s: {value: 10, unit: s, source: "memberlist config.go DefaultLANConfig TCPTimeout", confidence: high}
ping_bytes: {value: 177, unit: B on the wire, source: "measured on five idle Docker 20.10 daemons: one 153 B Ethernet frame per second, plus FCS, preamble and gap (tests/data/swarm/gossip-rate.jsonl)", confidence: high}
ack_bytes: {value: 114, unit: B on the wire, source: "measured like ping_bytes: a 90 B Ethernet frame", confidence: high}
datagram_bytes: {value: 100, unit: B on the wire, source: "overhead of a datagram: Ethernet with preamble and gap 38, IP 20, UDP 8, AES-GCM 29 (memberlist security.go encryptOverhead), compound header 5", confidence: medium}
stream_bytes: {value: 400, unit: B on the wire, source: "overhead of one side of a TCP connection: 278 to 370 B on the side that sends no data, and 5 packets on the other (tests/data/swarm/gossip-rate.jsonl)", confidence: medium}
stream_compression: {value: 0.73, unit: ratio, source: "estimate for the lists of members, which repeat less than the tables; memberlist config.go EnableCompression (LZW)", confidence: medium}
member_state_bytes: {value: 100, unit: B, source: "fitted together with network_entry_bytes: a push/pull of five members on two networks used 1,080 B in each direction; memberlist net.go pushNodeState", confidence: medium}
network_entry_bytes: {value: 42, unit: B, source: "see member_state_bytes; Moby networkdb NetworkEntry has a 25 B ID, a 12 B name and a timestamp", confidence: low}
control_packet_bytes: {value: 200, unit: B on the wire, source: "typical size of an encrypted memberlist ping, or of a gRPC heartbeat on an open TLS connection", confidence: low}
queue_delay_step_s: {value: 0.01, unit: s, source: "assumed: queueing delays of control messages are rounded down to multiples of this, which is 2% of the probe timeout", confidence: low}
min_link_fraction: {value: 0.01, unit: fraction of the link rate, source: "assumed: control traffic that uses less of a link is not passed to the data plane", confidence: low}
pull_link_fraction: {value: 0.5, unit: fraction of the link rate, source: "assumed: a node's image pulls and its load each get half of a link that both saturate, like two long TCP transfers", confidence: low}
instant_round_trip_s: {value: 0.004, unit: s, source: "simulation resolution: daemons with a shorter round trip and no loss exchange messages at once. It equals the mean time of a write to disk", confidence: high}
stream_probe_s: {value: 0.5, unit: s, source: "TCP_RESOURCE_PROBE_INTERVAL in include/net/tcp.h: the retry interval when the local kernel cannot send", confidence: high}
dial_backoff_max_s: {value: 8, unit: s, source: "SwarmKit manager/state/raft/transport/transport.go dial: grpc.WithBackoffMaxDelay. After a link outage of 45 to 55 s, the leader reconnected within 0.9 to 8.4 s in seven of eight trials, and after 47 s in one (tests/data/swarm/leader-with-tasks.jsonl)", confidence: medium}
dial_jitter: {value: 0.2, unit: fraction, source: "gRPC's connection backoff protocol: jitter 0.2", confidence: high}
raft_send_timeout_s: {value: 2, unit: s, source: "SwarmKit manager/state/raft/raft.go SendTimeout", confidence: high}
raft_queue_messages: {value: 4096, unit: count, source: "SwarmKit manager/state/raft/transport/peer.go msgc: further messages to a peer are dropped", confidence: high}
changes_per_write: {value: 200, unit: count, source: "SwarmKit manager/state/store/memory.go MaxChangesPerTransaction", confidence: high}
bulk_sync_interval_s: {value: 30, unit: s, source: "Moby networkdb/cluster.go bulkSyncTables", confidence: high}
bulk_sync_timeout_s: {value: 30, unit: s, source: "Moby networkdb/cluster.go bulkSyncNode: the wait for the peer's reply", confidence: high}
bulk_sync_s: {value: 0.0015, unit: core s, source: "the time until a bulk sync without entries is answered. In the debug log of Docker 28.5.2, six syncs of 8 entries took 0.9 to 3.3 ms, with a mean of 1.7", confidence: medium}
bulk_sync_entry_s: {value: 0.000028, unit: core s, source: "what each entry adds to that, on both sides together: 22 syncs of about 430 entries took 6 to 33 ms, with a mean of 13.8. Larger tables were not measured", confidence: medium}
join_gap_s: {value: 0.012, unit: s, source: "the mean time between two joins that a node starts at once: six began within about 60 ms on Docker 28.5.2", confidence: low}
rejoin_interval_s: {value: 60, unit: s, source: "Moby networkdb/networkdb.go rejoinClusterInterval: how often a node that sees no manager in the gossip cluster looks for one", confidence: high}
rejoin_duration_s: {value: 10, unit: s, source: "Moby networkdb/networkdb.go rejoinClusterDuration: how long it then tries, once per second", confidence: high}
join_spacing_s: {value: 30, unit: s, source: "assumed: the mean time between the starts of two nodes. Gaps of up to a minute leave their rejoin and bulk sync timers unrelated, as in a swarm whose daemons have restarted one by one. Nodes that a script has just started find a manager and lost entries later", confidence: low}
reconnect_interval_s: {value: 1, unit: s, source: "Moby networkdb/cluster.go reconnectNode, retryInterval", confidence: high}
