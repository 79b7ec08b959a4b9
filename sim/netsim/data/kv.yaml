# External key-value stores for overlays without swarm mode (Docker Engine 20.10 and earlier).
# Confidence: high (read in the source code), medium (measured) or low (estimated).
# Repositories: docker/libkv and moby/libnetwork.
# Elections are modeled as Raft with each store's timeouts. ZooKeeper does not use Raft, so only
# the timing of its elections is accurate.
consul:
  raft_tick_s: {value: 0.5, unit: s, source: "hashicorp/raft: the leader sends ten heartbeats per timeout", confidence: high}
  election_ticks: {value: 10, unit: ticks, source: "Consul raft_multiplier 5 (default) times hashicorp/raft's HeartbeatTimeout of 1 s: 5 s", confidence: high}
  election_spread: {value: 10, unit: ticks, source: "hashicorp/raft util.go randomTimeout: uniform from the timeout to twice the timeout", confidence: high}
  campaign_ticks: {value: 10, unit: ticks, source: "hashicorp/raft ElectionTimeout 1 s times 5", confidence: high}
  expiry_scan_s: {value: 0, unit: s, source: "libkv store/consul sets the session TTL to half the key's TTL, and Consul invalidates a session after twice its TTL", confidence: medium}
  session_timeout_s: {value: 0, unit: s, source: "not used: each key has its own TTL", confidence: high}
  lease_ticks: {value: 0, unit: ticks, source: "hashicorp/raft: a follower with a leader refuses votes until its own timer expires, and heartbeats do not reset that timer (raft.go requestVote, runFollower)", confidence: high}
  request_timeout_s: {value: 0.1, unit: s, source: "measured with Docker 20.10: an agent without a leader responds with status 500 at once", confidence: medium}
  connect_refused_s: {value: 0.1, unit: s, source: "measured with Docker 20.10", confidence: medium}
  disconnect_refused_s: {value: 0.1, unit: s, source: "measured with Docker 20.10", confidence: medium}
  port_closed_timeout_s: {value: 0.1, unit: s, source: "measured with Docker 20.10; a Consul agent runs on every host", confidence: medium}
  unreachable_timeout_s: {value: 35, unit: s, source: "measured with Docker 20.10 and all links down: 30 to 35 s", confidence: medium}
  endpoint_creation_s: {value: 0.3, unit: s, source: "measured with Docker 20.10: docker network connect takes 0.62 s, including the client's startup, and publishes the name 0.2 s before it returns", confidence: medium}
  sandbox_join_s: {value: 0.2, unit: s, source: "docker network connect returns 0.2 s after it publishes the name, when the container's sandbox has joined", confidence: medium}
etcd:
  raft_tick_s: {value: 0.1, unit: s, source: "etcd --heartbeat-interval 100 ms", confidence: high}
  election_ticks: {value: 10, unit: ticks, source: "etcd --election-timeout 1000 ms", confidence: high}
  election_spread: {value: 10, unit: ticks, source: "etcd raft: uniform from the timeout to twice the timeout", confidence: high}
  campaign_ticks: {value: 10, unit: ticks, source: "etcd raft: equal to the election timeout", confidence: high}
  expiry_scan_s: {value: 0.5, unit: s, source: "etcd lessor: scans for expired keys every 500 ms", confidence: high}
  session_timeout_s: {value: 0, unit: s, source: "not used: each key has its own TTL", confidence: high}
  lease_ticks: {value: 10, unit: ticks, source: "etcd raft: a peer ignores vote requests for the minimum election timeout after it hears from a leader", confidence: high}
  request_timeout_s: {value: 3.1, unit: s, source: "libkv store/etcd HeaderTimeoutPerRequest is 3 s. With Docker 20.10, a disconnect, which is one request, fails after 3.1 s", confidence: high}
  connect_refused_s: {value: 6.2, unit: s, source: "measured with Docker 20.10: two requests", confidence: medium}
  disconnect_refused_s: {value: 3.1, unit: s, source: "measured with Docker 20.10: one request", confidence: medium}
  port_closed_timeout_s: {value: 0.1, unit: s, source: "measured with Docker 20.10", confidence: medium}
  unreachable_timeout_s: {value: 18.1, unit: s, source: "measured with Docker 20.10 and all links down", confidence: medium}
  endpoint_creation_s: {value: 0.24, unit: s, source: "measured with Docker 20.10: docker network connect takes 0.45 s and publishes the name 0.2 s before it returns", confidence: medium}
  sandbox_join_s: {value: 0.2, unit: s, source: "docker network connect returns 0.2 s after it publishes the name, when the container's sandbox has joined", confidence: medium}
zookeeper:
  raft_tick_s: {value: 1, unit: s, source: "ZooKeeper's tickTime is 2 s, and it pings twice per tick", confidence: high}
  election_ticks: {value: 10, unit: ticks, source: "ZooKeeper syncLimit: 5 ticks of 2 s without contact with the leader", confidence: high}
  election_spread: {value: 1, unit: ticks, source: "no jitter: all followers have the same timeout", confidence: high}
  campaign_ticks: {value: 1, unit: ticks, source: "FastLeaderElection retries after 0.2 s, with backoff, until a quorum is also looking for a leader", confidence: medium}
  expiry_scan_s: {value: 2, unit: s, source: "ZooKeeper ExpiryQueue rounds up to the next tick", confidence: high}
  session_timeout_s: {value: 10, unit: s, source: "libkv store/zookeeper: keys with a TTL are ephemeral, and the session timeout is 10 s regardless of the TTL", confidence: medium}
  lease_ticks: {value: 10, unit: ticks, source: "assumed to equal etcd's; all followers have the same timeout", confidence: low}
  request_timeout_s: {value: 1, unit: s, source: "assumed: the time that the client library needs to try another member", confidence: low}
  connect_refused_s: {value: 10, unit: s, source: "libkv store/zookeeper defaultTimeout", confidence: medium}
  disconnect_refused_s: {value: 10, unit: s, source: "libkv store/zookeeper defaultTimeout", confidence: medium}
  port_closed_timeout_s: {value: 10, unit: s, source: "libkv store/zookeeper defaultTimeout", confidence: medium}
  unreachable_timeout_s: {value: 10, unit: s, source: "libkv store/zookeeper defaultTimeout", confidence: medium}
  endpoint_creation_s: {value: 0.24, unit: s, source: "assumed to equal etcd's", confidence: low}
  sandbox_join_s: {value: 0.2, unit: s, source: "assumed to equal etcd's", confidence: low}
serf:
  quiescent_s: {value: 0.05, unit: s, source: "libnetwork drivers/overlay/ov_serf.go UserQuiescentPeriod: the delay of a single event. Bursts wait for UserCoalescePeriod, 1 s", confidence: high}
