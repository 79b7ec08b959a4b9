# What the names in netsim's output mean, by their kind. `netsim explain` prints these entries, and
# `python -m tools.record pages` writes them into the manual. Findings are in findings.yaml, and keys and result
# fields in their schemas.
#
# An entry has a `meaning`. It can have other names under `shown_as`, and a `fix`, `setting`, `example` or
# `applies_to`. In a name, capitals stand for whatever the user has called the thing.

cause:
  cpu:
    meaning: >-
      The limit is the CPUs of a node. A call that times out on its way through a frozen node has this
      cause too.
    fix: More CPUs or more nodes.
  cpu_credits:
    meaning: The limit is the CPU baseline of a burstable instance.
    fix: More nodes, or a type without CPU credits.
  cpu_limit:
    meaning: The limit is a task's `resources.limits.cpus`.
    fix: A higher limit.
  threads:
    meaning: A task cannot use more CPUs than `work.threads`.
    fix: More replicas or processes.
  memory:
    meaning: Tasks are killed because they run out of memory.
    fix: Raise the limit or reduce `work.workers`.
  link:
    meaning: The limit is a NIC, switch port or uplink.
    fix: A faster link.
  buffer:
    meaning: The limit is the buffer of a switch port or UDP socket, which bursts overflow.
    fix: A larger buffer.
  burst_credit:
    meaning: The limit is the baseline bandwidth of a cloud instance.
    fix: A larger instance.
  receive_queue:
    meaning: The limit is the CPUs that process a node's incoming packets.
    fix: More receive queues.
  open_files:
    meaning: The limit is the limit on open files.
    fix: A higher `ulimits.nofile`.
  connections:
    meaning: The limit is the connections that a server accepts, such as PostgreSQL's `max_connections`.
    fix: A higher limit or smaller pools.
  conntrack:
    meaning: Closed connections fill the conntrack table.
    fix: Keep-alive connections.
  ports:
    meaning: Closed connections hold all source ports.
    fix: Keep-alive connections.
  gateway_ports:
    meaning: The NAT gateway has no free port for a destination.
    fix: Reuse connections, or add ports.
  gateway_timeout:
    meaning: The NAT gateway has forgotten an idle connection.
    fix: Enable TCP keepalive.
  firewall_timeout:
    meaning: The provider's firewall has forgotten an idle connection.
    fix: Enable TCP keepalive.
  ipsec_packets:
    meaning: The limit is the sequence numbers of IPsec between two nodes.
    fix: Spread the tasks over more nodes, or encrypt with a VPN.
  backlog:
    meaning: >-
      As a bottleneck, the listen backlog is too short. After an event, all tasks run, but a queue of requests or
      messages has not drained.
    fix: A longer backlog, or more capacity.
  workers:
    meaning: The limit is the number of requests that a task handles at a time.
    fix: More workers or replicas.
  client_pool:
    meaning: The limit is the connection pool of a client or a calling service.
    fix: A larger pool.
  health_check:
    meaning: Checks time out behind requests or under the CPU limit, so busy tasks are killed.
    fix: Increase `timeout` and `retries`, or add workers.
  mtu:
    meaning: The limit is packets that exceed the MTU of a NIC.
    fix: A smaller network MTU.
  dns:
    meaning: The limit is lost DNS queries, or the latency or rate limit of the upstream resolver.
    fix: A faster resolver, or DNS caching.
  ipvs_timeout:
    meaning: A response takes more than 900 s, so IPVS has forgotten its connection.
    fix: Enable TCP keepalive.
  timeout:
    meaning: Nothing was broken or saturated, but a service or the path to it was slower than the timeout of its client.
    fix: A longer timeout.
  blocked:
    meaning: A firewall rule, a VPN restart or a setting of a node or network drops or refuses traffic at any load.
    fix: Open the port that `netsim check` lists, or give the VPN endpoints on both sides.
  engine_defect:
    meaning: Traffic is lost between two Docker Engine releases.
    fix: Run one release on all nodes.
  wan_latency:
    meaning: Round trips between sites are the largest part of a latency that misses its threshold.
    fix: Publish ports in host mode, or keep callers and callees at one site.
  slow_start:
    meaning: The TCP window of idle connections shrinks, so large responses take several round trips.
    fix: Set `tcp_slow_start_after_idle` to 0.
  tcp_buffers:
    meaning: The limit is the data that the socket buffers allow in one round trip.
    fix: Larger `tcp_rmem_max` and `tcp_wmem_max`.
  flow_rate:
    meaning: The limit is `nic.flow_rate`, the bandwidth of a single flow.
    fix: More connections.
  client_link:
    meaning: The limit is `outside.rate`, the link of each client.
    fix: Less data.
  client_rtt:
    meaning: The limit is `outside.rtt`, the round trip to the clients.
    fix: Fewer round trips.
  round_trips:
    meaning: The limit is a call that each request repeats in sequence.
    fix: Parallel calls.
  userland_proxy:
    meaning: The limit is docker-proxy, which relays connections to a port of the same node.
    fix: "`userland_proxy: false`, or the host network."
  encryption:
    meaning: The limit is the CPU time of an encrypted overlay.
    fix: A larger MTU or more CPUs. netsim does not recommend turning it off.
  virtual_network:
    meaning: The limit is the CPU time of bridges, NAT, IPVS and VXLAN, if a run on the host network confirms it.
    fix: Offloads, a larger MTU, ports in host mode, or the host network.
  service_time:
    meaning: The limit is a service's `work.cpu` or `work.io_wait`, if the threshold is missed even without queues.
    fix: Faster code.
  external:
    meaning: A service outside the swarm responds too slowly.
    fix: No setting of the swarm helps. Cache its responses, or do not wait for them.
  imbalance:
    meaning: >-
      A few tasks of a service are full while it has room on average. As a bottleneck, the mean utilization is at most
      55%, and `summary.capacity.imbalance` has the details. As a cause of errors, each of them serves clearly more than
      1.3 times an even share.
    fix: Balance each request, or limit the age of connections.
  no_majority:
    meaning: The managers have no quorum.
    fix: Run three or five managers.
  slow_writes:
    meaning: The managers' writes back up, or Docker rejects a task because its node's overlay address came late.
    fix: Keep a majority of the managers close together.
  no_suitable_node:
    meaning: >-
      No node meets the placement constraints and `max_replicas_per_node`, and has enough unreserved CPU and memory.
    fix: Add a node, reduce the reservations or relax the constraints.
  port_taken:
    meaning: A host-mode port is in use on every node.
    fix: "Use `order: stop-first` or add a node."
  no_address:
    meaning: The subnet has no free address.
    fix: Use a larger `subnet`.
  no_image:
    meaning: The registry is unreachable.
    fix: Pull images in advance.
  unhealthy:
    meaning: Tasks fail their health check.
    fix: Increase `start_period`.
  missing_dependency:
    meaning: A start or a health check could not reach a service that it needs.
    fix: Use a local check, wait, or restart without a limit.
  request_limit:
    meaning: A task's only process exited after its limit of requests.
    fix: Remove the limit.
  exit_code:
    meaning: A task exited and was not restarted, or it keeps exiting.
    fix: Review `restart_policy`.
  restart_policy:
    meaning: The restart policy did not allow replacing a task on a drained or lost node.
    fix: "Remove `max_attempts` and `condition: none`."
  dockerd:
    meaning: dockerd was not ready, so a node had no DNS or no routing mesh.
    fix: Drain the node and take it out of the load balancer first.
  rejoin_failed:
    meaning: A node is locked, or its certificate has expired.
    fix: Unlock the node, or join it again.
  permanent_fault:
    meaning: The fault never ends.
    fix: Set `for` on the fault.
  run_ended:
    meaning: The run ended before the recovery.
    fix: Increase `duration`.
  not_ready:
    meaning: A service has no health check, so traffic reached its tasks before they could serve.
    fix: Add a health check.
  single_replica:
    meaning: A service had no running task, usually because its only one was being replaced.
    fix: Use `start-first` or two replicas.
  task_stopped:
    meaning: Tasks stopped while requests were still being sent to them.
    fix: Keep serving after SIGTERM, or retry.
  grace_period:
    meaning: A task was killed while it still had requests.
    fix: Increase `stop_grace_period`, which helps from the next deployment on.
  daemon_stop:
    meaning: >-
      A stopping dockerd killed a task after 10 s, whatever its `stop_grace_period` is. Responses through a VIP or the
      routing mesh are lost from the start of the stop.
    fix: Drain the node first.
  undetected_node:
    meaning: >-
      A dead node receives requests until gossip or the external load balancer removes it, or over connections that stay
      open.
    fix: Add timeouts and retries.
  stale_backends:
    meaning: A caller sends requests to tasks that are gone, from an old task list or DNS answer.
    fix: Keep serving after SIGTERM, or refresh the backends more often.
  dead_connection:
    meaning: Clients keep waiting on connections to a task that is gone.
    fix: Add a keepalive or `TCP_USER_TIMEOUT`, or a `timeout` that closes the connection.
  retry_storm:
    meaning: Retries keep the swarm overloaded after a peak, a fault or a burst of timeouts.
    fix: Turn off or limit the retries.
  overload:
    meaning: The remaining tasks cannot handle the load, and a backlog builds up.
    fix: "Add replicas and nodes, or use `order: start-first`."
  unserved:
    meaning: All tasks run, but many requests still get no response.
    fix: Add a node, or a `timeout` for calls.
  low_throughput:
    meaning: All tasks run, but a closed loop has lost more than 15% of its throughput.
    fix: Add capacity.
  high_latency:
    meaning: All tasks run, but a typical request takes at least twice the earlier mean, and 100 ms more.
    fix: Add capacity.
  threshold:
    meaning: "In the failure matrix: clients are served again, but a threshold that held before the event is missed."
    fix: Add capacity. `netsim plan --n-plus 1` finds how much.
  no_backend:
    meaning: >-
      The caller's load balancer or DNS lists no task of a service, or the service was scaled to 0. Requests fail, or
      wait and retry.
    fix: Retry, or add replicas.
  no_entry_node:
    meaning: Every node through which outside clients enter is unavailable.
    fix: Give the load balancer more nodes, or use a floating address.
  link_down:
    meaning: A link that is down drops packets.
    fix: Add timeouts and retries.
  partition:
    meaning: A partition of the network drops packets.
    fix: Add timeouts and retries.
  missing_entry:
    meaning: >-
      A node lacks the overlay's neighbor and forwarding entries for a container that runs. The text names both nodes,
      and says if it was the reply that had no way back.
    fix: Keep port 7946 open, and retry on another task.
  packet_loss:
    meaning: The network drops packets, which fails requests or limits the rate that TCP reaches.
    fix: Use more connections, or add timeouts and retries.
  connection_reset:
    meaning: IPVS or conntrack has lost the state of a connection to a running task.
    fix: Add a keepalive, or retry.
  reconnect_backoff:
    meaning: A service is back, but its caller still waits before it tries again.
    fix: Shorten the backoff.
  port_reuse:
    meaning: IPVS drops SYNs from a reused port.
    fix: Set `conn_reuse_mode` to 0, use Linux 5.9 or later, or publish the port in host mode.
  queue_full:
    meaning: A message queue rejects or blocks its publishers.
    fix: Add consumers.
  rate_limit:
    meaning: The limit is the rate limit of a calling service.
    fix: A higher rate or burst.
  concurrency_limit:
    meaning: The limit is the concurrency limit of a calling service, or its queue.
    fix: A higher limit.
  degraded_task:
    meaning: A task that returns errors, is slow or refuses connections still gets requests.
    fix: Add a check, or retry.
  unexplained:
    meaning: No reason was recorded.
  failover:
    meaning: A replica set had no primary until it promoted another member.
    fix: Shorten its failure detection.
  member_lost:
    meaning: A replica set has a primary, but a member or voter was not replaced.
    fix: Restore the node.
  no_primary:
    meaning: No member of a replica set runs and reaches a quorum.
    fix: Spread the members and voters over more nodes.
  data_lost:
    meaning: A data store restarted without its data.
    fix: Give it a volume, and keep it on the node that has the volume.
  two_copies:
    meaning: The new task of a data store started while the old one was running.
    fix: Update it with `stop-first`, and let it stop within 60 s.
  jobs_lost:
    meaning: A consumer or the broker exited with jobs that never run again.
    fix: Acknowledge each job after it has run.
  stalled_consumer:
    meaning: A consumer is slow to notice that its broker is gone.
    fix: Give its connection a heartbeat or a timeout.
  slow_redelivery:
    meaning: The jobs of a lost consumer return to the queue after more than a minute.
    fix: Shorten the time until redelivery.
  sessions_closed:
    meaning: Clients have stopped reconnecting.
    fix: Let them keep trying.
  sessions_down:
    meaning: Sessions are still disconnected at the end of the run.
    fix: Restore the service behind them.
  dead_sessions:
    meaning: Clients are slow to notice that the server of their session is gone.
    fix: Send pings.
  reconnect_storm:
    meaning: Many sessions reconnect at once.
    fix: Add jitter to the delay before a reconnection.
  unreachable:
    meaning: A node cannot reach the `cluster_store`, or a container has left a network.
    fix: Restore the store, or connect the container.
  stays_exited:
    meaning: "With a `cluster_store`: a container was not restarted."
    fix: Restart dockerd or start the container manually.
  stale_endpoints:
    meaning: "With a `cluster_store`: a dead host's endpoints are still registered."
    fix: Run `docker network disconnect -f`.
  old_address:
    meaning: "With a `cluster_store`: a container's address still points to a dead host on some nodes."
    fix: Restart dockerd on the calling hosts.

