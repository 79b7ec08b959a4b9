# The scenario keys that the flow engine models, or on which no bulk transfer depends, by their class in
# scenario/schema. It refuses a scenario that sets any other key that affects a run.
BondSpec: [links, mode, xmit_hash_policy, miimon]
ClusterStore: [kind, nodes, heartbeat, ttl]
ConnectionPolicy: [pool, requests, congestion]
ContainerPortSpec: [published, target, mode, protocol, host_ip]
ContainerSpec: [node, networks, links, ports, sysctls, resources, memory, restart, software, image, work, extension]
DnsSpec: [max_answer_size]
FabricSpec: [latency, rate, buffer, mtu, alpha, vlans, reflective_relay, leaf_spine, wan]
FirewallSpec: [idle_timeout, reopens, connections, internet_pps]
Healthcheck: [test, calls_service, needs, interval, timeout, retries, start_period, start_interval, disable]
Hypervisor: [cores, nodes, nic]
Image: [name, size, startup_time, startup_cpu, listens_after, needs, if_unavailable, max_wait, shutdown_time,
  stop_exit_code, drain_timeout, keeps_connections, drops_queued_requests]
Ipvs: [scheduler, weights, flags, persistence, persistence_prefix]
LeafSpine: [label, spines, uplink, convergence, buffer]
LoadBalancerSpec: [nodes, algorithm]
MemoryUse: [base]
NetworkSpec: [driver, encrypted, attachable, internal, ingress, ipv6, subnet, extra_subnets, ip_ranges, mtu,
  parent, mode, icc, options]
NicSpec: [name, rate, inbound_rate, mtu, rx_queues, udp_hash, ring, offloads, qdisc, bond, pps]
NodeGroup: [count, machine, public, role, availability, cores, cpu_baseline, memory, sockets, profile, cpu_model, kernel,
  sysctls, nic, resolver, firewall, hostnames, labels, engine_labels, engine, boot_time, live_restore, userland_proxy]
NodeSysctls: [tcp_rmem_max, tcp_wmem_max]
OutsideSpec: [clients, rtt, sysctls, load_balancer]
Placement: [constraints, preferences, max_replicas_per_node]
PublicNetworkSpec: [rate, mtu, idle_timeout]
PublishedPortSpec: [published, target, mode, protocol]
ResolverSpec: [latency, qps]
ResourceAmounts: [cpus, memory, pids]
Resources: [limits, reservations]
Scenario: [seed, duration, warmup, start, draw, swarm, nodes, hypervisors, cluster_store, fabric, outside, networks,
  services, replica_sets, containers, load]
ServiceSpec: [mode, replicas, networks, endpoint_mode, ipvs, ports, placement, sysctls, resources, memory,
  restart_policy, update_config, rollback_config, healthcheck, stop_grace_period, software, image, work, calls, role,
  routes, extension]
SwarmSpec: [engine, dispatcher_heartbeat, task_history_limit, snapshot_interval, max_snapshots, cert_expiry, autolock,
  data_path_port, default_addr_pool, default_addr_pool_mask_length, bridge_mtu]
Sysctls: [tcp_rmem_max, tcp_wmem_max]
TcpBuffers: [tcp_rmem_max, tcp_wmem_max]
Vlan: [gateway]
Wan: [label, latency, between, rate, buffer]
WorkSpec: [cpu, io_wait, workers, forks, blocking, connections, reclaim_at, keepalive_timeout, backlog, queue, receive_buffer]
WorkloadSpec: [to, connection, from_, bulk, start, flows]
