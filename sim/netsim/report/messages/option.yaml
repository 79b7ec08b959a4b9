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
