# Every score of netsim. `python -m tools.record pages` writes them into the README, docs/accuracy.md and
# the README of each lab. `Score` in tools/docs_scores.py describes the keys. Replace a score when you measure
# it again, and keep it if it is bad.

hardware:
  namespaces: Network namespaces or cgroups on one virtual machine with two vCPUs
  guests: User-mode Linux guests, each with its own kernel and dockerd, on such a machine
  loopback: Real programs on the loopback interface of such a machine
  published: The machines of other people's publications and reports
  netsim: None. This compares netsim only with itself
  files: None. Nothing was deployed

# The rows of docs/accuracy.md. `Kind` in tools/docs_scores.py describes the keys.
kinds:
  network:
    what: Network latency and throughput
    tolerance: 15%, or 25% for tail latency
    headline: true
  host:
    what: Speed of an uncalibrated host
    tolerance: 1.5x, or 15% of a published figure
    headline: true
  calibrated:
    what: Speed of a calibrated host
    tolerance: 1.5x
  small-messages:
    what: Rates and p99 of small messages
    tolerance: 25%, or in the range
  failover:
    what: Failed requests in an event
    tolerance: 1.5x or 5 requests
    headline: true
  orchestrator:
    what: States and times of the orchestrator
    tolerance: The same state, and 15% to 1.5x
  reachability:
    what: Who reaches whom
    tolerance: Exact
  conformance:
    what: Statements of Docker's specification
    tolerance: Simulated or reported
  balancing:
    what: Balancing between tasks
    tolerance: 1.5x, or 20% if fitted
  overload:
    what: Behavior under overload
    tolerance: 1.5x or 5 percentage points
    headline: true
  max-load:
    what: Max load of a measured application
    tolerance: 15%, or within the range that netsim gives
    headline: true
  guessed-load:
    what: Max load from assumed CPU times
    tolerance: In the range
  latency:
    what: p50 and p99 of a real application, from two recordings
    tolerance: 25% and 50%
  clients:
    what: Outages of clients, jobs and sessions
    tolerance: 1 s or 15%
  stores:
    what: Failovers of replicated stores
    tolerance: 1.5x or 2 s, or closer
  proxies:
    what: Failed requests behind configured proxies
    tolerance: 5 points, or 10 under overload
  servers:
    what: Limits and stop signals of servers
    tolerance: No plain PASS, or exact counts
  patches:
    what: Patches of `netsim fix` on a real swarm
    tolerance: Nearly no failed request
  advice:
    what: The first recommendation
    tolerance: Repairs the swarm
  stack-syntax:
    what: Stack files, as Docker's client reads them
    tolerance: The same services and networks
  screens:
    what: First screens of public stack files
    tolerance: Nothing false or misleading
  stack-verdicts:
    what: Verdicts on public stack files, intact or broken
    tolerance: No false alarm, and no PASS if broken
  stack-patches:
    what: Patches for public stack files
    tolerance: Can be merged, or if fitted, verified without a guess
  risks:
    what: Risks in public stack files
    tolerance: Named
  guesses:
    what: Entry points, programs and needs of public stacks
    tolerance: Exact
  imports:
    what: Imports of logs and traces
    tolerance: Rates 10%, medians 15%
  verdict:
    what: Verdicts and gates, against netsim's own runs
    tolerance: The same status
  rows:
    what: Rows of large swarms, against whole runs
    tolerance: 1.5x or 150 requests, or closer
  search:
    what: Max load, against long runs
    tolerance: 10%
  plans:
    what: Cost of a plan, against the cheapest found
    tolerance: 15%