outcome:
  recovered:
    meaning: The swarm is back to normal, and its clients are served as before.
  degraded:
    meaning: >-
      All tasks run, but clients are not served as before, the swarm lost redundancy, a consumer's jobs were lost or
      delayed by more than a minute, or an update was rolled back.
  not_recovered:
    meaning: >-
      A task was never replaced, or an operation never completed. Or, a minute or more after all tasks run, most
      requests are still unserved, or users still wait for a request that the event interrupted. A fault that never ends
      and fails most requests needs no such wait, and neither does the loss of every entry node.
  unaffected:
    meaning: "In the failure matrix: the swarm recovered, and the failed requests round to 0."
  not_simulated:
    meaning: "In the failure matrix: the row has no run, or too few requests reach the event."

result of a row:
  data_lost:
    meaning: A data store restarts without its data, or runs twice at once.
    shown_as: [loses data]
    fix: Give it a volume, keep it on that node, and update it with `stop-first`.
  no_recovery:
    meaning: Requests keep failing until someone acts.
    shown_as: [no recovery]
  stuck:
    meaning: The update never completes.
    shown_as: [update gets stuck]
  overloaded:
    meaning: The remaining resources cannot handle the load. Exhausted ports or conntrack tables count as overloads.
    shown_as: [stays overloaded]
  loses_jobs:
    meaning: Requests are served, but jobs keep failing.
    shown_as: [loses background jobs]
  loses_calls:
    meaning: "Requests are served, but calls with `wait: false` keep failing."
    shown_as: [loses asynchronous calls]
  rolled_back:
    meaning: Swarm rolls the update back.
    shown_as: [is rolled back]
  no_quorum:
    meaning: Clients are served, but the managers can no longer replace a task.
    shown_as: [keeps serving without quorum, loses quorum]
  misses_thresholds:
    meaning: Clients have recovered, but the new placement misses a threshold.
    shown_as: [stays too slow, is still too busy, stays saturated, misses its thresholds, keeps failing requests, stays
      above its CPU threshold, stays above a limit]
    fix: "`netsim plan --n-plus 1` checks every node, with more runs."
  fewer_replicas:
    meaning: Clients are served, but a task is never replaced.
    shown_as: [recovers with tasks missing, leaves tasks missing]
  degraded:
    meaning: All tasks run, but clients are not served as before. For example, some sessions never reconnect.
    shown_as: [stays degraded, sessions stay disconnected]
  unfinished:
    meaning: The run reached its bound, so its figures are lower bounds.
    shown_as: [unknown (run cut short)]
  may_be_overloaded:
    meaning: >-
      A resource may not keep up, and the runs could not decide it. A percentage is the calculated demand on the busiest
      resource, and no share of failed requests: real links at 120% have failed from 18% to 90% of theirs.
    shown_as: [may be overloaded, may stay saturated]
    fix: Simulate the row with `--event`, or repeat its command with a longer `duration`.
  delays_requests:
    meaning: >-
      Nothing fails, because retries or long timeouts outlast the outage, but requests take at least 2 s more than slow
      ones usually do.
    shown_as: [delays requests]
  recovers:
    meaning: >-
      Clients are served as before afterward. A case that fails requests only by chance reads so even without a failed
      request, unless it has had enough runs.
  partly_tested:
    meaning: No request failed, but some of the affected services got none.
    shown_as: [partly simulated]
  no_impact:
    meaning: No request failed in enough runs at the full load.
    shown_as: [no impact]
  not_tested:
    meaning: Too few requests reach the affected services to test the event.
    shown_as: [not simulated]
  not_simulated:
    meaning: The row has no run. Only a run shows that an event is harmless.
    fix: Simulate it with `--event`.

