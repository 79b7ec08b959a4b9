# Defects of Docker Engine releases that affect swarm networking or failover. Each key is also the
# code of a finding, and has a generated page in docs/findings.
#
#   affected   Ranges of [first affected release, first fixed release]. A range that starts at 20.10.0
#              starts with the oldest release that netsim knows, because the first bad one is unknown.
#              The ranges follow the release tags that contain the commits named in `source`.
#              From 29.8 on, they follow the release notes. `next` means that no release has the fix.
#   condition  What a scenario must use for the defect to matter. See results/docker_releases.py.
#   effect     What goes wrong, as a clause without a final period.
#   severity   warning if the defect occurs reliably, and note if it needs a race or a rare event.
#   drops      Only for a defect of pairs: the traffic that is lost between a node with an affected
#              release and a node with any other release. netsim simulates this loss.
#   on_other_port
#              Instead, any affected node loses that traffic if the data path port is not the default.
#   worsens_moves
#              Whether it can strike when tasks move, and is not simulated. Rows of the failure matrix name it.
#   source     Commits and pull requests of moby/moby. Only those that netsim simulates were reproduced.
engine-mixed-ipsec:
  title: Encrypted overlays fail between releases
  affected: [[25.0.13, 25.0.15], [28.2.2, 28.3.0], [29.0.0, 29.2.1]]
  condition: encrypted overlays
  effect: encrypted overlay networks carry no traffic between nodes with an affected release and nodes with any other release
  severity: error
  drops: esp
  source: "issue 51798; pull request 51951 (51664a25d7); release notes of 29.2.1"
engine-ipsec-port:
  title: Encrypted overlays fail on another data path port
  affected: [[20.10.0, 23.0.7], [24.0.0, 24.0.3]]
  condition: encrypted overlays on another port
  effect: the IPsec policy covers only port 4789, so encrypted overlay networks carry no traffic between nodes
  severity: error
  drops: esp
  on_other_port: true
  source: "issue 45635"
engine-cuts-connections:
  title: Connections are cut when a task stops
  affected: [[25.0.13, 25.0.15], [29.0.0, 29.1.5]]
  condition: the routing mesh
  effect: open connections to a task are cut as soon as it starts to stop, so updates and drains fail requests in spite of the grace period
  severity: warning
  source: "pull request 51843 (9ec65542a0); release notes of 29.1.5"
engine-ingress-rule-order:
  title: Published ports are unreachable
  affected: [[28.0.0, 28.0.1]]
  condition: the routing mesh
  effect: the iptables rules of the routing mesh are in the wrong order, so published ports can be unreachable
  severity: warning
  source: "pull request 49538 (558da63444); release notes of 28.0.1"
engine-needs-ipset:
  title: Networking needs the ip_set modules
  affected: [[28.0.0, 28.0.1]]
  condition: starts
  effect: container networking fails on kernels that lack the ip_set modules
  severity: warning
  source: "pull request 49530; release notes of 28.0.1"
engine-drops-overlay-peers:
  title: Tasks on other nodes become unreachable
  affected: [[25.0.11, 25.0.12], [28.2.0, 28.3.0]]
  condition: nodes that join
  effect: a node can mistake an update of an overlay peer for its removal, so calls between nodes fail intermittently
  severity: warning
  worsens_moves: true
  source: "introduced by c68671d908; fixed by f2126bfc7f and by the revert in pull request 50169"
engine-shared-ipsec-tunnels:
  title: Removing one encrypted overlay breaks the others
  affected: [[20.10.0, 25.0.13], [26.0.0, 29.0.0]]
  condition: several encrypted overlays
  effect: when a node leaves one encrypted overlay network, it also removes the IPsec tunnels that its other encrypted networks use
  severity: warning
  worsens_moves: true
  source: "057e35dd65, backported as e604d70e22"
engine-bridge-dns:
  title: Container names do not resolve on bridges
  affected: [[29.0.0, 29.0.1]]
  condition: bridges on swarm nodes
  effect: the names of containers on local networks, such as bridges, do not resolve on a node that is part of a swarm
  severity: warning
  source: "pull request 51515; release notes of 29.0.1"