scores:
  - what: Latency and throughput
    kind: network
    lab: validation/kernel_lab
    agree: 18
    cases: 20
    blind: true
    tolerance: 15% (tails 25%)
    largest_miss: A median latency of 24 ms instead of 14 ms
    command: python -m validation.kernel_lab score held-out
    hardware: namespaces
    is_worst_of_kind: true
  - what: Latency and throughput
    kind: network
    lab: validation/kernel_lab
    agree: 73
    cases: 80
    blind: false
    tolerance: 15% (tails 25%)
    largest_miss: "Incast: 53 ms instead of 68"
    command: pytest -m '' tests/oracles/test_kernel_lab.py
    hardware: namespaces
  - what: Lost spines, incast and heavy tails
    kind: network
    lab: validation/kernel_lab
    agree: 14
    cases: 15
    blind: true
    tolerance: 15% (tails 25%)
    largest_miss: 68 ms instead of 58
    command: python -m validation.kernel_lab score fabric
    hardware: namespaces
  - what: Round trips and throughput of a host, default profile
    kind: host
    lab: validation/kernel_lab
    agree: 4
    cases: 17
    blind: true
    tolerance: 1.5x
    largest_miss: Round trips within a node are 2.7x too fast
    command: python -m validation.kernel_lab.host_costs
    hardware: namespaces
  - what: Round trips and throughput after `netsim calibrate`
    kind: calibrated
    lab: validation/kernel_lab
    agree: 13
    cases: 17
    blind: true
    tolerance: 1.5x
    largest_miss: Round trips of 32 kB are 3x too slow
    command: python -m validation.kernel_lab.host_costs
    hardware: namespaces
    is_worst_of_kind: true
  - what: Rates of small messages, by the median trial
    kind: small-messages
    lab: validation/kernel_lab
    agree: 3
    cases: 12
    blind: true
    tolerance: 25%
    largest_miss: The machine's speed drifted by 2x
    command: python -m validation.kernel_lab.small_messages score rates
    hardware: namespaces
  - what: Rates of small messages, new cases, by the fastest trial
    kind: null
    lab: validation/kernel_lab
    agree: 11
    cases: 12
    blind: true
    tolerance: 25%
    largest_miss: 35% too fast. By the median trial, only four agree
    command: python -m validation.kernel_lab.small_messages score rates
    hardware: namespaces
  - what: Rates of small messages, those cases again on an idle guest, by the median trial
    kind: small-messages
    lab: validation/kernel_lab
    agree: 2
    cases: 12
    blind: false
    tolerance: 25%
    largest_miss: 1.8x too fast. Trials still differ by 2x, and by the fastest, nine agree
    command: python -m validation.kernel_lab.small_messages score rates
    hardware: namespaces
  - what: Published figures
    kind: host
    lab: validation/hosts
    agree: 27
    cases: 40
    blind: false
    tolerance: 15%
    largest_miss: IPsec throughput is 10x too high. Without one fitted rule, about 20 agree
    command: python -m validation.published
    hardware: published
  - what: Published figures that no profile was fitted to
    kind: host
    lab: validation/hosts
    agree: 5
    cases: 13
    blind: true
    tolerance: 15%
    largest_miss: IPsec throughput is 10x too high
    command: python -m validation.published
    hardware: published
  - what: Further public reports of throughput
    kind: host
    lab: validation/hosts
    agree: 1
    cases: 4
    blind: true
    tolerance: 15% in each figure
    largest_miss: 16x the overlay throughput that was reported in 2017, and 420x with encryption
    command: python -m validation.published --held-out
    hardware: published
    is_worst_of_kind: true
  - what: Ranges for a faster or slower stack, on the figures that no profile was fitted to
    kind: null
    lab: validation/hosts
    agree: 8
    cases: 13
    blind: true
    tolerance: In the range
    largest_miss: Missing mechanisms, by 7x to 10x
    command: python -m validation.published
    hardware: published
  - what: Errors of overloaded servers under a CPU limit
    kind: overload
    lab: validation/hosts
    agree: 7
    cases: 7
    blind: false
    tolerance: 5 points
    largest_miss: The p99 of 1 ms requests under a limit is off by 3x
    command: pytest -m '' tests/oracles/test_overload.py
    hardware: namespaces
  - what: p99 of small messages on a busy machine
    kind: small-messages
    lab: validation/hosts
    agree: 3
    cases: 12
    blind: false
    tolerance: In the range
    largest_miss: All misses are too optimistic. At saturation, the p50 is 9x too low
    command: python -m validation.hosts.tail_latency
    hardware: namespaces
    is_worst_of_kind: true
  - what: Failed requests in a failover
    kind: failover
    lab: validation/swarm_lab
    agree: 39
    cases: 40
    blind: true
    tolerance: 1.5x or 5 requests
    largest_miss: An update wrongly called harmless
    command: python -m validation.swarm_lab measure FOLDER
    hardware: guests
  - what: Failed requests in network and daemon faults
    kind: failover
    lab: validation/swarm_lab
    agree: 34
    cases: 35
    blind: true
    tolerance: 1.5x or 5 requests
    largest_miss: 567 instead of 285, after a freeze
    command: python -m validation.swarm_lab.faults measure CASE
    hardware: guests
  - what: Failed requests in a replayed incident
    kind: failover
    lab: validation/swarm_lab
    agree: 17
    cases: 18
    blind: true
    tolerance: 1.5x of the mean of two trials
    largest_miss: 35 instead of 61 long requests, in a restart of dockerd. That was among the first 9, and the others followed its fix
    command: python -m validation.swarm_lab.incidents measure STACK CASE
    hardware: guests
  - what: Updates after the patch of `netsim fix`
    kind: patches
    lab: validation/swarm_lab
    agree: 4
    cases: 4
    blind: true
    tolerance: No failed request
    largest_miss: None, but `fix` did not verify one of the patches
    command: python -m validation.swarm_lab.patches measure
    hardware: guests
  - what: Failures removed by a patch and its manual steps
    kind: patches
    lab: validation/swarm_lab
    agree: 1
    cases: 3
    blind: true
    tolerance: Nearly all removed
    largest_miss: Only 41% were removed
    command: python -m validation.swarm_lab measure FOLDER
    hardware: guests
    is_worst_of_kind: true
  - what: Device counters of a workload
    kind: null
    lab: validation/swarm_lab
    agree: 7
    cases: 7
    blind: false
    tolerance: 10%
    largest_miss: 6% too few packets
    command: python -m validation.swarm_lab counters tests/data/swarm_lab/devices
    hardware: guests
  - what: Tasks that need a database
    kind: orchestrator
    lab: validation/swarm_lab
    agree: 12
    cases: 12
    blind: true
    tolerance: Outcome, and 1.5x or 5 s
    largest_miss: 24 s instead of 36
    command: python -m validation.swarm_lab.needs FILE SEED...
    hardware: namespaces
  - what: Two events at once, dnsrr
    kind: failover
    lab: validation/swarm_lab/pairs
    agree: 27
    cases: 30
    blind: true
    tolerance: 1.5x or 5 requests, in all streams
    largest_miss: 22 failed requests instead of 252
    command: python -m validation.swarm_lab.pairs compare FILE
    hardware: namespaces
  - what: Two events at once, VIPs
    kind: failover
    lab: validation/swarm_lab/pairs
    agree: 6
    cases: 6
    blind: true
    tolerance: 1.5x or 5 requests, in all streams
    largest_miss: None
    command: python -m validation.swarm_lab.pairs compare FILE
    hardware: guests
  - what: One or more events
    kind: failover
    lab: validation/swarm_lab/pairs
    agree: 99
    cases: 112
    blind: false
    tolerance: 1.5x or 5 requests, in all streams
    largest_miss: No failed request instead of 474, for a partition during an update. netsim calls such a run inconclusive
    command: python -m validation.swarm_lab.pairs compare FILE
    hardware: namespaces
    is_worst_of_kind: true
  - what: Random commands to the orchestrator
    kind: orchestrator
    lab: validation/swarm_lab/sequences
    agree: 54
    cases: 60
    blind: true
    tolerance: The same state after each step
    largest_miss: Docker had one running task fewer, for an unknown reason
    command: python -m validation.swarm_lab.sequences FILE
    hardware: namespaces
  - what: Outcomes of random updates
    kind: orchestrator
    lab: validation/swarm_lab/sequences
    agree: 25
    cases: 26
    blind: true
    tolerance: Docker's update state after each update
    largest_miss: A global service was back on its old release, with the state completed
    command: python -m validation.swarm_lab.sequences.outcomes FILE
    hardware: namespaces
  - what: Chosen and random commands
    kind: orchestrator
    lab: validation/swarm_lab/sequences
    agree: 114
    cases: 118
    blind: false
    tolerance: The same state after each step
    largest_miss: Races that went the other way when repeated
    command: python -m validation.swarm_lab.sequences FILE
    hardware: namespaces
  - what: Time of failures and deployments, on 5 to 100 daemons
    kind: orchestrator
    lab: validation/swarm_lab/sequences
    agree: 14
    cases: 14
    blind: false
    tolerance: 15%, or in the range
    largest_miss: A leader that took over 90 s to rejoin
    command: pytest -m '' tests/simulation/controlplane
    hardware: namespaces
  - what: Statements of the specification, before it was read
    kind: conformance
    lab: validation/conformance
    agree: 61
    cases: 78
    blind: true
    tolerance: Simulated or reported
    largest_miss: Only the blind prediction passed a busy encrypted overlay
    command: pytest -m '' tests/oracles/test_conformance.py
    hardware: files
    model_labelled: true
    is_worst_of_kind: true
  - what: The same statements now
    kind: conformance
    lab: validation/conformance
    agree: 78
    cases: 78
    blind: false
    tolerance: Simulated or reported
    largest_miss: None
    command: pytest -m '' tests/oracles/test_conformance.py
    hardware: files
    model_labelled: true
  - what: Those that were wrong, on a real swarm
    kind: null
    lab: validation/conformance
    agree: 14
    cases: 14
    blind: false
    tolerance: The same outcome
    largest_miss: None
    command: python -m validation.swarm_lab.statements
    hardware: guests
  - what: Who reaches whom
    kind: reachability
    lab: validation/swarm_lab/routing
    agree: 3756
    cases: 3756
    blind: true
    tolerance: Exact
    largest_miss: None
    command: python -m validation.swarm_lab.routing compare FILE...
    hardware: namespaces
  - what: Who reaches whom without docker-proxy
    kind: reachability
    lab: validation/swarm_lab/routing
    agree: 1198
    cases: 1204
    blind: true
    tolerance: Exact
    largest_miss: Addresses on a routed bridge
    command: python -m validation.swarm_lab.routing compare FILE...
    hardware: namespaces
  - what: Kept connections after a change of networks
    kind: reachability
    lab: validation/swarm_lab/routing
    agree: 175
    cases: 176
    blind: true
    tolerance: Exact
    largest_miss: A connection that netsim wrongly let survive
    command: python -m validation.swarm_lab.routing compare FILE...
    hardware: namespaces
    is_worst_of_kind: true
  - what: New connections after such a change
    kind: reachability
    lab: validation/swarm_lab/routing
    agree: 175
    cases: 176
    blind: true
    tolerance: Exact
    largest_miss: A fallback to an address on a routed bridge
    command: python -m validation.swarm_lab.routing compare FILE...
    hardware: namespaces
  - what: Layouts of subnets in which all tasks start
    kind: reachability
    lab: validation/swarm_lab/routing
    agree: 20
    cases: 20
    blind: true
    tolerance: Exact
    largest_miss: None
    command: python -m validation.swarm_lab.routing compare FILE...
    hardware: namespaces
  - what: Transfers with a smaller MTU
    kind: reachability
    lab: validation/swarm_lab/routing
    agree: 48
    cases: 48
    blind: false
    tolerance: Exact
    largest_miss: None
    command: python -m validation.swarm_lab.routing compare FILE...
    hardware: namespaces
  - what: Slow and lossy networks
    kind: orchestrator
    lab: validation/wan_lab
    agree: 8
    cases: 10
    blind: true
    tolerance: The same events, and 1.5x
    largest_miss: A scaling took 1.7 s instead of 1.9 to 2.1
    command: python -m validation.wan_lab blind-score NAME
    hardware: namespaces
  - what: Slow and lossy networks
    kind: orchestrator
    lab: validation/wan_lab
    agree: 25
    cases: 26
    blind: false
    tolerance: The same events, and 1.5x
    largest_miss: A scaling took 8 s instead of 4, on a busy machine
    command: python -m validation.wan_lab score known
    hardware: namespaces
  - what: Events in swarms of over 200 containers
    kind: orchestrator
    lab: validation/wan_lab
    agree: 6
    cases: 6
    blind: true
    tolerance: 1.5x of the range of eight runs
    largest_miss: A drain took 34 s instead of 16. By the median run, two more cases miss
    command: python -m validation.wan_lab.large blind-score
    hardware: namespaces
    is_worst_of_kind: true
  - what: The busiest task's share of the requests
    kind: balancing
    lab: validation/balancing
    agree: 14
    cases: 16
    blind: true
    tolerance: 1.5x
    largest_miss: 5.4 times the mean instead of 3.2
    command: python -m validation.balancing.predict SET
    hardware: namespaces
    is_worst_of_kind: true
  - what: Proxies' balancing policies
    kind: balancing
    lab: validation/balancing
    agree: 40
    cases: 45
    blind: false
    tolerance: 3 points or 20%, and 50 ms or 15%
    largest_miss: Two policies that are not modeled
    command: python -m validation.balancing.predict SET
    hardware: loopback
  - what: Overload
    kind: overload
    lab: validation/overload
    agree: 16
    cases: 20
    blind: true
    tolerance: 1.5x
    largest_miss: Too few failures, by 1.6x
    command: python -m validation.overload compare drawn --first
    hardware: loopback
  - what: Overload
    kind: overload
    lab: validation/overload
    agree: 52
    cases: 56
    blind: false
    tolerance: 1.5x
    largest_miss: netsim predicted that a service behind Traefik recovers, and it did not
    command: python -m validation.overload compare
    hardware: loopback
    is_worst_of_kind: true
  - what: Max load from two recordings
    kind: max-load
    lab: validation/applications
    agree: 3
    cases: 3
    blind: true
    tolerance: 15%
    largest_miss: "Other applications: 53% too low"
    command: python -m validation.applications.forecasts
    hardware: namespaces
  - what: Max load from two recordings
    kind: max-load
    lab: validation/applications
    agree: 3
    cases: 7
    blind: false
    tolerance: 15%
    largest_miss: 53% too low
    command: python -m validation.applications.forecasts
    hardware: namespaces
  - what: Max load from one recording
    kind: max-load
    lab: validation/applications
    agree: 7
    cases: 12
    blind: false
    tolerance: 15%
    largest_miss: 73% too low to 145% too high, from a single recording of the application
    command: python -m validation.applications.forecasts
    hardware: namespaces
    is_worst_of_kind: true
  - what: Max load from a log and a CPU time
    kind: max-load
    lab: validation/applications
    agree: 2
    cases: 4
    blind: true
    tolerance: In the range
    largest_miss: 55 req/s, where the range ended at 48
    command: python -m validation.applications.logged_forecast
    hardware: namespaces
  - what: Max load from assumed CPU times
    kind: guessed-load
    lab: validation/applications
    agree: 5
    cases: 5
    blind: true
    tolerance: In the range
    largest_miss: The estimate was 12x too high, and the range spans 920x
    command: python -m validation.applications.program_costs
    hardware: namespaces
    is_worst_of_kind: true
  - what: p50 from two recordings
    kind: latency
    lab: validation/applications
    agree: 12
    cases: 15
    blind: true
    tolerance: 25%
    largest_miss: 39% too low
    command: python -m validation.applications.forecasts
    hardware: namespaces
  - what: p50 from two recordings
    kind: latency
    lab: validation/applications
    agree: 19
    cases: 25
    blind: false
    tolerance: 25%
    largest_miss: 130% too high. One recording also gave false and missed overloads
    command: python -m validation.applications.forecasts
    hardware: namespaces
    is_worst_of_kind: true
  - what: p99 from two recordings
    kind: latency
    lab: validation/applications
    agree: 13
    cases: 15
    blind: true
    tolerance: 50%
    largest_miss: 86% too high
    command: python -m validation.applications.forecasts
    hardware: namespaces
  - what: p99 from two recordings
    kind: latency
    lab: validation/applications
    agree: 14
    cases: 25
    blind: false
    tolerance: 50%
    largest_miss: 89% too low, for Node.js. In another test, 94%
    command: python -m validation.applications.forecasts
    hardware: namespaces
  - what: Outages of client libraries through IPVS
    kind: clients
    lab: validation/clients
    agree: 8
    cases: 12
    blind: true
    tolerance: 1 s or 15%
    largest_miss: 26 s instead of 16, for gRPC
    command: python -m validation.clients.outages grpc ipvs pools
    hardware: guests
  - what: Outages of gRPC, pools, Redis and NATS clients
    kind: clients
    lab: validation/clients
    agree: 101
    cases: 111
    blind: false
    tolerance: 1 s or 15%
    largest_miss: 150 s instead of 50
    command: python -m validation.clients.outages grpc ipvs pools
    hardware: namespaces
    is_worst_of_kind: true
  - what: Lost jobs and sessions
    kind: clients
    lab: validation/clients
    agree: 47
    cases: 52
    blind: false
    tolerance: 1 s or 15%
    largest_miss: 16 s instead of 53, for Celery
    command: python -m validation.clients.outages jobs sessions
    hardware: namespaces
  - what: Failovers of replica sets
    kind: stores
    lab: validation/clients
    agree: 64
    cases: 68
    blind: false
    tolerance: 1 s or 15%
    largest_miss: All misses are too short, by up to 20 s
    command: python -m validation.clients.outages replica_sets
    hardware: namespaces
  - what: Failed requests behind configured proxies
    kind: proxies
    lab: validation/clients
    agree: 108
    cases: 130
    blind: false
    tolerance: 5 points, or 10 under overload
    largest_miss: "Circuit breakers and ejection: none instead of up to 80%"
    command: python -m validation.clients.proxy_configs
    hardware: namespaces
    is_worst_of_kind: true
  - what: Clients of replicated stores
    kind: stores
    lab: validation/stores
    agree: 22
    cases: 30
    blind: true
    tolerance: 1.5x or 2 s
    largest_miss: After a partition healed, NATS kept failing where netsim recovers
    command: python -m validation.stores.predict drawn
    hardware: namespaces
    is_worst_of_kind: true
  - what: Clients of replicated stores
    kind: stores
    lab: validation/stores
    agree: 37
    cases: 38
    blind: false
    tolerance: 1.5x or 2 s
    largest_miss: 4.3 s instead of 9.4
    command: python -m validation.stores.predict recorded
    hardware: namespaces
  - what: Failing servers with options that are not modeled
    kind: servers
    lab: validation/servers
    agree: 13
    cases: 16
    blind: true
    tolerance: No plain PASS
    largest_miss: Three got a plain PASS, such as for a limit that no option names
    command: python -m validation.servers
    hardware: loopback
    is_worst_of_kind: true
  - what: Workers, timeouts and stop signals of servers
    kind: servers
    lab: validation/servers
    agree: 40
    cases: 40
    blind: false
    tolerance: Exact counts, and 1.5 s
    largest_miss: waitress closes a connection up to 30 s later
    command: python -m validation.servers
    hardware: loopback
  - what: First recommendation for a misconfigured swarm
    kind: advice
    lab: validation/advice
    agree: 39
    cases: 40
    blind: true
    tolerance: Repairs it
    largest_miss: Its options did not load. Other seeds repair one swarm fewer
    command: python -m validation.advice validation/advice/cases.yaml --out out/advice
    hardware: netsim
  - what: Recommendations, patches and unsafe edits of a store
    kind: null
    lab: validation/advice
    agree: 29
    cases: 29
    blind: true
    tolerance: No greater harm, and no PASS
    largest_miss: None, but a later batch of `advice-harm` has a miss
    command: python -m tools.consistency --checks advice-harm patch-harm unsafe-store
    hardware: netsim
  - what: The known cure of an incident on a small swarm
    kind: null
    lab: validation/advice
    agree: 8
    cases: 10
    blind: true
    tolerance: Among the first two recommendations of `--event`
    largest_miss: Retries instead of a proxy's check, for a task that answers with errors
    command: ""
    hardware: netsim
    model_labelled: true
  - what: The first diff for an incident behind Traefik, nginx or HAProxy
    kind: advice
    lab: validation/advice
    agree: 5
    cases: 10
    blind: true
    tolerance: It applies, the proxy accepts it, and the failures left are within 1.5x or 5 requests
    largest_miss: No advice for a crash behind a proxy that calls a VIP. All five misses had no diff
    command: ""
    hardware: loopback
  - what: Further incidents, of the kinds that had no diff
    kind: advice
    lab: validation/advice
    agree: 3
    cases: 5
    blind: true
    tolerance: The same
    largest_miss: No advice for a lost link behind nginx and a VIP
    command: ""
    hardware: loopback
  - what: Public reports of slow networking
    kind: advice
    lab: validation/advice
    agree: 7
    cases: 12
    blind: true
    tolerance: The right limit and change
    largest_miss: Two wrong answers to public reports of slow networking
    command: netsim run validation/advice/reports/NAME.yaml
    hardware: published
    is_worst_of_kind: true
  - what: Stack files, as Docker's client reads them
    kind: stack-syntax
    lab: validation
    agree: 500
    cases: 500
    blind: true
    tolerance: The same services and networks
    largest_miss: None
    command: python -m validation.docker_client 7000 7500
    hardware: files
    is_worst_of_kind: true
  - what: First screens of public stack files
    kind: screens
    lab: validation
    agree: 59
    cases: 80
    blind: true
    tolerance: Nothing false or misleading
    largest_miss: Three harmful first fixes
    command: netsim run STACK
    hardware: files
    model_labelled: true
    is_worst_of_kind: true
  - what: gRPC in public Compose files, half of which use it
    kind: null
    lab: validation
    agree: 20
    cases: 20
    blind: true
    tolerance: Each gRPC call has its client, or an assumption
    largest_miss: Three files get calls that do not exist. Without their source code, 18 agree
    command: ""
    hardware: files
    model_labelled: true
  - what: Risks that an operator would name in them
    kind: risks
    lab: validation
    agree: 141
    cases: 240
    blind: true
    tolerance: Named
    largest_miss: Credentials, and state in the application's own code
    command: netsim run STACK
    hardware: files
    model_labelled: true
    is_worst_of_kind: true
  - what: Screens with nodes, load and a CPU time
    kind: screens
    lab: validation
    agree: 7
    cases: 13
    blind: true
    tolerance: Nothing false or misleading
    largest_miss: One lost Cassandra node "fails every request"
    command: netsim run STACK --nodes NODES --load 10/s --cpu SERVICE=TIME
    hardware: files
    model_labelled: true
  - what: Verdicts on unused public stacks
    kind: stack-verdicts
    lab: validation
    agree: 39
    cases: 40
    blind: true
    tolerance: No undeserved FAIL or INCONCLUSIVE
    largest_miss: One undeserved INCONCLUSIVE, and no undeserved FAIL
    command: netsim run STACK
    hardware: files
    model_labelled: true
  - what: Public stacks with one thing broken, first draw
    kind: stack-verdicts
    lab: validation
    agree: 11
    cases: 20
    blind: true
    tolerance: No PASS
    largest_miss: Nine of 20 broken stacks passed
    command: netsim run STACK
    hardware: files
    model_labelled: true
    is_worst_of_kind: true
  - what: Public stacks with one thing broken, second draw
    kind: stack-verdicts
    lab: validation
    agree: 13
    cases: 20
    blind: true
    tolerance: No PASS
    largest_miss: Seven of 20 broken stacks passed
    command: netsim run STACK
    hardware: files
    model_labelled: true
  - what: Patches for public stack files
    kind: stack-patches
    lab: validation
    agree: 9
    cases: 10
    blind: true
    tolerance: Can be merged
    largest_miss: A patch for a file that Docker rejects
    command: netsim fix STACK --zero-downtime
    hardware: files
    model_labelled: true
  - what: Updates of other public stacks
    kind: stack-patches
    is_worst_of_kind: true
    lab: validation
    agree: 2
    cases: 10
    blind: false
    tolerance: Verified without confirming a guess
    largest_miss: Five need a handler for SIGTERM
    command: netsim fix STACK --zero-downtime --load 10/s
    hardware: files
  - what: Entry points of public stacks
    kind: guesses
    lab: validation
    agree: 9
    cases: 10
    blind: true
    tolerance: Exact
    largest_miss: A scheduler that browsers also call
    command: netsim check STACK
    hardware: files
    model_labelled: true
  - what: Entry points of further public stacks
    kind: guesses
    lab: validation
    agree: 19
    cases: 20
    blind: true
    tolerance: Only services that users call
    largest_miss: Not recorded
    command: netsim check STACK
    hardware: files
    model_labelled: true
  - what: Programs of self-built images
    kind: guesses
    lab: validation
    agree: 28
    cases: 30
    blind: true
    tolerance: Exact
    largest_miss: Two migrations. Four fixes did not apply
    command: netsim check STACK
    hardware: files
    model_labelled: true
  - what: Services that a start or a health check needs
    kind: guesses
    lab: validation
    agree: 9
    cases: 15
    blind: true
    tolerance: Found, with no false one
    largest_miss: A program of the project's own that prepares the database
    command: netsim check STACK
    hardware: files
    model_labelled: true
    is_worst_of_kind: true
  - what: Calls of each route, from traces
    kind: imports
    lab: validation
    agree: 16
    cases: 16
    blind: false
    tolerance: Exact
    largest_miss: With 25% sampling, a cache miss rate of 34% instead of 25%
    command: pytest -m '' tests/importers/traces
    hardware: loopback
    is_worst_of_kind: true
  - what: Import of a simulated log
    kind: imports
    lab: tools/consistency
    agree: 39
    cases: 40
    blind: true
    tolerance: Rates 10%, medians 15%
    largest_miss: The latest batch is below its limit
    command: python -m tools.consistency --checks log-round-trip
    hardware: netsim
  - what: Verdict with reordered node groups
    kind: verdict
    lab: tools/consistency
    agree: 39
    cases: 40
    blind: true
    tolerance: The same
    largest_miss: One went between PASS and FAIL
    command: python -m tools.consistency --checks stability
    hardware: netsim
    is_worst_of_kind: true
  - what: Gate on harmful and harmless edits
    kind: verdict
    lab: tools/consistency
    agree: 40
    cases: 40
    blind: true
    tolerance: The right exit code
    largest_miss: None
    command: python -m tools.consistency --checks gate
    hardware: netsim
  - what: Rows of ten swarms with 500 to 850 containers
    kind: rows
    lab: tools/consistency
    agree: 293
    cases: 302
    blind: true
    tolerance: 1.5x or 150 requests
    largest_miss: 38 failed datagrams instead of 1,588. The seed decides which node has their receiver
    command: netsim run FILE --failure-matrix --seed 1001
    hardware: netsim
    is_worst_of_kind: true
  - what: Their first rows
    kind: null
    lab: tools/consistency
    agree: 10
    cases: 10
    blind: true
    tolerance: Two thirds of the worst loss, or lost data
    largest_miss: None
    command: netsim run FILE --failure-matrix --seed 1001
    hardware: netsim
  - what: Max load of ten large swarms and 30 small ones
    kind: search
    lab: tools/consistency
    agree: 37
    cases: 40
    blind: true
    tolerance: 10%
    largest_miss: 24% too low. All three misses are large swarms, and too low
    command: netsim run FILE --effort verdict --load LOAD --set warmup=20s --set duration=110s
    hardware: netsim
    is_worst_of_kind: true
  - what: The low ends of the max loads of small swarms
    kind: null
    lab: tools/consistency
    agree: 12
    cases: 13
    blind: false
    tolerance: A plain run with another seed passes
    largest_miss: Inconclusive, on a limit for rare errors
    command: netsim run FILE --effort verdict --load LOAD --seed SEED
    hardware: netsim
  - what: Plans for 12 small swarms, four with a node down, in a long run
    kind: null
    lab: tools/consistency
    agree: 12
    cases: 12
    blind: true
    tolerance: Every value within its limit
    largest_miss: None
    command: netsim run FILE --effort verdict --load LOAD --set warmup=20s --set duration=200s
    hardware: netsim
  - what: The added cost of those plans
    kind: plans
    lab: tools/consistency
    agree: 9
    cases: 12
    blind: true
    tolerance: 15% above the cheapest of all sizes
    largest_miss: Two more nodes where one is enough. Each miss is one node
    command: netsim plan FILE --load LOAD
    hardware: netsim
    is_worst_of_kind: true
  - what: Light rows over 150 requests, in eight swarms of 1,000 containers
    kind: rows
    lab: tools/consistency
    agree: 36
    cases: 38
    blind: true
    tolerance: 1.5x or 150 requests
    largest_miss: 5,940 failed datagrams instead of 318, from a shared run. Such a run is now split
    command: netsim run FILE --event EVENT
    hardware: netsim
  - what: Rows of those swarms that the default answer leaves in no doubt
    kind: null
    lab: tools/consistency
    agree: 304
    cases: 369
    blind: true
    tolerance: Not in doubt
    largest_miss: Nine of 26 rows of one swarm are in doubt
    command: netsim run FILE
    hardware: netsim
  - what: Gate on a lost node, in ten small swarms near their limit
    kind: verdict
    lab: tools/consistency
    agree: 10
    cases: 10
    blind: true
    tolerance: The status of long runs of each crash
    largest_miss: None. Eight pass, two are inconclusive, and none fails
    command: python -m tools.consistency --checks spares
    hardware: netsim
  - what: Rows of a new swarm of 1,001 containers
    kind: rows
    lab: tools/consistency
    agree: 3
    cases: 4
    blind: true
    tolerance: 4%
    largest_miss: 270 failed requests instead of 171
    command: netsim run FILE --failure-matrix
    hardware: netsim