phase:
  boot:
    meaning: Clients wait for a node to boot that was back before the managers had marked it Down.
    setting: "`boot_time`."
  detection:
    meaning: Clients wait for the managers, the load balancer or gossip to notice the failure.
    setting: "`swarm.dispatcher_heartbeat` or `outside.load_balancer.healthcheck`. Gossip has none."
  election:
    meaning: Clients wait for a new Raft leader, VRRP master or primary. This includes noticing the loss of the old one.
    setting: "`vrrp`, or the replica set's `failover` or `switchover`. Raft has none."
  stop:
    meaning: Clients wait for the old task to exit.
    setting: "`stop_grace_period` or `image.shutdown_time`."
  scheduling:
    meaning: Clients wait for a node and an address for the new task.
    setting: "`placement`."
  slow_writes:
    meaning: Clients wait for distant managers to store a change.
    fix: Keep a majority of them close together.
  restart_delay:
    meaning: Clients wait for Swarm to allow the start.
    setting: "`restart_policy.delay`."
  image_pull:
    meaning: Clients wait for the download of the image.
    setting: "`image.size`. Pulling in advance avoids it."
  start:
    meaning: Clients wait for dockerd to create and start the container.
  dependency:
    meaning: Clients wait for a service that the task needs, which the phase names.
    setting: "`image.needs` or `healthcheck.needs`."
  readiness:
    meaning: Clients wait for the process to listen, and then its first health check.
    setting: "`image.startup_time`, `image.startup_cpu`, `healthcheck.interval` or `start_interval`."
  reconnection:
    meaning: Clients wait for their own connections and addresses to be renewed.
    setting: The client's `connection`, `dns` or `discovery`.
  fault:
    meaning: Clients wait for the fault to end.
  backlog:
    meaning: Clients wait for queues to drain.
  other:
    meaning: The errors have another cause than a repair.
  unrecovered:
    meaning: The errors wait for no repair, and last to the end of the run.

