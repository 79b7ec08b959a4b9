# Behavior that differs between versions of Docker Engine. Commit hashes refer to moby/moby.
# In `since`, a version without a patch level means its first patch. In a scenario, it means its latest
# one. `next` is the development branch. It behaves like the newest series here, as does any later version.
releases: ["20.10", "23.0", "24.0", "25.0", "26.0", "26.1", "27.0", "27.1", "27.2", "27.3", "27.4", "27.5", "28.0", "28.1", "28.2", "28.3",
  "28.4", "28.5", "29.0", "29.1", "29.2", "29.3", "29.4", "29.5", "29.6", "29.7", "29.8", "29.9", "29.10", next]
# The release series that were measured, with the exact version of each.
measured: {"20.10": 20.10.24, "28.5": 28.5.2, "29.7": 29.7.2}
# The behaviors, the most important first. `subject` and a step's `text` together form a sentence.
#   relevant_to    Selects the relevance check in results/docker_releases.py.
#   harmful_value  The value with which requests fail that another version would serve.
#   steps          Each applies from the version `since` until the next step. `evidence` is measured,
#                  read (in the source code) or reported. `confidence` is as in swarm.yaml.
behaviors:
  remembers_failed:
    subject: the DNS records of tasks on a node that was briefly unreachable
    relevant_to: unreachable nodes
    harmful_value: false
    steps:
      - {since: "20.10", value: false, text: "are missing on some other nodes for up to a minute", evidence: measured, confidence: high,
         source: "five nodes, with a link down for 8 and 10 s and a switch down for 40 s; networkdb/nodemgmt.go deletes the node's table entries and networks"}
      - {since: "29.8", value: true, text: "are restored on all nodes within two seconds", evidence: measured, confidence: high,
         source: "same experiment, on 29.7.2 with 6cf8465115; release notes of 29.8.0 (pull request 53142)"}
  cuts_at_stop:
    subject: routing mesh connections to a stopping task
    relevant_to: stops behind the mesh
    harmful_value: true
    steps:
      - {since: "20.10", value: false, text: "stay open until its process exits", evidence: read, confidence: medium, source: "libnetwork/agent.go only disables the endpoint"}
      - {since: 25.0.13, value: true, text: "are dropped immediately, regardless of its grace period", evidence: read, confidence: medium, source: "commit message of 9ec65542a0"}
      - {since: 25.0.15, value: false, text: "stay open until its process exits", evidence: read, confidence: medium, source: "9ec65542a0"}
      - {since: 29.0.0, value: true, text: "are dropped immediately, regardless of its grace period", evidence: read, confidence: medium, source: "commit message of 9ec65542a0"}
      - {since: 29.1.5, value: false, text: "stay open until its process exits", evidence: read, confidence: medium, source: "9ec65542a0"}
  oldest_api:
    subject: Docker API clients (Traefik, Portainer, cAdvisor)
    relevant_to: tools that ask dockerd
    steps:
      - {since: "20.10", value: "1.12", text: "can use API version 1.12 or newer", evidence: measured, confidence: high, source: "api/common.go MinVersion"}
      - {since: "25.0", value: "1.24", text: "must use API version 1.24 or newer", evidence: measured, confidence: high, source: "api/common.go MinSupportedAPIVersion"}
      - {since: "29.0", value: "1.44", text: "must use API version 1.44 or newer", evidence: read, confidence: high, source: "daemon/config/config.go defaultMinAPIVersion"}
      - {since: "29.3", value: "1.40", text: "must use API version 1.40 or newer", evidence: measured, confidence: high, source: "1.39 is rejected by 29.7.2; daemon/config/config.go"}
  start_interval:
    subject: a new task with a health check and a start_period
    relevant_to: health checks with a start period
    steps:
      - {since: "20.10", value: false, text: "becomes healthy after one full interval at the earliest", evidence: measured, confidence: high, source: "21 s with an interval of 20 s; --health-start-interval is rejected"}
      - {since: "25.0", value: true, text: "can become healthy after its start_interval, 5 s by default", evidence: measured, confidence: high, source: "6.6 and 7.1 s with an interval of 20 s; API 1.44"}
  swarm_on_nftables:
    subject: a node with the nftables firewall backend
    relevant_to: nftables
    steps:
      - {since: "20.10", value: false, text: "cannot join a swarm", evidence: measured, confidence: high, source: "29.7.2 refuses it; daemon/config/config_linux.go"}
      - {since: "29.10", value: true, text: "balances at random and without IPVS, as an experiment", evidence: read, confidence: medium, source: "pull request 53125 at a63a477aeb, before its merge; release notes of 29.10.0"}
  checks_at_end_of_start_period:
    subject: a health check whose start_interval reaches beyond the start_period
    relevant_to: health checks with a start period
    steps:
      - {since: "20.10", value: false, text: "runs after its whole interval", evidence: read, confidence: high, source: "getInterval in daemon/health.go"}
      - {since: "29.8", value: true, text: "runs when the start_period ends", evidence: read, confidence: high, source: "pull request 52317; release notes of 29.8.0"}
  open_files:
    subject: a process in a container
    unit: count
    relevant_to: connections
    steps:
      - {since: "20.10", value: 1048576, text: "can open 1,048,576 files", evidence: read, confidence: medium, source: "LimitNOFILE of docker.service, infinity in containerd.service 1.x"}
      - {since: "29.0", value: 1024, text: "can open 1,024 files, or up to 524,288 if it raises its soft limit", evidence: measured, confidence: medium,
         source: "systemd's defaults apply because docker.service sets no limit since 25.0 (c8930105bc) and containerd.service none since 2.0; the limit is higher with an older containerd"}
  unknown_name:
    subject: a DNS query for an unknown name, if no external resolver responds,
    relevant_to: names without an answer
    steps:
      - {since: "20.10", value: silence, text: "gets no response, so clients wait 5 s and retry", evidence: measured, confidence: high, source: "queried for 7 s on an internal network and with an unreachable resolver"}
      - {since: "24.0", value: SERVFAIL, text: "gets SERVFAIL, immediately on internal networks", evidence: measured, confidence: high, source: "28.5.2 and 29.7.2; e6258e6590, and 790c3039d0 of 26.0 for internal networks"}
  slow_initial_sync:
    subject: a node that joins several overlays at once
    relevant_to: several overlays
    harmful_value: true
    steps:
      - {since: "20.10", value: true, text: "can start its tasks 30, 60 or 90 s late", evidence: measured, confidence: high,
         source: "28.5.2, in 3 of 5 drains of six tasks; 07c6062e1f: if two bulk syncs with one node overlap, the first waits 30 s for a response that went to the second"}
      - {since: "29.6", value: false, text: "starts its tasks at once", evidence: read, confidence: medium, source: "07c6062e1f"}
  syncs_stopping_tasks:
    subject: a stopping task that a node learns of in a bulk sync
    relevant_to: nodes that join
    steps:
      - {since: "20.10", value: true, text: "gets new connections until it exits", evidence: measured, confidence: high,
         source: "28.5.2: 3 of 200 withdrawn tasks stayed in DNS, and a node that joined resolved all; handleEpTableEvent reads ServiceDisabled only in updates"}
      - {since: 25.0.13, value: false, text: "gets no new connections", evidence: read, confidence: medium, source: "f099e911bd"}
      - {since: "26.0", value: true, text: "gets new connections until it exits", evidence: measured, confidence: high, source: "28.5.2"}
      - {since: "29.0", value: false, text: "gets no new connections", evidence: read, confidence: medium, source: "4538a1de0a"}
  service_work_s:
    subject: programming a service's VIP on a node
    relevant_to: overlays of many services
    unit: CPU seconds
    steps:
      - {since: "20.10", value: 0.094, text: "takes 0.09 s of CPU time, one service at a time", evidence: measured, confidence: medium,
         source: "tests/data/lab/attach.jsonl, marks: dockerd re-executes itself for each service (fwmarker) to run iptables, plus 1 ms for the endpoint; IPVS calls are not included"}
      - {since: "24.0", value: 0.0093, text: "takes 0.01 s of CPU time, one service at a time", evidence: measured, confidence: medium,
         source: "28.5.2, same method: only iptables runs; 7037c48e58"}
  start_work_s:
    subject: starting a container
    unit: CPU seconds
    relevant_to: starts
    steps:
      - {since: "20.10", value: 0.31, text: "takes 0.31 s of CPU time", evidence: measured, confidence: medium,
         source: "a start takes 0.25 s at start_width, fitted to the kill_task trials on an idle machine (tests/data/swarm/five-nodes-3.jsonl); 20 starts used 6.53 CPU seconds, 0.327 each, including the daemons' background work"}
      - {since: "24.0", value: 0.14, text: "takes 0.14 s of CPU time", evidence: measured, confidence: medium,
         source: "28.5.2 and 20.10.24 alternating on one machine: a ratio of 0.42 to 0.46; 7037c48e58 and 50a4951ddc removed the separate process for each network setup step"}
      - {since: "29.0", value: 0.16, text: "takes 0.16 s of CPU time", evidence: measured, confidence: medium, source: "29.7.2, same method: a ratio of 0.49 to 0.54"}
  smallest_subnet:
    subject: the smallest subnet of a bridge network
    unit: prefix length
    relevant_to: small subnets
    steps:
      - {since: "20.10", value: 30, text: "is a /30", evidence: measured, confidence: high, source: "No available addresses on this pool"}
      - {since: "23.0", value: 31, text: "is a /31, for one container", evidence: measured, confidence: high, source: "28.5.2 and 29.7.2; 3a938df4b5"}
  gateway_modes:
    subject: the gateway mode of a bridge network
    relevant_to: bridge options
    steps:
      - {since: "20.10", value: [nat], text: "is always nat", evidence: read, confidence: high, source: "the bridge driver ignores options that it does not know"}
      - {since: "27.0", value: [nat, routed], text: "can be nat or routed", evidence: read, confidence: high, source: "release notes of 27.0.1"}
      - {since: "28.0", value: [nat, routed, nat-unprotected, isolated], text: "can also be nat-unprotected or isolated", evidence: measured, confidence: high,
         source: "28.5.2, except for isolated; release notes of 28.0.0"}
  drops_direct_access:
    subject: a container on a bridge without masquerading
    relevant_to: bridge options
    steps:
      - {since: "20.10", value: false, text: "reaches other hosts that have a route back", evidence: measured, confidence: high, source: "20.10.24"}
      - {since: "28.2", value: true, text: "gets no replies from other hosts in the gateway mode nat", evidence: measured, confidence: medium,
         source: "28.5.2: its DROP rule in raw PREROUTING counts the replies; moby#49829 made that rule cover all ports, and the version follows from its date"}
  isolates_routed_bridges:
    subject: a published port on a bridge in the gateway mode routed
    relevant_to: bridge options
    steps:
      - {since: "20.10", value: true, text: "cannot be reached from other bridges of its node", evidence: read, confidence: medium, source: "the DOCKER-ISOLATION chains"}
      - {since: "28.0", value: false, text: "can be reached from other bridges of its node", evidence: measured, confidence: high, source: "28.5.2; release notes of 28.0.0"}
  isolates_published_ports:
    subject: a published port that is reached without docker-proxy
    relevant_to: bridge options
    steps:
      - {since: "20.10", value: true, text: "cannot be reached from other bridges of its node", evidence: measured, confidence: high, source: "28.5.2: the DOCKER-ISOLATION chains"}
      - {since: "29.0", value: false, text: "can be reached from other bridges of its node", evidence: read, confidence: medium, source: "moby#49981 removed those chains"}
  hairpins_without_icc:
    subject: a published port on a bridge that isolates its containers, such as docker_gwbridge,
    relevant_to: no userland proxy
    steps:
      - {since: "20.10", value: false, text: "cannot be reached from that bridge", evidence: read, confidence: medium, source: "commit message of 30d5aee166"}
      - {since: "29.9", value: true, text: "can be reached from that bridge", evidence: read, confidence: high, source: "30d5aee166"}
  allocates_ipv6_subnets:
    subject: an overlay with an IPv6 subnet
    relevant_to: IPv6 subnets
    harmful_value: false
    steps:
      - {since: "20.10", value: true, text: "gets its addresses", evidence: read, confidence: medium, source: "26.1.5: the default IPAM driver has one address space for both versions"}
      - {since: "27.0", value: false, text: "is never allocated, so its tasks stay new", evidence: measured, confidence: high, source: "28.5.2; since 27.0.1, RequestPool looks for the subnet among the IPv4 pools"}
  macvlan_shares:
    subject: a second macvlan network on the same parent interface
    relevant_to: networks that share a parent
    steps:
      - {since: "20.10", value: false, text: "is rejected", evidence: measured, confidence: high, source: "network dm-... is already using parent interface"}
      - {since: "27.0", value: true, text: "is accepted", evidence: measured, confidence: high, source: "28.5.2 and 29.7.2; 528ffa9cae"}
  network_work_s:
    subject: a node's first task on an overlay network
    relevant_to: overlays of many services
    unit: CPU seconds
    steps:
      - {since: "20.10", value: 0.5, text: "takes 0.5 s more CPU time than later tasks", evidence: measured, confidence: medium,
         source: "tests/data/lab/attach.jsonl: first and second task on a worker; creates the namespaces of the network and its load balancer, with one process per step"}
      - {since: "24.0", value: 0.05, text: "takes 0.05 s more CPU time than later tasks", evidence: measured, confidence: medium, source: "28.5.2, same method"}
  mesh_answers_ipv6:
    subject: a routing mesh port at an IPv6 address of a node, such as ::1,
    relevant_to: the mesh at localhost
    steps:
      - {since: "20.10", value: false, text: "accepts connections but does not answer", evidence: read, confidence: high, source: "libnetwork/service_linux.go only reserves the port"}
      - {since: "29.8", value: true, text: "answers through the userland proxy", evidence: read, confidence: medium,
         source: "release notes of 29.9.0 (pull request 53727), which support it and date it to 29.8.0"}
