# External key-value stores of overlays without swarm mode, as libkv and libnetwork use them (engines up to 20.10).
# unit, source and confidence stand beside every value. LK: docker/libkv, LN: moby/libnetwork, MB: moby/moby.
# Elections are modelled as Raft's with the store's own time-outs; ZooKeeper's are not Raft, and only their times are right.
consul:
  raft_tick_s: {value: 0.5, unit: s, source: "hashicorp/raft: the leader is heard ten times in a time-out", confidence: high}
  election_ticks: {value: 10, unit: ticks, source: "Consul raft_multiplier 5 (default) times hashicorp/raft's HeartbeatTimeout of 1 s: 5 s", confidence: high}
  election_spread: {value: 10, unit: ticks, source: "hashicorp/raft util.go randomTimeout: uniform from the time-out to twice that", confidence: high}
  campaign_ticks: {value: 10, unit: ticks, source: "hashicorp/raft ElectionTimeout 1 s times 5", confidence: high}
  expiry_scan_s: {value: 0, unit: s, source: "LK store/consul: half the TTL as session TTL; Consul invalidates after twice a session's TTL", confidence: medium}
  session_timeout_s: {value: 0, unit: s, source: "none: keys live for their TTL", confidence: high}
  lease_ticks: {value: 0, unit: ticks, source: "hashicorp/raft: who knows a leader refuses votes until its own timer ends, which heartbeats do not start anew (raft.go requestVote, runFollower)", confidence: high}
  request_timeout_s: {value: 0.1, unit: s, source: "an agent without a leader answers 500 at once; a real engine 20.10 beside it", confidence: medium}
  connect_refused_s: {value: 0.1, unit: s, source: "a real engine 20.10 beside it: refused after 0.1 s", confidence: medium}
  disconnect_refused_s: {value: 0.1, unit: s, source: "the same", confidence: medium}
  port_closed_timeout_s: {value: 0.1, unit: s, source: "the same; its agent is on every host", confidence: medium}
  unreachable_timeout_s: {value: 35, unit: s, source: "a real engine 20.10 beside it, all links cut: 30 to 35 s", confidence: medium}
  endpoint_creation_s: {value: 0.3, unit: s, source: "a real engine 20.10 beside it: docker network connect takes 0.62 s, and its name is out 0.2 s before it returns; less what the client needs to start", confidence: medium}
  sandbox_join_s: {value: 0.2, unit: s, source: "docker network connect returns 0.2 s after its name is out, as the container's sandbox joins", confidence: medium}
etcd:
  raft_tick_s: {value: 0.1, unit: s, source: "etcd --heartbeat-interval 100 ms", confidence: high}
  election_ticks: {value: 10, unit: ticks, source: "etcd --election-timeout 1000 ms", confidence: high}
  election_spread: {value: 10, unit: ticks, source: "etcd raft: uniform from the time-out to twice that", confidence: high}
  campaign_ticks: {value: 10, unit: ticks, source: "etcd raft: as long as the election time-out", confidence: high}
  expiry_scan_s: {value: 0.5, unit: s, source: "etcd lessor: expired keys are looked for every 500 ms", confidence: high}
  session_timeout_s: {value: 0, unit: s, source: "none: keys live for their TTL", confidence: high}
  lease_ticks: {value: 10, unit: ticks, source: "etcd raft: who has heard a leader within the shortest time-out ignores votes", confidence: high}
  request_timeout_s: {value: 3.1, unit: s, source: "LK store/etcd HeaderTimeoutPerRequest 3 s; a real engine 20.10 beside it: disconnect, one request, is refused after 3.1 s", confidence: high}
  connect_refused_s: {value: 6.2, unit: s, source: "a real engine 20.10 beside it: two requests", confidence: medium}
  disconnect_refused_s: {value: 3.1, unit: s, source: "a real engine 20.10 beside it: one request", confidence: medium}
  port_closed_timeout_s: {value: 0.1, unit: s, source: "a real engine 20.10 beside it: refused after 0.1 s", confidence: medium}
  unreachable_timeout_s: {value: 18.1, unit: s, source: "a real engine 20.10 beside it, all links cut", confidence: medium}
  endpoint_creation_s: {value: 0.24, unit: s, source: "a real engine 20.10 beside it: docker network connect takes 0.45 s, and its name is out 0.2 s before it returns", confidence: medium}
  sandbox_join_s: {value: 0.2, unit: s, source: "docker network connect returns 0.2 s after its name is out, as the container's sandbox joins", confidence: medium}
zookeeper:
  raft_tick_s: {value: 1, unit: s, source: "ZooKeeper tickTime 2 s, pings each half tick", confidence: high}
  election_ticks: {value: 10, unit: ticks, source: "ZooKeeper syncLimit 5 ticks of 2 s without the leader", confidence: high}
  election_spread: {value: 1, unit: ticks, source: "none: every follower waits equally long", confidence: high}
  campaign_ticks: {value: 1, unit: ticks, source: "FastLeaderElection asks again after 0.2 s and longer until a majority looks for a leader, too", confidence: medium}
  expiry_scan_s: {value: 2, unit: s, source: "ZooKeeper ExpiryQueue rounds up to the next tick", confidence: high}
  session_timeout_s: {value: 10, unit: s, source: "LK store/zookeeper: keys with a TTL are ephemeral, the session's time-out is 10 s whatever the TTL", confidence: medium}
  lease_ticks: {value: 10, unit: ticks, source: "as etcd's; followers all wait equally long", confidence: low}
  request_timeout_s: {value: 1, unit: s, source: "assumed: the client's library looks for another member", confidence: low}
  connect_refused_s: {value: 10, unit: s, source: "LK store/zookeeper defaultTimeout", confidence: medium}
  disconnect_refused_s: {value: 10, unit: s, source: "the same", confidence: medium}
  port_closed_timeout_s: {value: 10, unit: s, source: "the same", confidence: medium}
  unreachable_timeout_s: {value: 10, unit: s, source: "the same", confidence: medium}
  endpoint_creation_s: {value: 0.24, unit: s, source: "assumed: as with etcd", confidence: low}
  sandbox_join_s: {value: 0.2, unit: s, source: "assumed: as with etcd", confidence: low}
serf:
  quiescent_s: {value: 0.05, unit: s, source: "LN drivers/overlay/ov_serf.go UserQuiescentPeriod; one event is told after that, many after UserCoalescePeriod 1 s", confidence: high}