slowdown:
  slowdown.busy_zone:
    meaning: >-
      A group's nodes in one zone use at least 20% CPU, and 1.15x that of its other nodes. `reason` is `spread`
      (a spread preference over zones of unequal size), `tasks` or `work`. `share` is their CPU utilization.
  slowdown.busy_group:
    meaning: >-
      A group's nodes use at least 20% CPU, and 1.5x that of the other nodes with tasks. `reason` is
      `constraints`, `cores` or `work`. `share` is their CPU utilization.
  slowdown.syn_retransmitted:
    meaning: >-
      At least 1% of a workload's or call's requests waited for a second SYN. `reason` is `port_reused`,
      `conntrack_full`, `snat_exhausted`, `backlog_full` or `packet_lost`. `share` is a fraction of the requests.
  slowdown.imbalance:
    meaning: >-
      A task gets clearly more than 1.3 times its fair share. Unless the service is part of the bottleneck, only `-v`
      prints this. Not checked with faults or a changing number of tasks. `share` is a fraction of the service's
      requests.
  slowdown.hot_tasks:
    meaning: >-
      The busiest resource is a task's, and at least 90% utilized, but the service's mean is below 45%. `share` is that
      mean.
  slowdown.while_active:
    meaning: >-
      A CPU or link is at least 90% utilized only while a workload runs that starts late or ends early. `share` is that
      utilization.
  slowdown.idle_new_tasks:
    meaning: >-
      Kept connections leave the tasks that a scaling has added nearly idle. `share` is a fraction of the service's
      requests.
  slowdown.throttled:
    meaning: A service reaches its CPU limit in at least 5% of the CFS periods. `share` is a fraction of the periods.
  slowdown.mesh_traffic:
    meaning: >-
      The routing mesh causes at least 10% of the traffic on the busiest node link, which is at least 30% utilized or
      the busiest resource. `share` is a fraction of the link's bytes.
  slowdown.bond_link:
    meaning: One link of a bond is full while another has room.
  slowdown.userland_proxy:
    meaning: docker-proxy relays connections within a node, which takes a quarter of the latency or more.
  slowdown.largest_delay:
    meaning: Names the largest part of a latency.
  slowdown.strict_turns:
    meaning: The load balancer takes the nodes in strict turns, so all of them send to the same task at once.