engine-external-dns:
  title: External names do not resolve on bridges
  affected: [[29.1.0, 29.1.1]]
  condition: user-defined bridges
  effect: containers on user-defined bridge networks cannot resolve external names
  severity: warning
  source: "pull request 51615; release notes of 29.1.1"
engine-duplicate-addresses:
  title: Two endpoints get the same IP address
  affected: [[20.10.0, 20.10.8]]
  condition: nodes that join
  effect: a node keeps its load balancer's address after its last task on a network has failed, so the address can be assigned twice
  severity: warning
  worsens_moves: true
  source: "89edb68e89"
engine-missed-rollback:
  title: A failed update is not rolled back
  affected: [[20.10.0, 20.10.10]]
  condition: rollbacks with a long delay
  effect: an update whose delay is at least as long as its monitor period can miss failed tasks, and is then not rolled back
  severity: warning
  source: "5730c139f7"
engine-pending-tasks:
  title: New tasks stay pending
  affected: [[20.10.0, 28.3.0]]
  condition: placement preferences
  effect: the scheduler can stop assigning tasks, so all new tasks stay pending
  severity: note
  worsens_moves: true
  source: "pull request 50202, backported as cf98237186; release notes of 29.0.0"
engine-lost-gossip-entries:
  title: Some nodes lose track of a task
  affected: [[20.10.0, 25.0.13], [26.0.0, 29.0.0]]
  condition: nodes that join
  effect: a task can stay marked as deleted on some nodes, which then cannot reach it
  severity: note
  worsens_moves: true
  source: "pull request 50342 (21d9109750), backported as ec820662de; release notes of 29.0.0"
engine-stale-backends:
  title: Load balancers keep old backends
  affected: [[20.10.0, 25.0.13], [26.0.0, 29.0.0]]
  condition: nodes that join
  effect: a node that misses a gossip message can keep an outdated backend in a service's load balancer, which netsim simulates for stopping tasks
  severity: note
  source: "4538a1de0a, backported as f099e911bd"
engine-gossip-deadlock:
  title: Gossip stops on a node
  affected: [[20.10.0, 25.0.13], [26.0.0, 29.0.0]]
  condition: nodes that join
  effect: a node's network database can deadlock, after which the node learns of no changes to tasks
  severity: note
  worsens_moves: true
  source: "08bde5edfa, backported as f3f1e091a8"
engine-key-rotation:
  title: IPsec keys get out of step
  affected: [[20.10.0, 25.0.13], [26.0.0, 29.0.0]]
  condition: encrypted overlays
  effect: a key rotation can leave a node with the wrong IPsec parameters for a peer
  severity: note
  source: "843cd96725, backported as ad54b8f9ce"
engine-firewalld-reload:
  title: A firewalld reload closes published ports
  affected: [[20.10.0, 25.0.13], [26.0.0, 29.0.0]]
  condition: the routing mesh
  effect: the published ports of services become unreachable on a node when firewalld is reloaded
  severity: note
  source: "pull request 50443 (a1f68bf5a6), backported as f93d90cee3; release notes of 29.0.0"
engine-failed-promotion:
  title: Promoting a node fails
  affected: [[20.10.0, 23.0.13], [24.0.0, 25.0.6], [26.0.0, 26.1.4]]
  condition: several managers
  effect: a node that is promoted to replace a manager can fail to join the other managers
  severity: note
  source: "pull request 47854, backported as fda7b48363, f7ce828e9e and 25ee4b891c"
engine-heartbeat-reset:
  title: A new leader forgets the heartbeat period
  affected: [[20.10.0, 20.10.4]]
  condition: several managers
  effect: a newly elected leader uses the default heartbeat period instead of the configured one
  severity: note
  source: "2a220f1f3d"
engine-dns-deadlock:
  title: Docker's DNS server stops answering
  affected: [[20.10.0, 20.10.7]]
  condition: starts
  effect: dockerd can deadlock, after which it answers no DNS queries
  severity: note
  source: "issue 42032; d29a55c6c3"
engine-stale-aliases:
  title: Removed aliases still resolve
  affected: [[20.10.0, 29.5.0]]
  condition: network aliases
  effect: a network alias that a rolling update removes from a service still resolves to that service's VIP
  severity: note
  source: "pull request 52236 (1143f413f6); release notes of 29.5.0"
