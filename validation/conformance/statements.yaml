# The statements of Moby's specification about Linux nodes that can change a latency, a throughput, who reaches
# whom or a failover. Rows that differ only in how an API or the client reports them are one statement.
#
#   status          simulated, reported (as a finding or a refusal) or out of scope.
#   test            For the first two: a test below tests/.
#   why             For the third: the reason.
#   wrong_at_first  Its test fails with netsim at commit 9767af56, which was written without the specification.
source: moby/moby, daemon/libnetwork/docs/spec/swarm-networking.md
commit: 21e3f5ed3f80b7a60086050a725a130227d4bffc
sections:
  Host requirements:
    - says: Firewalls must pass 2377/tcp, 7946 and the data path port, and ESP for encrypted overlays.
      status: reported
      test: oracles/test_conformance.py::test_firewalls_must_allow_the_data_path_port_gossip_and_esp
    - says: A node without IPVS serves neither VIPs nor the routing mesh.
      status: simulated
      test: simulation/test_blocked_traffic.py::test_node_without_ipvs_refuses_vips_and_mesh_ports
    - says: A node needs VXLAN, XFRM with AES-GCM, br_netfilter and iptables.
      status: out of scope
      why: A scenario does not describe kernel modules or programs, except for IPVS.
  1 Configuration:
    - says: Overlay traffic goes to a node's data path address, which is resolved once, from the source that its route selects.
      status: out of scope
      why: Nodes have one NIC and no addresses.
    - says: The data path can use IPv6, but nodes of different IP versions exchange nothing.
      status: out of scope
      why: IPv6 traffic is not simulated.
    - says: The data path port lies between 1024 and 49151.
      status: reported
      test: oracles/test_conformance.py::test_data_path_port_must_be_in_dockers_range
    - says: An overlay without a subnet gets one of the configured size from the address pool.
      status: simulated
      test: network/model/test_network_edges.py::test_each_network_gets_the_lowest_free_subnet_of_its_pool
    - says: The pool's mask has at most 29 bits.
      status: reported
      test: oracles/test_conformance.py::test_mask_of_the_address_pool_has_at_most_29_bits
      wrong_at_first: true
    - says: The pool's mask is no shorter than the pool.
      status: reported
      test: oracles/test_conformance.py::test_mask_must_fit_into_the_address_pool
    - says: A subnet size of 0 leaves all networks unallocated.
      status: out of scope
      why: Only the API can send it, and a scenario cannot state it.
    - says: Swarm mode excludes live restore.
      status: reported
      test: simulation/controlplane/test_live_restore.py::test_live_restore_is_listed_as_modeling_assumption
  2.1 Driver options:
    - says: The option `encrypted` counts whatever its value is.
      status: simulated
      test: oracles/test_conformance.py::test_encryption_ignores_the_value_of_its_option
    - says: So does the option `dsr`.
      status: simulated
      test: oracles/test_conformance.py::test_direct_return_ignores_the_value_of_its_option
      wrong_at_first: true
  2.2 Swarm-scoped networks:
    - says: A standalone container can join only an attachable network.
      status: reported
      test: oracles/test_conformance.py::test_container_needs_an_attachable_overlay
    - says: It cannot join on a node that is paused or drained.
      status: reported
      test: oracles/test_conformance.py::test_container_cannot_join_an_overlay_on_a_node_that_takes_no_tasks
      wrong_at_first: true
    - says: A container that stops gives up its attachment.
      status: simulated
      test: simulation/controlplane/agents/test_resources.py::test_container_leaves_its_overlays_while_it_is_stopped
    - says: A node with a local network of the same name rejects the tasks of a swarm network.
      status: out of scope
      why: Names are unique in a scenario, and an import sees no worker's networks.
    - says: A node-local driver takes its settings from a config-only network, which each node must have. An overlay cannot use one.
      status: out of scope
      why: A scenario gives a network the same settings on all nodes.
    - says: Tasks on a network of a plug-in start only while the leader has that plug-in.
      status: out of scope
      why: Docker's plug-ins are not modeled.
    - says: A task fails if Linux refuses the interface name that it asks for.
      status: reported
      test: oracles/test_conformance.py::test_task_fails_with_an_interface_name_that_linux_refuses
      wrong_at_first: true
    - says: A service on the host network can use neither an overlay nor the routing mesh.
      status: reported
      test: oracles/test_conformance.py::test_host_network_excludes_overlays_and_the_routing_mesh
  2.3 Overlay networks:
    - says: Each subnet takes one of the requested VXLAN IDs, and a network whose ID is taken is never allocated.
      status: reported
      test: oracles/test_conformance.py::test_second_overlay_with_one_vxlan_id_stays_unallocated
      wrong_at_first: true
    - says: Auxiliary addresses are not reserved.
      status: out of scope
      why: They have no effect, and no input of netsim has them.
    - says: A static address must be free, and lie in a subnet of the network.
      status: reported
      test: oracles/test_conformance.py::test_static_address_must_be_free_and_in_the_subnet
    - says: It is free again once its container has left.
      status: simulated
      test: network/model/test_network_edges.py::test_static_address_is_free_once_its_holder_has_disconnected
    - says: A service in VIP mode has one VIP on each of its overlays, and one in DNS mode has none.
      status: simulated
      test: network/model/test_network_edges.py::test_only_services_in_vip_mode_on_an_overlay_get_a_vip
    - says: With an IP range, tasks, VIPs and load balancers get addresses only from it, and the gateway gets its first.
      status: simulated
      test: oracles/test_conformance.py::test_addresses_come_only_from_the_ip_range
      wrong_at_first: true
  2.4 The ingress network:
    - says: There is one ingress network, and nothing attaches to it by name.
      status: reported
      test: oracles/test_conformance.py::test_ingress_network_is_single_and_takes_no_attachments
    - says: An ingress network with another name and subnet carries the routing mesh.
      status: simulated
      test: oracles/test_conformance.py::test_own_ingress_network_carries_the_routing_mesh
    - says: Without an ingress network, no service can publish a port in the mesh.
      status: out of scope
      why: A scenario always has one.
    - says: An ingress network in the form of old daemons serves only the nodes that have a task on it.
      status: out of scope
      why: It predates the oldest release that netsim knows.
  3 Inside a container:
    - says: The inner MTU is the base minus 50, or minus 76 and a multiple of 4 with encryption, and a full packet fits the base.
      status: simulated
      test: oracles/test_conformance.py::test_inner_mtu_leaves_room_for_the_tunnel
    - says: An MTU option of 0 means 1,500.
      status: simulated
      test: oracles/test_conformance.py::test_mtu_of_zero_is_the_default
      wrong_at_first: true
    - says: An IPv6 data path costs 20 more bytes.
      status: out of scope
      why: IPv6 traffic is not simulated.
    - says: On an overlay with several subnets, a container has an address in one of them.
      status: simulated
      test: oracles/test_conformance.py::test_tasks_get_addresses_in_each_subnet_of_an_overlay
      wrong_at_first: true
  4 Reachability:
    - says: Tasks and containers of one overlay reach each other, on one node or on two.
      status: simulated
      test: oracles/test_conformance.py::test_tasks_and_containers_of_an_overlay_reach_each_other_on_any_node
    - says: Broadcasts and multicasts stay on their node.
      status: out of scope
      why: Workloads send only unicast.
    - says: SCTP passes overlays, VIPs and published ports.
      status: out of scope
      why: Workloads use only TCP and UDP.
    - says: A packet above the inner MTU that must not be fragmented fails at its sender.
      status: reported
      test: oracles/test_conformance.py::test_datagram_above_the_inner_mtu_is_refused
    - says: Containers without a common overlay reach each other neither there, nor over docker_gwbridge or ingress.
      status: simulated
      test: oracles/test_conformance.py::test_neither_gwbridge_nor_ingress_connects_containers_without_a_common_overlay
  5 Service discovery:
    - says: A service's name gives its VIP, and `tasks.NAME` the addresses of its tasks.
      status: simulated
      test: simulation/dataplane/test_dns.py::test_vip_uses_round_robin_and_tasks_name_is_random
    - says: In DNS mode, the name gives the addresses of the tasks.
      status: simulated
      test: oracles/test_conformance.py::test_dnsrr_name_stands_for_the_tasks
    - says: An alias resolves like the name.
      status: simulated
      test: scenario/test_aliases.py::test_requests_by_alias_finish_at_same_times_as_by_name
    - says: An alias of several services gives the records of all.
      status: simulated
      test: simulation/dataplane/test_reconnection.py::test_services_with_one_alias_get_connections_by_their_number_of_records
    - says: The record of a task is removed when the task is asked to stop.
      status: simulated
      test: simulation/controlplane/test_measured_dns.py::test_dns_record_of_stopping_task_is_removed_2_s_before_exit
    - says: The name of a service without a running container does not resolve.
      status: simulated
      test: simulation/controlplane/test_dns_and_host_ports.py::test_vip_name_resolves_until_last_backend_is_removed
    - says: A connection to its VIP then ends as unreachable, and not with a reset.
      status: simulated
      test: simulation/dataplane/test_connection_limits.py::test_connects_to_a_removed_vip_hang_until_arp_fails_and_then_fail_every_3_s
    - says: A name resolves on a swarm network before a local one.
      status: simulated
      test: oracles/test_conformance.py::test_name_resolves_on_the_overlay_before_a_bridge
    - says: On a node-local driver's network, services have no names, and only local containers have.
      status: reported
      test: oracles/test_conformance.py::test_service_has_no_name_on_a_node_local_network
      wrong_at_first: true
    - says: A renamed container is known by its new name.
      status: out of scope
      why: No operation renames a container.
  6 Load balancing:
    - says: The load balancer of the client's node serves a VIP, also on a node without a task.
      status: simulated
      test: network/path/test_paths.py::test_vip_is_balanced_on_the_clients_node
    - says: In the long run, all tasks get the same share of the connections.
      status: simulated
      test: simulation/dataplane/measurement/test_device_counters.py::test_round_robin_spreads_open_connections_evenly
    - says: A task's connections to its own VIP go to all tasks.
      status: simulated
      test: oracles/test_conformance.py::test_vip_balances_over_all_tasks_including_the_caller
    - says: A VIP translates the client's address, unless the overlay has direct return. That leaves published ports as they are.
      status: simulated
      test: oracles/test_conformance.py::test_direct_return_skips_nat_and_the_load_balancer_on_the_way_back
    - says: With direct return, a task that calls its own VIP reaches only itself.
      status: simulated
      test: oracles/test_conformance.py::test_task_answers_itself_at_its_own_vip_with_direct_return
      wrong_at_first: true
    - says: A task with a health check gets no traffic and no record until it is healthy.
      status: simulated
      test: simulation/controlplane/reporting/test_verdicts.py::test_task_that_is_not_yet_healthy_does_not_serve
    - says: A task that turns unhealthy gets no new connections.
      status: simulated
      test: simulation/controlplane/test_health_checks.py::test_replacing_unhealthy_task_loses_no_requests
    - says: A stopping task keeps its open connections.
      status: simulated
      test: simulation/dataplane/test_connection_pools.py::test_stopping_task_serves_the_connections_that_it_keeps
    - says: A UDP flow stays with its task.
      status: simulated
      test: simulation/controlplane/test_udp_flows.py::test_drain_keeps_open_flows_on_task_until_it_stops
    - says: A stopping task leaves each load balancer when that node hears of it, which can be too late.
      status: simulated
      test: simulation/dataplane/control/test_backend_changes.py::test_zero_weight_diverts_new_connections_at_each_nodes_own_time
  7 Published ports:
    - says: Each published port and protocol belongs to one service, in either mode, and no container can have it too.
      status: reported
      test: oracles/test_conformance.py::test_published_port_belongs_to_one_service_for_each_protocol
    - says: A UDP port without a listener answers with an ICMP error.
      status: out of scope
      why: A sender of datagrams does not react to errors.
    - says: Only published ports are reachable from other hosts.
      status: simulated
      test: oracles/test_conformance.py::test_external_host_reaches_only_published_ports
    - says: An unknown protocol or mode counts as TCP in the mesh.
      status: reported
      test: oracles/test_conformance.py::test_unknown_protocol_and_mode_are_refused_at_their_line
    - says: After an update of a port, the old one closes and the new one opens.
      status: out of scope
      why: netsim refuses an update of ports under load.
    - says: IPv6 clients reach a published port only through docker-proxy.
      status: out of scope
      why: IPv6 traffic is not simulated.
  7.1 Hairpins:
    - says: A published port answers its node, at localhost and at its address, and all containers there.
      status: simulated
      test: oracles/test_conformance.py::test_published_port_is_reachable_from_its_own_node
    - says: It does so without docker-proxy too, although docker_gwbridge isolates its containers.
      status: simulated
      test: oracles/test_conformance.py::test_published_port_is_reachable_from_its_own_node_without_the_proxy
      wrong_at_first: true
    - says: With docker-proxy, a container's connection to its own node ends at that proxy.
      status: simulated
      test: oracles/test_conformance.py::test_docker_proxy_relays_a_containers_connections_to_its_own_node
      wrong_at_first: true
  7.2 The routing mesh:
    - says: A port answers on every node, the task does not see the client's address, and its default route is elsewhere.
      status: simulated
      test: oracles/test_conformance.py::test_routing_mesh_answers_on_every_node_and_hides_the_client
    - says: A service in DNS mode can publish only in host mode.
      status: reported
      test: oracles/test_conformance.py::test_dnsrr_service_can_publish_only_in_host_mode
    - says: Ports that the swarm assigns lie between 30000 and 32767, and avoid the chosen ones.
      status: simulated
      test: network/model/test_network_edges.py::test_dynamic_port_skips_the_numbers_that_services_ask_for
    - says: An update can renumber them, and one can collide with a host-mode port.
      status: out of scope
      why: The order of their assignment is not specified, and netsim gives each a free number.
    - says: A port above 65535 is accepted, and then starts no task or publishes nothing.
      status: reported
      test: oracles/test_conformance.py::test_port_above_65535_is_reported_at_its_line
      wrong_at_first: true
    - says: A port that a process of the node already has closes all mesh ports of the service there.
      status: out of scope
      why: A scenario has no listening processes outside containers.
    - says: A port survives a reload of firewalld.
      status: out of scope
      why: No event reloads a firewall. Releases that fail this get a note.
  7.3 Host mode:
    - says: A port answers only on the task's node, and the task sees the client's address.
      status: simulated
      test: oracles/test_conformance.py::test_host_mode_port_is_only_on_the_tasks_node_and_shows_the_client
    - says: Two tasks with one port never share a node, so a further task stays pending.
      status: simulated
      test: oracles/test_conformance.py::test_tasks_with_one_host_mode_port_never_share_a_node
  8 Egress:
    - says: A container reaches other hosts with its node's address, unless all its overlays are internal.
      status: simulated
      test: oracles/test_conformance.py::test_egress_is_masqueraded_and_needs_an_overlay_that_is_not_internal
    - says: A docker_gwbridge that the operator has created keeps its subnet and options.
      status: out of scope
      why: Only its MTU can be set. `--ignore-limits` skips the check of its subnet.
  9 and 10 Encryption and wire format:
    - says: An encrypted overlay sends its VXLAN packets in ESP, while the other overlays of its nodes do not.
      status: simulated
      test: oracles/test_conformance.py::test_only_the_encrypted_overlay_has_its_vxlan_packets_in_esp
    - says: A rotation of the keys interrupts nothing.
      status: out of scope
      why: It has no effect to simulate. Releases that fail this get a note.
    - says: Forged VXLAN packets reach an unencrypted overlay, but not an encrypted one.
      status: out of scope
      why: No workload forges packets.
    - says: A VXLAN ID can be reused after its network is deleted, also if a daemon was killed.
      status: out of scope
      why: Networks exist for a whole run.
    - says: Nodes of neighboring releases exchange overlay traffic.
      status: simulated
      test: oracles/test_conformance.py::test_nodes_of_neighboring_releases_exchange_traffic
  11 Failures:
    - says: The restart of a daemon spares the flows of other nodes, and its own tasks and ports return.
      status: simulated
      test: oracles/test_conformance.py::test_restart_of_a_daemon_spares_the_flows_of_other_nodes_and_its_ports_return
    - says: A killed daemon's tasks are served again after it returns.
      status: simulated
      test: simulation/controlplane/test_live_restore.py::test_daemon_restart_fails_requests_only_without_live_restore
    - says: An address that moves is reached at its new endpoint.
      status: simulated
      test: simulation/dataplane/control/test_runtime_tasks.py::test_new_caller_finds_the_current_holder_of_a_reused_address
    - says: Clients reach a task that replaces one on another node.
      status: simulated
      test: simulation/controlplane/test_client_impact.py::test_requests_to_crashed_node_hang_until_gossip_removes_its_backends
    - says: The sides of a partition drop each other, VIPs then use the tasks of their own side, and all recovers when it heals.
      status: simulated
      test: simulation/controlplane/test_client_impact.py::test_partition_fails_requests_until_backends_are_removed_and_then_recovers
    - says: A node forgets the endpoints of a peer that has failed.
      status: simulated
      test: simulation/coupling/test_addresses_and_routes.py::test_node_that_gossip_has_dropped_loses_the_entries_of_its_old_and_new_endpoints
    - says: A node that leaves the swarm is dropped, and serves again after it has joined.
      status: out of scope
      why: No operation leaves the swarm. A drain, a reboot and a crash are simulated.
    - says: A VIP answers during a rolling update that keeps a task running.
      status: simulated
      test: simulation/controlplane/test_client_impact.py::test_update_fails_requests_only_with_single_replica_and_stop_first
    - says: After rapid scaling, a VIP leads only to running tasks.
      status: simulated
      test: oracles/test_conformance.py::test_vip_reaches_running_tasks_after_rapid_scaling
    - says: An update can add a network to a service.
      status: simulated
      test: simulation/controlplane/test_client_impact.py::test_update_attaches_second_network_without_failing_requests
    - says: An update can change the endpoint mode, or take away the network of a caller.
      status: out of scope
      why: netsim refuses these updates under load.
    - says: A hundred overlays work side by side.
      status: simulated
      test: oracles/test_conformance.py::test_hundred_overlays_get_addresses
    - says: A node that fails to program its kernel looks healthy, and repairs only what changes later.
      status: out of scope
      why: No fault makes a call to the kernel fail.
  12 Firewall rules:
    - says: An operator's rules in DOCKER-USER apply to published ports.
      status: out of scope
      why: The rules of a host firewall are not read. A `block` fault stands for them.
  13 Known divergences:
    - says: An overlay with an IPv6 subnet is never allocated.
      status: reported
      test: oracles/test_conformance.py::test_overlay_with_an_ipv6_subnet_stays_unallocated
      wrong_at_first: true
    - says: One with IPv6 enabled, but no such subnet, works with IPv4.
      status: simulated
      test: oracles/test_conformance.py::test_overlay_with_ipv6_but_no_such_subnet_works
    - says: An overlay that overlaps another is never allocated.
      status: reported
      test: oracles/test_conformance.py::test_overlapping_overlay_stays_unallocated
    - says: A VIP does not work across the subnets of an overlay, but the tasks' addresses do.
      status: reported
      test: oracles/test_conformance.py::test_vip_does_not_work_across_subnets_but_task_addresses_do
      wrong_at_first: true
    - says: A busy pair of nodes uses up its IPsec sequence numbers before the keys change.
      status: reported
      test: oracles/test_conformance.py::test_busy_pair_of_nodes_runs_out_of_sequence_numbers
      wrong_at_first: true
    - says: An MTU that is no number makes the nodes reject every task.
      status: reported
      test: oracles/test_conformance.py::test_mtu_that_is_no_number_rejects_every_task
      wrong_at_first: true
    - says: Nothing detects a block of only the data path, so calls over it fail.
      status: simulated
      test: simulation/test_blocked_traffic.py::test_calls_fail_only_on_the_blocked_paths
    - says: A rootless daemon serves neither VIPs nor the mesh.
      status: out of scope
      why: "It has no dedicated key. `ipvs: false` has that effect."
    - says: Only the first name of an entry in a service's hosts resolves.
      status: out of scope
      why: "`extra_hosts` is not read."