metric:
  WORKLOAD.latency.STATISTIC:
    meaning: >-
      The latency of successful requests: `mean`, `p50`, `p90`, `p95`, `p99`, `p999` or `max`. Combine it with a
      threshold on `errors`.
    example: users.latency.p99 < 50ms
  WORKLOAD.errors:
    meaning: The fraction of the requests that failed.
    example: users.errors < 0.1%
  WORKLOAD.outage:
    meaning: >-
      The total time during which more than 1% of the requests failed or got no response. An outage that still lasts at
      the end of the run is a lower bound, and cannot pass.
    example: users.outage < 10s
  WORKLOAD.throughput:
    meaning: Successful requests per second, by the time at which they end. Error rates count by the time of sending, so in an overload they can show fewer successes.
    example: users.throughput > 900/s
  WORKLOAD.completed:
    meaning: The number of successful requests.
    example: users.completed > 100
  WORKLOAD.failed:
    meaning: The number of failed requests.
    example: users.failed < 100
  WORKLOAD.goodput:
    meaning: The payload delivered per second.
    example: users.goodput > 5Gbit
  WORKLOAD.speed:
    meaning: The goodput of a bulk transfer while it is in progress.
    example: users.speed > 5Gbit
  WORKLOAD.jitter:
    meaning: The mean latency difference between consecutive UDP datagrams.
    example: users.jitter < 2ms
  WORKLOAD.availability:
    meaning: >-
      The share of the requests that are served in the long run, given the rates under `availability`. It fails if its
      whole range misses the limit. It passes if the whole range meets it, and every row with a rate has run at the full
      load, which can take minutes.
    example: users.availability > 99.95%
  calls.CALLER.CALLEE.errors:
    meaning: >-
      The fraction of the calls from one service to another that failed after their retries. Use it for an `optional`
      call, whose errors no workload shows. A limit of 1% needs about 370 calls to pass.
    example: calls.web.recs.errors < 1%
  nodes.NODE.cpu:
    meaning: The CPU utilization of a node, or of the busiest in a group, pattern or label.
    example: nodes.worker-*.cpu < 80%
  nodes.NODE.nic_tx:
    meaning: The outbound utilization of a node's NIC.
    example: nodes.worker-1.nic_tx < 50%
  nodes.NODE.nic_rx:
    meaning: The inbound utilization of a node's NIC.
    example: nodes.worker-1.nic_rx < 50%
  resources.RESOURCE.utilization:
    meaning: The fraction of the time that a resource is busy. The first column of `resources.csv` has the names.
    example: resources."web.1/workers".utilization < 80%
  resources.RESOURCE.wait:
    meaning: The mean queueing time at a resource.
    example: resources."web.1/workers".wait < 1ms
  resources.RESOURCE.drops:
    meaning: The number of drops at a resource.
    example: resources.*.drops < 1
  bottleneck.utilization:
    meaning: The utilization of the busiest resource, without idle time before and after the load.
    example: bottleneck.utilization < 80%
  bottleneck.headroom:
    meaning: The additional load that would saturate the busiest resource, relative to the current load.
    example: bottleneck.headroom > 20%
  queues.QUEUE.lost:
    meaning: The jobs that were lost because a consumer or the broker exited.
    example: queues.jobs.lost < 1
  queues.QUEUE.redelivery:
    meaning: The longest time from the exit of a consumer until its jobs return.
    example: queues.jobs.redelivery < 2m
  sessions.WORKLOAD.disconnected:
    meaning: The longest time for which a session was not served.
    example: sessions.users.disconnected < 30s
  sessions.WORKLOAD.disconnections:
    meaning: The number of times that a session was lost.
    example: sessions.users.disconnections < 1000
  sessions.WORKLOAD.reconnect_rate:
    meaning: The most attempts to reconnect within one second.
    example: sessions.users.reconnect_rate < 500/s
  sessions.WORKLOAD.per_task:
    meaning: The most sessions at one task at the end, including proxies.
    example: sessions.users.per_task < 2000
  failover.exit_detected:
    meaning: The time from a fault or operation until the agent noticed that a container had exited.
    example: failover.exit_detected < 30s
  failover.rerouted:
    meaning: The time from a fault or operation until all nodes had removed the lost tasks from load balancing.
    example: failover.rerouted < 30s
  failover.node_down:
    meaning: The time from a fault or operation until the managers marked the node as Down.
    example: failover.node_down < 30s
  failover.leader_elected:
    meaning: The time from a fault or operation until the managers elected a new leader.
    example: failover.leader_elected < 30s
  failover.replaced:
    meaning: The time from a fault or operation until the replacement tasks were running.
    example: failover.replaced < 30s
  failover.recovery_time:
    meaning: >-
      The time from a fault or operation until the swarm had fully recovered, and its clients were served as usual
      again, which includes their latency.
    example: failover.recovery_time < 30s
  failover.node_back:
    meaning: The time from a fault or operation until the node was Ready again.
    example: failover.node_back < 30s
  failover.takeover:
    meaning: The time from a fault or operation until another node received the traffic of the VRRP address.
    example: failover.takeover < 30s
  failover.promoted:
    meaning: The time from a fault or operation until a replica set had a new primary.
    example: failover.promoted < 30s
  failover.outage:
    meaning: >-
      The longest outage of any workload that one event caused, even if it lasts beyond the next event. To limit all
      events together, use the workload's `outage`.
    example: failover.outage < 10s
  failure_matrix.KIND.errors_for:
    meaning: How long more than 1% of the requests, asynchronous calls or jobs failed in a row.
    example: failure_matrix.node.errors_for < 30s
  failure_matrix.KIND.failed_requests:
    meaning: The requests, asynchronous calls and jobs that failed or got no response in a row.
    example: failure_matrix.update.web.failed_requests < 10
  failure_matrix.KIND.jobs_lost:
    meaning: The jobs that a row loses, as a mean without a confidence interval.
    example: failure_matrix.*.jobs_lost < 1
  failure_matrix.KIND.redelivery:
    meaning: The longest redelivery of a job in a row, as a mean without a confidence interval.
    example: failure_matrix.node.redelivery < 2m
  failure_matrix.KIND.disconnected:
    meaning: The longest disconnection of a session in a row, without a confidence interval.
    example: failure_matrix.node.disconnected < 1m
  failure_matrix.KIND.reconnect_rate:
    meaning: The peak rate of reconnections in a row, without a confidence interval.
    example: failure_matrix.node.reconnect_rate < 500/s
  redundancy.nodes:
    meaning: >-
      How many nodes the swarm can lose. Clients must recover, the managers must keep their quorum, and the other
      thresholds must hold afterward. Errors during the failover do not count, and neither does a replica that stays
      pending.
    example: redundancy.nodes >= 1
  redundancy.zones:
    meaning: How many zones the swarm can lose, by the rules of `redundancy.nodes`.
    example: redundancy.zones >= 1
  redundancy.spines:
    meaning: How many spine switches the swarm can lose, by the rules of `redundancy.nodes`.
    example: redundancy.spines >= 1