engine-corrupt-snapshots:
  title: Large Raft snapshots are corrupted
  affected: [[20.10.0, 29.5.0]]
  condition: many tasks
  effect: Raft snapshots can be corrupted if the swarm's state is large
  severity: note
  source: "pull request 52441; release notes of 29.5.0"
engine-slow-overlay-join:
  title: Tasks start 30 s late on a node that joins several overlays
  affected: [[20.10.0, 29.6.0]]
  condition: several overlays
  effect: when a node joins several overlay networks at once, as after a drain or a failover, its tasks can start 30, 60 or 90 s late, which netsim simulates
  severity: note
  source: "issues 51701, 47396 and 41524; pull request 52862 (07c6062e1f); release notes of 29.6.0"
engine-own-node-port:
  title: Tasks cannot reach the routing mesh on their own node
  affected: [[29.8.0, 29.10.0]]
  condition: the mesh at the own node
  effect: a task cannot reach a routing mesh port at its own node's address if a host firewall such as ufw drops incoming traffic or, before 29.9.0, if the userland proxy is disabled
  severity: warning
  source: "introduced by pull request 53118; issues 53713 and 53962; pull requests 53723 and 54006; release notes of 29.9.0 and 29.10.0"
engine-missed-membership:
  title: Service names stop resolving on a node
  affected: [[20.10.0, 29.8.0]]
  condition: nodes that join
  effect: a node that misses one gossip message can lack the DNS records of another node's tasks indefinitely, and concurrent updates can spread an outdated record
  severity: note
  worsens_moves: true
  source: "pull requests 53437 and 53479; release notes of 29.8.0"
engine-unreachable-after-rejoin:
  title: Tasks are unreachable after a rejoin
  affected: [[20.10.0, 29.9.0]]
  condition: nodes that join
  effect: tasks can be unreachable from some nodes after a redeployment, a restart of dockerd or the return of their node
  severity: note
  worsens_moves: true
  source: "pull requests 53663 and 53688; release notes of 29.9.0"
engine-full-state-syncs:
  title: Healthy nodes sync with every manager
  affected: [[25.0.13, 26.0.0], [29.0.0, 29.10.0]]
  condition: many nodes
  effect: each node exchanges its full gossip state with every manager once a minute, so the managers have more traffic than simulated
  severity: note
  source: "introduced by 1e1be54d3e; pull request 53715; release notes of 29.10.0"
engine-leaked-vips:
  title: A full subnet exhausts other subnets
  affected: [[20.10.0, 29.10.0]]
  condition: several overlays
  effect: each failed attempt to give a service a VIP on one network uses up an address on its other networks
  severity: note
  source: "pull request 54148; release notes of 29.10.0"
engine-reused-addresses:
  title: The address of a removed container causes errors
  affected: [[20.10.0, 29.10.1]]
  condition: nodes that join
  effect: a removed endpoint can return with an address that was already released and, before 29.10.0, quickly reusing an address on another node can cause errors
  severity: note
  worsens_moves: true
  source: "pull requests 53833 and 54282; release notes of 29.10.0 and 29.10.1"
engine-rejects-local-image:
  title: A task is rejected although its node has the image
  affected: [[29.6.0, 29.7.0]]
  condition: starts
  effect: a task can be rejected if the registry answers "unauthorized", even on a node that has the image, which can block a failover
  severity: note
  worsens_moves: true
  source: "introduced by a7cf7eac0a; fixed by 898a7d799e"
engine-firewalld-cleartext:
  title: A firewalld reload breaks encrypted overlays
  affected: [[20.10.0, 29.9.3]]
  condition: encrypted overlays
  effect: a reload of firewalld can remove the rules of encrypted overlays, after which the node sends cleartext that its peers drop
  severity: note
  source: "a5abb8b1d4"
engine-recreated-ingress:
  title: A new ingress network misses nodes without tasks
  affected: [[20.10.0, next]]
  condition: a recreated ingress network
  effect: after the ingress network is recreated, a node without tasks refuses connections to the routing mesh until a later event
  severity: note
  source: "911d37c98 in moby/swarmkit"
