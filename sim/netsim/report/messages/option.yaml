# Why an option of `compare --try` cannot apply.
already_encrypted: every overlay network is already encrypted
no_overlay: no task is on an overlay network
no_mesh: no port is published through the routing mesh
not_on_entry_nodes: >-
  host mode needs exactly one task on each node that clients connect to, and no published service has that
no_host_network: >-
  no workload can move to the host network. Its services are there already, would share a port on one node,
  or use an encrypted or internal network
no_dnsrr: no service has a VIP that the routing mesh does not need
no_vip: no requests go to a service with a VIP
no_macvlan: the scenario declares no bridge or unencrypted overlay network to replace
unchanged: it changes nothing

# What the operator must do for an option.
allow_esp: Allow IP protocol 50 (ESP) between all nodes. Rules for TCP and UDP ports do not cover it.
raise_mtu: Give every NIC, and each switch between the nodes, an MTU of {{ mtu }}.
macvlan_ranges: >-
  Give each node its own address range for {{ networks | listed(limit=3) }}. The switch or hypervisor must accept
  several MAC addresses on a port.
recreate_networks: >-
  Remove {{ networks | listed(limit=3) }} and create {{ "them" if networks[1:] else "it" }} again, because Docker cannot
  change a network. {{ "Their" if networks[1:] else "Its" }} services are down meanwhile
  {{- ", and so is every port of the routing mesh" if has_ingress }}.
network_mtu: >-
  Create {{ networks | listed(limit=3) }} with com.docker.network.driver.mtu={{ option }}, which gives the containers an MTU of {{ mtu }}.
check_entry_nodes: >-
  Give the external load balancer a health check, because only nodes with a task of {{ services | listed(limit=3) }}
  accept connections.
use_node_addresses: >-
  Reach {{ services | listed(limit=3) }} at the addresses of the nodes, and open the ports there. The host network
  has no service names and no isolation.
resolve_again: Make sure that the clients of {{ services | listed(limit=3) }} look the name up again for each new connection.
set_scheduler: >-
  Docker always uses rr, and has no setting for it. On every node, run `ipvsadm -E -f MARK -s {{ scheduler }}` in the
  namespaces ingress_sbox and lb_* under /var/run/docker/netns, and again whenever Docker has created a VIP there.