default threshold:
  WORKLOAD.errors < 1%:
    meaning: >-
      Less than 1% of the requests fail or never finish. With faults or operations, only the time before the first one
      and after the last recovery counts. If most runs meet the limit before the first one, only the interval can fail
      it there.
    applies_to: Workloads without a threshold on `errors`.
  WORKLOAD.recovers:
    meaning: >-
      At the end of every run, the error rate is within 1% of that before the first event, apart from noise, and no
      backlog remains. This is inconclusive while the swarm is still recovering or the problem is subsiding, and for 10
      s after its last change, or for 60 s if most runs recover.
    applies_to: All workloads.
  WORKLOAD.sustained:
    meaning: No backlog grows.
    applies_to: Workloads with a `rate`.
  sessions.WORKLOAD.connected:
    meaning: >-
      At least 99% of the sessions are connected before the first event and at the end. Sessions that are closed and
      reopened again and again count by the share of the time for which they are down.
    applies_to: Workloads with `sessions`.
  queues.QUEUE.sustained:
    meaning: No backlog grows, including the jobs that consumers have already taken.
    applies_to: "Queues, and calls with `wait: false`."
    shown_as: [calls.CALLER.TARGET.sustained]
  queues.QUEUE.errors < 1%:
    meaning: Less than 1% of the jobs or calls fail, or are dropped or lost.
    applies_to: "Queues, and calls with `wait: false` that are not `optional`."
    shown_as: [calls.CALLER.TARGET.errors < 1%]
  queues.QUEUE.recovers:
    meaning: Inconclusive if jobs or calls still fail when the run ends during a recovery.
    applies_to: "Queues, and calls with `wait: false` that are not `optional`."
    shown_as: [calls.CALLER.TARGET.recovers]
  services.SERVICE.sustained:
    meaning: No backlog grows in front of the workers, even if the callers have given up.
    applies_to: Services that get open load.
  capacity:
    meaning: >-
      No CPU, CPU limit, pool or link is overloaded. It fails if a lasting load needs more than 100% of a resource by
      the utilization law, on the initial tasks or on those that the last event leaves. A full resource gets longer
      runs. It then passes with the warning `saturated` if its queue rises less than one at exactly 100% load would, and
      fails if it rises far more. Like `services.SERVICE.sustained`, `healthy` and `reachable`, it is shown only if it
      makes the verdict of the other defaults worse.
    applies_to: Resources that get only open load.
  services.SERVICE.settings:
    meaning: No setting that is not modeled rejects or stalls requests. Otherwise it is inconclusive.
    applies_to: Stack files with such a setting.
  services.SERVICE.policy:
    meaning: The result does not depend on a balancing policy that is not modeled. Otherwise it is inconclusive.
    applies_to: Calls with `approximates`.
  services.SERVICE.upstreams:
    meaning: The proxy has `calls`. Otherwise this is inconclusive.
    applies_to: Proxies that get requests, and whose configuration has upstreams.
  peak:
    meaning: >-
      The thresholds also hold if the peak of the load lasts. A constant load gets these longer runs if it could
      collapse or stays undecided.
    applies_to: Loads that vary.
  max_load:
    meaning: The load is not above the whole range of the max load. Otherwise this is inconclusive.
    applies_to: Runs that search for the max load, without an `update` or `scale`.
  draw:
    meaning: The thresholds also hold in the worst sample.
    applies_to: Swarms in which one is clearly worse than the typical one.
  services.SERVICE.data:
    meaning: >-
      No data store restarts without its data, or runs twice at once. The same fails every threshold on
      the failure matrix, the availability or the redundancy that covers the event, unless it accepts that service.
    applies_to: Data stores with local data, in scenarios with faults or operations.
  nodes.GROUP.cpu_credits:
    meaning: The CPU utilization stays within the baseline.
    applies_to: Burstable instances.
  healthy:
    meaning: No task becomes unhealthy because its health checks time out.
    applies_to: Scenarios without faults and operations.
  deploys:
    meaning: Docker does not reject the stack file.
    applies_to: Stack files, unless you ignore that finding.
  serves:
    meaning: The stack file shows no reason why a service cannot answer, such as a wrong port.
    applies_to: Services that requests reach.
  findings:
    meaning: No finding prevents a pass. Otherwise this is inconclusive.
    applies_to: Findings that you do not ignore.
  limits.cpu.limit:
    meaning: No CPU limit exceeds the CPUs of the task's node, which dockerd rejects.
    applies_to: The initial tasks, unless the node size is assumed. Later tasks are rejected in the simulation.
  limits.CODE:
    meaning: >-
      No finding reports an exceeded limit, such as the ephemeral ports, even if the run is too short to reach it. A
      table that fills slowly is judged by the new connections that the runs measured, times the time for which it holds
      each.
    applies_to: Limits that you do not ignore and that depend on no assumed pool size or Docker Engine version.
  reachable:
    meaning: No call or workload has unreachable tasks, even if a connection pool avoids them.
    applies_to: All scenarios.
  services.SERVICE.updated:
    meaning: >-
      The rolling update or the scaling completes, and is neither paused nor rolled back. If the run ends first, this is inconclusive.
    applies_to: Each `update` and `scale` in `operations` that no later one supersedes.
    shown_as: [services.SERVICE.scaled]