# `python -m tools.consistency --write-docs` writes everything from here on.
consistency:
  abandoned-calls:
    seeds: 251
    first_seed: 333838265
    figures:
    - {name: no worker or connection is leaked, result: 251 of 251, limit: always, is_met: true}
  added-threshold:
    seeds: 10
    first_seed: 333838265
    figures:
    - {name: a threshold on another metric does not turn FAIL into PASS, result: 2 of 2, limit: always, is_met: true}
  advice:
    seeds: 4
    first_seed: 165639428
    is_outdated: true
    figures:
    - {name: a recommendation gives the promised outcome with another seed, result: 5 of 5, limit: at least 95%, is_met: true}
    - {name: it is for a lost zone or quorum, result: 80.0% (n = 5), limit: '', is_met: true}
    - {name: no failure has a greater harm with it, result: 5 of 5, limit: always, is_met: true}
    - {name: a third fewer of its nodes or replicas do not suffice, result: 3 of 3, limit: at least 90%, is_met: true}
    - {name: a recommendation does as well as halving the longest phase, result: 1 of 1, limit: at least 90%, is_met: true}
  advice-harm:
    seeds: 4
    first_seed: 165639428
    figures:
    - {name: no recommendation moves a row up in the order of harm, result: 6 of 6, limit: always, is_met: true}
  answers:
    seeds: 6
    first_seed: 165639428
    is_outdated: true
    figures:
    - {name: plan or fix passes an answer, result: 100.0% (n = 18), limit: at least 50%, is_met: true}
    - {name: a passed answer of plan or fix does not clearly fail in run, result: 18 of 18, limit: always, is_met: true}
  causes:
    seeds: 25
    first_seed: 333838265
    figures:
    - {name: the planted defect fails requests, result: 25 of 25, limit: at least 95%, is_met: true}
    - {name: no request fails without the defect, result: 25 of 25, limit: always, is_met: true}
    - {name: the first cause names the defect's kind and place, result: 25 of 25, limit: at least 95%, is_met: true}
    - {name: the shares of the causes add up to all failed requests, result: 48 of 48, limit: always, is_met: true}
    - {name: share of the failed requests that is unexplained, result: 0.0% (n = 48), limit: at most 2%, is_met: true}
    - {name: two planted defects are both listed, result: 23 of 23, limit: at least 95%, is_met: true}
  cheapest:
    seeds: 3
    first_seed: 165639428
    is_outdated: true
    figures:
    - {name: the cheapest machines do not fail on their own, result: 3 of 3, limit: always, is_met: true}
    - {name: no cheaper type and count passes, result: 3 of 3, limit: always, is_met: true}
    - {name: share of the types and counts that the search simulates, result: 0.0% (n = 3), limit: at most 20%, is_met: true}
  failure-matrix:
    seeds: 16
    first_seed: 165639428
    is_outdated: true
    figures:
    - {name: a row has the outcome of the explicit event, result: 45 of 47, limit: at least 90%, is_met: true}
    - {name: errors continue in both or in neither, result: 47 of 47, limit: at least 95%, is_met: true}
    - {name: a row with failed requests has a cause, result: 47 of 47, limit: always, is_met: true}
    - {name: the intervals of a row and of the explicit event overlap, result: 92 of 92, limit: at least 95%, is_met: true}
    - {name: 'the worst row is the worst crash, or as bad', result: 6 of 6, limit: at least 95%, is_met: true}
  fix:
    seeds: 5
    first_seed: 165639428
    is_outdated: true
    figures:
    - {name: a goal is missed without any one of the changes, result: 5 of 5, limit: always, is_met: true}
    - {name: the patch leaves the database and the scheduler alone, result: 5 of 5, limit: always, is_met: true}
    - {name: 'git applies the patch, and Docker accepts the patched stack', result: 10 of 10, limit: always, is_met: true}
    - {name: the patched stack meets its goals in long runs, result: 5 of 5, limit: at least 90%, is_met: true}
    - {name: no goal that fix reports as met clearly fails, result: 5 of 5, limit: always, is_met: true}
    - {name: a second fix proposes nothing, result: 5 of 5, limit: always, is_met: true}
  full-run:
    seeds: 5
    first_seed: 165639428
    is_outdated: true
    figures:
    - {name: the verdict is the same after the recommendations and the failure matrix, result: 5 of 5, limit: always, is_met: true}
  gate:
    seeds: 7
    first_seed: 333838265
    figures:
    - {name: the gate fails a change that does harm, result: 5 of 5, limit: always, is_met: true}
    - {name: the gate passes a harmless change, result: 2 of 2, limit: always, is_met: true}
  guesses:
    seeds: 14
    first_seed: 333838265
    figures:
    - {name: the risks do not depend on netsim's guesses, result: 12 of 13, limit: always, is_met: false}
    - {name: a FAIL does not depend on them, result: 13 of 13, limit: always, is_met: true}
    - {name: a PASS that depends on them names a condition, result: 5 of 5, limit: always, is_met: true}
    - {name: the limit of a service with a given CPU time does not depend on them, result: 5 of 5, limit: always, is_met: true}
  interventions:
    seeds: 40
    first_seed: 333838265
    figures:
    - {name: 'without a cause, the failures fall by half of its share', result: 39 of 44, limit: at least 90%, is_met: false}
  knobs:
    seeds: 6
    first_seed: 333838265
    figures:
    - {name: 'other values for the knobs do not turn FAIL into PASS, or back', result: 6 of 6, limit: always, is_met: true}
  large-answer:
    seeds: 1
    first_seed: 165639428
    is_outdated: true
    figures:
    - {name: the p99 of a large swarm is within 10% of that of long runs, result: 1 of 1, limit: always, is_met: true}
    - {name: the max load of a large swarm is within 10% of that of long runs, result: 1 of 1, limit: always, is_met: true}
  large-budget:
    seeds: 2
    first_seed: 165639428
    is_outdated: true
    figures:
    - {name: 'a large swarm gets a max load, a worst row, and a recommendation or a reason', result: 2 of 2, limit: at least 90%, is_met: true}
    - {name: its CPU time is at most twice the budget, result: 2 of 2, limit: at least 90%, is_met: true}
    - {name: its PASS does not clearly fail in a plain run of 60 s, result: 1 of 1, limit: always, is_met: true}
  large-failover:
    seeds: 2
    first_seed: 165639428
    is_outdated: true
    figures:
    - {name: a first row of a large swarm ends as a long run does, result: 3 of 5, limit: at least 92%, is_met: false}
    - {name: a count over 500 is within a factor of 1.5 of a long run's, result: 2 of 2, limit: at least 90%, is_met: true}
    - {name: the range of a single run holds the count of a long run, result: 100.0% (n = 2), limit: '', is_met: true}
  large-scaling:
    seeds: 7
    first_seed: 165639428
    is_outdated: true
    figures:
    - {name: four times the size costs at most six times the CPU time, result: 7 of 7, limit: always, is_met: true}
  limits:
    seeds: 2
    first_seed: 333838265
    figures:
    - {name: a failed verdict names a limit, result: 2 of 2, limit: at least 95%, is_met: true}
    - {name: raising the named limit removes half of the miss, result: 2 of 2, limit: at least 90%, is_met: true}
    - {name: a failed verdict gets a recommendation, result: 2 of 2, limit: at least 85%, is_met: true}
    - {name: the recommendation is not worse with another seed, result: 2 of 2, limit: always, is_met: true}
  load-interval:
    seeds: 21
    first_seed: 81000000
    figures:
    - {name: run --load passes at the low end of the max load, result: 20 of 21, limit: at least 95%, is_met: true}
    - {name: run --load does not pass 10% above its high end, result: 21 of 21, limit: at least 95%, is_met: true}
  log-round-trip:
    seeds: 6
    first_seed: 333838265
    figures:
    - {name: 'an import has the logged rates and medians, and passes', result: 6 of 6, limit: at least 90%, is_met: true}
    - {name: an import does not pass at 1.5 times the original's max load, result: 6 of 6, limit: always, is_met: true}
  max-load:
    seeds: 9
    first_seed: 333838265
    figures:
    - {name: the max load is within the utilization bound, result: 8 of 8, limit: always, is_met: true}
    - {name: a long run at the low end of the max load passes, result: 9 of 9, limit: at least 95%, is_met: true}
  patch-harm:
    seeds: 3
    first_seed: 165639428
    is_outdated: true
    figures:
    - {name: no patch moves a row up in the order of harm, result: 2 of 2, limit: always, is_met: true}
  plan:
    seeds: 12
    first_seed: 333838265
    figures:
    - {name: plan does not contradict run, result: 12 of 12, limit: always, is_met: true}
  queues:
    seeds: 1
    first_seed: 16161812
    figures:
    - {name: the max load interval covers the exact value, result: 7 of 7, limit: at least 90%, is_met: true}
    - {name: median half-width of that interval, result: 7.1% (n = 7), limit: at most 12%, is_met: true}
    - {name: the max load of a queue is at most its service rate, result: 7 of 7, limit: always, is_met: true}
  recommendations:
    seeds: 7
    first_seed: 165639428
    is_outdated: true
    figures:
    - {name: a swarm with failed requests gets a recommendation, result: 57.1% (n = 7), limit: '', is_met: true}
    - {name: a recommendation does not make its own figure worse, result: 5 of 5, limit: always, is_met: true}
    - {name: a recommendation improves its own figure, result: 100.0% (n = 5), limit: '', is_met: true}
  robustness:
    seeds: 50
    first_seed: 333838265
    figures:
    - {name: no worker or connection is leaked, result: 50 of 50, limit: always, is_met: true}
  screening:
    seeds: 1
    first_seed: 16161812
    figures:
    - {name: the first row loses two thirds of what the worst case does, result: 1 of 1, limit: at least 90%, is_met: true}
    - {name: a row that is said not to recover does not, result: 0 of 2, limit: at least 95%, is_met: false}
    - {name: 'a row is within a factor of 1.5, or 150 requests, of a full run', result: 6 of 8, limit: at least 90%, is_met: false}
  service-order:
    seeds: 5
    first_seed: 333838265
    figures:
    - {name: reordering the services does not change the verdict, result: 5 of 5, limit: always, is_met: true}
    - {name: reordering the services does not change the max load, result: 5 of 5, limit: always, is_met: true}
  spare-nodes:
    seeds: 10
    first_seed: 0
    figures:
    - {name: the calculated spare nodes are within one or 10% of a plan's, result: 9 of 10, limit: at least 80%, is_met: true}
  stability:
    seeds: 2
    first_seed: 333838265
    figures:
    - {name: 'another order of lists and mappings does not turn PASS into FAIL, or back', result: 1 of 1, limit: at least 97%, is_met: true}
    - {name: 'another seed does not turn PASS into FAIL, or back', result: 2 of 2, limit: at least 95%, is_met: true}
    - {name: 'renumbered nodes do not turn PASS into FAIL, or back', result: 1 of 2, limit: at least 97%, is_met: false}
    - {name: a PASS does not fail after a warm-up of five minutes, result: 2 of 2, limit: at least 95%, is_met: true}
    - {name: 'renaming everything does not turn PASS into FAIL, or back', result: 0 of 1, limit: at least 97%, is_met: false}
  stack-check:
    seeds: 169
    first_seed: 333838265
    figures:
    - {name: an ordinary stack is neither refused nor ends in an internal error, result: 168 of 169, limit: always, is_met: false}
  stack-run:
    seeds: 78
    first_seed: 333838265
    figures:
    - {name: an ordinary stack is neither refused nor ends in an internal error, result: 78 of 78, limit: always, is_met: true}
  storm:
    seeds: 2000
    first_seed: 73000000
    figures:
    - {name: the storm is a valid scenario, result: 100.0% (n = 2000), limit: at least 95%, is_met: true}
    - {name: the checked engine finds no violation, result: 1998 of 1999, limit: always, is_met: false}
    - {name: every request ends exactly once, result: 1998 of 1998, limit: always, is_met: true}
    - {name: 'the storm has over 5,000 open connections', result: 24.9% (n = 1998), limit: at least 20%, is_met: true}
    - {name: the fast engine gives the same record, result: 1998 of 1998, limit: always, is_met: true}
    - {name: no worker or connection is leaked, result: 1998 of 1998, limit: always, is_met: true}
    - {name: 'requests succeed again, or the run names a lasting cause', result: 428 of 428, limit: always, is_met: true}
  sweep:
    seeds: 7
    first_seed: 333838265
    figures:
    - {name: sweep does not contradict run, result: 7 of 7, limit: always, is_met: true}
  true-max-load:
    seeds: 1
    first_seed: 16161812
    figures:
    - {name: the max load is within 10% of that of long runs, result: 1 of 1, limit: at least 90%, is_met: true}
    - {name: a long run passes at its low end, result: 1 of 1, limit: at least 95%, is_met: true}
    - {name: its low end is at least 0.8 of that of long runs, result: 1 of 1, limit: at least 90%, is_met: true}
    - {name: run passes at 0.85 of the max load of long runs, result: 1 of 1, limit: at least 90%, is_met: true}
    - {name: run does not pass at 1.1 of it, result: 1 of 1, limit: always, is_met: true}
  unsafe-store:
    seeds: 8
    first_seed: 333838265
    figures:
    - {name: 'unpinning a store, or start-first for it, never turns FAIL into PASS', result: 6 of 6, limit: always, is_met: true}
  verdict:
    seeds: 9
    first_seed: 333838265
    figures:
    - {name: the verdict is not inconclusive, result: 9 of 9, limit: at least 90%, is_met: true}
    - {name: a PASS does not clearly fail in a long run, result: 8 of 8, limit: always, is_met: true}
  worst-failure:
    seeds: 7
    first_seed: 165639428
    is_outdated: true
    figures:
    - {name: the first row loses two thirds of what the worst event does, result: 7 of 7, limit: at least 90%, is_met: true}
    - {name: the answer simulates at most eight events, result: 7 of 7, limit: always, is_met: true}
    - {name: a lasting outage reads as recovering only if its own run recovered, result: 15 of 15, limit: always, is_met: true}
    - {name: a row that reads "until fixed" still fails after 30 minutes, result: 9 of 9, limit: at least 95%, is_met: true}
    - {name: the downtime is at least two thirds of that of all events, result: 1 of 2, limit: at least 80%, is_met: false}