term:
  Approximate row:
    meaning: >-
      A row of the failure matrix that ran at a share of the load. Its failures are scaled back up, and it never passes
      a threshold.
    shown_as: [about, light run]
    fix: Simulate it at the full load with `--event`.
  Assumption:
    meaning: An input that netsim had to choose because your files do not provide it, such as the CPU time per request.
  Backend:
    meaning: A task that a load balancer can send connections to.
  Backlog:
    meaning: >-
      The work that waits for a connection, a worker or a consumer, or that has taken longer than its own CPU time,
      waits and transfer explain. Its growth is measured in the second half of the time before the first event, and of
      the time after the last recovery. A queue at exactly 100% load drifts by about the square root of twice its
      arrivals. Growth beyond that drift and beyond 1% of the arrivals is inconclusive. It fails if it exceeds three
      times the drift in every run. A backlog of messages from before the first event counts against an event only if
      messages then arrive faster or leave more slowly.
    shown_as: [no growing backlog]
  Baseline:
    meaning: An earlier result that a new result is compared with.
  Batch:
    meaning: >-
      In a rolling update, the tasks that Swarm replaces at a time (`update_config.parallelism`). In statistics, one of
      the 20 to 39 parts into which a single run is cut to get a confidence interval.
    shown_as: [batches, batch means]
  Blind:
    meaning: >-
      A prediction that was made before its case was measured. The opposite is fitted: the case was known when the model
      was written.
    shown_as: [fitted]
  Bottleneck:
    meaning: >-
      The resource that limits the max load. It need not be busy: a TCP window, packet loss, a DNS lookup or a chain of
      calls can be the limit. If several limits are reached together, the text names all, and the code is that of the
      first. The CPU limit, threads and workers of one service count as one.
  Bulk transfer:
    meaning: A workload that sends a large amount of data over TCP, like iperf.
  Burst credit:
    meaning: The traffic that a cloud instance may send above its baseline bandwidth before it is throttled.
  Calculated:
    meaning: >-
      A figure from the utilization law and not from a simulation. It assumes even balancing and knows nothing of
      queueing, so it never gives a pass.
    shown_as: [demand model]
  Candidate:
    meaning: A change that a search has found.
  Change:
    meaning: Any edit of a scenario.
  Choice:
    meaning: >-
      What a sweep varies: something that you decide, such as replicas, or something that the swarm must cope with, such
      as the load.
    shown_as: [condition]
  Closed loop:
    meaning: A workload with a fixed number of users, who each wait for a response before they send the next request.
  Confidence interval:
    meaning: The range around a value that reflects the randomness of the simulation. It does not cover wrong inputs.
    shown_as: [CI]
  conntrack:
    meaning: The kernel's table of connections, which NAT depends on.
  Control plane:
    meaning: The managers, agents and gossip, which decide where tasks run and which ones receive traffic.
  Data plane:
    meaning: The path of requests and packets through CPUs, the kernel and the network.
  Drain:
    meaning: Moving all tasks off a node, as `docker node update --availability drain` does.
  Effort:
    meaning: "How much `netsim run` simulates: `verdict`, `quick` or `full`."
  Entry node:
    meaning: The node at which an external connection enters the swarm.
    shown_as: [ingress node]
  Error budget:
    meaning: The share of the requests that a threshold on the availability allows to fail.
  Error duration:
    meaning: >-
      In the failure matrix, the total time during which more than 1% of the requests, asynchronous calls or jobs
      failed. With fewer, it reads "sporadic". It reads "until fixed" if the errors had not ended when netsim stopped
      watching, and the row then gives the share that still fails.
    shown_as: [sporadic, until fixed]
  Evidence:
    meaning: The checks and measurements from the runs of one experiment.
  Experiment:
    meaning: >-
      A scenario together with every way in which a simulation differs from it, such as another load, a crash or a
      shorter duration.
  Failed in 30 min:
    meaning: >-
      The unserved requests in the 30 minutes after an event, by which the failure matrix is sorted. Failed jobs and
      calls with `wait: false` count too, unless the call is `optional`.
  Failure matrix:
    meaning: The impact of each class of crashes, updates and drains.
  Fault:
    meaning: A failure that a scenario injects, such as a node crash.
  Finding:
    meaning: A problem in the input, a limit or a simulation, with a code and a severity.
  Frontier:
    meaning: The best choice of a sweep for each condition.
  Full:
    meaning: >-
      A resource that is at least 98% busy. It is overloaded only if work piles up behind it, because callers that reuse
      their connections avoid a full task.
    shown_as: [saturated]
  Goodput:
    meaning: The payload delivered per second, without headers and retransmissions.
  Gossip:
    meaning: The protocol that nodes use to announce which nodes are alive and where tasks run.
  GRO:
    meaning: Offloads that let the kernel process several packets as one.
    shown_as: [GSO, TSO]
  Guess:
    meaning: >-
      A fact that your files leave open, such as a share of the load or what SIGTERM does to your program. A statement
      that depends on one names its condition, or is left out.
  Hard limit:
    meaning: A limit that stops a deployment from working, such as the size of a subnet.
  Headroom:
    meaning: How much the load can grow until it reaches the max load.
  Host profile:
    meaning: The time that each stage takes on one kind of machine, and that machine's kernel settings.
  Hot spot:
    meaning: A few tasks that get most requests, because Swarm balances connections and not requests.
  IPVS:
    meaning: The Linux kernel's load balancer, which Swarm uses for VIPs and published ports.
  Max load:
    meaning: The highest request rate at which the thresholds hold and no backlog grows.
  MTU:
    meaning: The largest packet that a network can transmit.
  NAT:
    meaning: Rewriting the source address (SNAT) or destination address (DNAT) of a packet.
  Network CPU:
    meaning: The CPU time that the median request spends in the kernel's network stack along its path, without ACKs.
  Next limit:
    meaning: The resource that would be full next if the bottleneck were removed. It is calculated.
  NIC:
    meaning: The network interface of a node.
  No-fault run:
    meaning: A run without faults or operations; the time before the first event or after the last recovery.
    shown_as: [no-fault period]
  Offered load:
    meaning: The rate at which clients start requests, whether or not they succeed. The report calls it "Sent".
  Open load:
    meaning: >-
      Load that keeps arriving when the swarm slows down: requests with a `rate`, asynchronous calls and jobs. Closed
      loops, bulk transfers and background threads take whatever capacity there is, so they may saturate a resource. For
      the max load, users without a latency threshold count as open load.
  Open loop:
    meaning: A workload that sends requests at a given rate, regardless of the responses.
  Open request:
    meaning: >-
      A request without a response at the end of the measured period. It gets twice the time that the slowest can need
      without queueing, from 30 s to one hour. That time starts again while a large message is getting ahead, up to one
      hour in all. If it is still open, it counts in `errors` and `failed`, and as the slowest request in the
      percentiles, which then cannot pass an upper limit.
  Operation:
    meaning: A planned action in a scenario, such as a rolling update or a drain.
  Order of harm:
    meaning: >-
      The order of findings and recommendations: data is lost; the stack cannot serve; it is down or overloaded until
      someone acts; requests fail for a while; the swarm loses a reserve, such as its quorum. A short report is cut from
      the end, and lost data is never cut.
  Outage:
    meaning: Time during which more than 1% of a workload's requests fail.
  Outside:
    meaning: The clients and services that are not in the cluster.
  Overlay network:
    meaning: A Docker network that spans nodes by tunneling packets with VXLAN.
  p50:
    meaning: The latency that 50% or 99% of the successful requests do not exceed.
    shown_as: [p99]
  Peak:
    meaning: >-
      The rates of all workloads at a high point of the load. netsim holds them constant to see whether the swarm can
      sustain them.
  Pilot run:
    meaning: One cheap no-fault run, whose rates and latencies determine the length of later runs.
  Placement sample:
    meaning: One placement that Swarm may choose. The *worst sample* also covers the callers' random choices.
  Plain run:
    meaning: >-
      A run of a scenario that you could have written, with the full load and the whole event. Its *tail* is its last
      part, on which the thresholds after the event are judged.
  Point:
    meaning: One combination of values in a sweep or a plan.
  Point status:
    meaning: >-
      Pass or fail by the measured value (the point estimate), where the confidence interval of a single run is
      inconclusive. It guides a search, but is not a verdict.
  Proposal:
    meaning: A change that the catalog suggests for a cause, before any simulation.
  Quorum:
    meaning: The majority of managers that must be reachable for Swarm to make changes.
  Raft:
    meaning: The consensus protocol that managers use to elect a leader and replicate state.
  Recommendation:
    meaning: A change that was simulated and is shown.
  Replica set:
    meaning: Services that hold the same data. One task, the *primary*, serves the requests.
  Resource:
    meaning: Something that requests or packets queue for, such as a CPU, a NIC, a switch port or a worker pool.
  Root cause:
    meaning: >-
      What would have to change so that a request succeeds. netsim starts from the deepest reason in its chain of calls,
      on its last attempt. If it timed out while it waited for a worker or a connection, the cause is whatever held up
      the requests ahead of it. While a service that every request needs has no task, that is the cause, wherever the
      request waited. A task that is still starting counts as none, unless a health check would have kept requests at a
      ready one. Full CPUs, workers and pools count toward the outage that began the burst of failures, unless they were
      full before, the load rose by over 10%, or the backlog does not shrink. Of two limits that are reached at once,
      only one is named.
    shown_as: [cause]
  Routing mesh:
    meaning: The Swarm feature that accepts a published port on every node and forwards connections to a task.
  Run:
    meaning: One simulation of a scenario with its own random numbers. Simulation textbooks call it a replication.
  Scenario:
    meaning: A YAML file that describes a cluster, its services, the load and the thresholds.
  Screening:
    meaning: Predicting the outcome of a failure from the scheduler's rules and the demand model, without simulating it.
  skb:
    meaning: A socket buffer, the kernel's unit of packet processing. With offloads, it holds up to 64 KiB.
  Stage:
    meaning: One processing step on a packet's path, such as a conntrack lookup or VXLAN encapsulation.
  Task:
    meaning: One replica of a service, which runs as a container.
  Threads:
    meaning: The number of CPUs that one task can use at once (`work.threads`), such as 1 for an event loop.
  Threshold:
    meaning: A pass/fail condition on a metric, such as `users.latency.p99 < 50ms`.
  Trial:
    meaning: >-
      An extra simulation that netsim runs to find the max load or test a recommendation. In a lab, it is one
      measurement of a case.
  Unserved:
    meaning: >-
      A request that fails or never gets a response. If its workload has no `timeout` and usually gets responses within
      3 s, so is one that takes 30 s, or twice the time that its work and retries can need if that is longer. In a
      closed loop, the requests that a user does not send while waiting 10 s or more count too.
  Utilization:
    meaning: The fraction of the time that a resource is busy.
  Verdict:
    meaning: The last line of a command's output, which matches its exit code.
  veth:
    meaning: A virtual link that connects a container to a bridge.
  VIP:
    meaning: A virtual IP address, such as the one that represents all tasks of a service.
  VRRP:
    meaning: The protocol that keepalived uses to move a VIP to another node.
  Warm-up:
    meaning: Simulated time before the measurement starts.
  Work:
    meaning: >-
      The CPU time that a run takes on a reference machine, computed from counts of events. The budget of an effort
      limits it.
  Worker pool:
    meaning: >-
      The slots for the requests that one task handles at a time (`work.workers`). It is unrelated to worker nodes.
  Workload:
    meaning: A named source of traffic in the `load` section of a scenario.
  Zero-failure test:
    meaning: As many runs of an event as must all lose no request before it counts as harmless, with 95% confidence.
  Zone:
    meaning: >-
      A site, a rack, or the nodes with one value of the label `zone` or of a label that a service is spread over.

exit code:
  "0":
    meaning: >-
      `PASS`: all thresholds or checks passed. `ESTIMATE`: the load is assumed and there are no thresholds, so nothing
      was checked. `DONE`: the command has no pass or fail result.
    shown_as: [PASS, ESTIMATE, DONE]
  "1":
    meaning: >-
      An internal error occurred. If it ends a calculated limit or a step after the scenario's own runs, `check`, `run`,
      `sweep` and `compare` finish the rest, and name what is missing in the verdict and in `missing_parts`. Nothing
      passes without a limit or a threshold, and the point of a sweep gets the status `error`. `fix` and `plan` stop
      without an answer. If machine code crashes, netsim prints the command that locates the fault, and a sweep loses
      only that point. On Windows and in Python, a crash outside a worker ends the process.
    shown_as: [INCOMPLETE]
    fix: Repeat the command with `NETSIM_DEBUG=1`, and report its output.
  "2":
    meaning: The command line is invalid, an extra is missing, or the run would not fit in memory.
  "3":
    meaning: An input file is invalid.
  "4":
    meaning: A limit is exceeded, such as the number of addresses in a subnet.
    fix: Raise the limit, or pass `--ignore-limits`.
  "5":
    meaning: The machine has run out of memory.
    fix: Use fewer `--jobs`, or allow more memory.
  "98":
    meaning: The runs or the input were not enough to decide a threshold or a plan.
    shown_as: [INCONCLUSIVE]
    fix: >-
      Follow the last line: add runs, lengthen `duration`, or state the missing input. For a plan, raise `--max-runs` or
      `--tolerance`.
  "99":
    meaning: A threshold or check failed.
    shown_as: [FAIL]
  "130":
    meaning: You pressed Ctrl-C.
    shown_as: [INTERRUPTED]

variable:
  NETSIM_EFFORT:
    meaning: The default for `--effort`.
  NETSIM_ALLOW_READ:
    meaning: Further directories that inputs may name, like `netsim --allow-read DIR`. Separate them as in `PATH`.
  NETSIM_JOBS:
    meaning: The default for `--jobs`.
  NETSIM_CACHE_DIR:
    meaning: >-
      Where netsim creates its cache directory, for compiled code and finished runs. Default: `~/.cache/netsim` or
      `$XDG_CACHE_HOME/netsim` on Linux, `~/Library/Caches/netsim` on macOS, and `%LOCALAPPDATA%\netsim\Cache` on
      Windows.
  NETSIM_NO_CACHE:
    meaning: If set, runs are neither reused nor stored, as with `--no-cache`.
  NETSIM_DEBUG:
    meaning: Set to `1` to print the traceback of an internal error.
  NETSIM_MEMORY:
    meaning: >-
      The available memory, such as `64GiB`. netsim refuses a run that it estimates to need more. Default: the memory of
      the machine or container.
  GITHUB_ACTIONS:
    meaning: If `true`, `run` also prints GitHub annotations to standard error.
  GITHUB_STEP_SUMMARY:
    meaning: If set, netsim appends its Markdown summary to this file.
  NETSIM_DOCS_URL:
    meaning: The address of this manual. Each rule in a SARIF file then links to its page.
