# The parts from which large_swarms.py builds its scenarios.

base:
  netsim: 1
  nodes:
    manager: {count: 3, role: manager, availability: drain, labels: {zone: [a, b, c]}}
    edge: {count: 3, cores: 16, labels: {tier: edge, zone: [a, b, c]}}
    app: {memory: 64GiB, labels: {tier: app, zone: [a, b, c]}}
    data: {count: 3, cores: 16, labels: {tier: data, zone: [a, b, c]}}
  networks: {app: {subnet: 10.20.0.0/16}}
  outside: {rtt: 30ms, clients: 20000, load_balancer: {nodes: edge, healthcheck: {interval: 5s, failures: 2}}}
  services:
    traefik:
      image: traefik:3.5
      mode: global
      networks: [app]
      ports: [{published: 443, target: 443, mode: host}]
      placement: {constraints: [node.labels.tier == edge]}
      work: {cpu: 300us}
      routes: {}
  load: {}
app:
  networks: [app]
  placement: {constraints: [node.labels.tier == app], preferences: [{spread: node.labels.zone}]}
  healthcheck: {interval: 10s, timeout: 3s, retries: 3, start_period: 60s}
  update_config: {order: start-first}
store:
  replicas: 3
  networks: [app]
  placement: {constraints: [node.labels.tier == data]}
  work: {cpu: 60us, workers: 500}

# Settings that leave a swarm healthy. Each is added to one of the sections of its kind, by chance.
settings:
  scenario:
    - {fabric: {wan: {label: zone, latency: 400us, rate: 100Gbit}}}
    - {fabric: {latency: 20us, buffer: 12MiB, mtu: 1500, alpha: 1}}
    - {underlay: {mtu: 1500}, outside: {rate: 100Gbit, buffer: 16MiB, sysctls: {tcp_rmem_max: 6MiB}}}
    - {networks: {app: {encrypted: true, attachable: true}}}
    - {networks: {app: {driver: overlay, mtu: 1400}}}
    - {swarm: {engine: "28.5", dispatcher_heartbeat: 5s, task_history_limit: 3}}
    - {outside: {load_balancer: {algorithm: round-robin}}}
    - {outside: {loss: 0.05%, reorder: 0.05%}}
    - {availability: {node: {mtbf: 365d, mttr: 30m}, zone: {mtbf: 1095d, mttr: 2h}}}
    - {availability: {update: {every: 7d}}}
    - {traffic_prices: {outbound: 0.09 USD/GB}}
    - {hypervisors: {host: {cores: 64, nodes: [data-1, data-2]}}}
  nodes:
    - {smt: 0.7, sockets: 1, cpu_model: skylake}
    - {nic: {rate: 25Gbit, rx_queues: 4, qdisc: fq_codel}}
    - {sysctls: {nf_conntrack_max: 1048576}, kernel: "6.1"}
    - {engine: "28.5", engine_labels: {os: linux}, profile: stock, price: 0.2/h, ipvs: true}
    - {resolver: {latency: 2ms}, live_restore: false, boot_time: 60s, userland_proxy: false}
  service:
    - {resources: {limits: {cpus: 2, memory: 1G}, reservations: {cpus: 0.1}}, memory: {base: 200M, per_request: 1M}}
    - {image: {size: 200MB, startup_time: 8s, startup_cpu: 2s, listens_after: 50%}}
    - {image: {shutdown_time: 2s, stop_exit_code: 143}, stop_grace_period: 20s}
    - {restart_policy: {delay: 2s}, rollback_config: {parallelism: 4}, update_config: {failure_action: rollback}}
    - {ipvs: {scheduler: lc}, endpoint_mode: vip}
    - {image: {shutdown_time: 2s, keeps_connections: none, drops_queued_requests: true}}
    - {sysctls: {tcp_keepalive_time: 600}, ulimits: {nofile: 65536}, role: app}
    - {work: {io_wait: 5ms, keepalive_timeout: 120s, backlog: 1024, connect_cpu: 100us}}
    - {work: {wakeup_cpu: 20us, queue_timeout: 5s, background_cpu: 1%}}
  call:
    - {retries: {max: 1}, connect_timeout: 1s}
    - {request_size: 2KiB, response_size: 12KiB, parallel: true}
    - {dns: {cache: 30s}, closes_first: 100%}
    - {max_request_size: 1MiB, max_response_size: 10MiB, ignore_disconnect: true}
  queue:
    - {size: 100000, overflow: reject}
    - {prefetch: 4, broker_timeout: 60s}
  workload:
    - {retries: 1, connect_timeout: 2s, closes_first: 100%}

# The sections in which a new key is a new feature, and the keys that no swarm has, with the reason.
left_out:
  Scenario:
    description extends stack env_file assumed extension: They describe the input, and no run reads them.
    seed duration warmup runs precision max_runs max_time: The checks are about the default options.
    start just_updated draw: They select one state of a swarm.
    cluster_store: It replaces swarm mode.
  NodeGroup:
    machine cpu_baseline hostnames: They set or name what other keys have.
    behind_nat: It breaks the overlay networks.
    firewall public: They describe one provider, and the catalog sets them.
  FabricSpec:
    vlans reflective_relay: Only macvlan networks use them.
    leaf_spine rate: They exclude the zones of `wan`. The benchmarks have racks.
  OutsideSpec: {}
  NetworkSpec:
    extra_subnets ip_ranges ipv6_subnet: They only decide whether the addresses suffice.
    internal ingress ipv6 parent mode icc options: The one network must be a plain overlay.
  ServiceSpec:
    software_options unmodeled_options proxy_options extension: They only select other keys.
  Image:
    needs if_unavailable max_wait: The storms draw them, and start tasks far more often.
  WorkSpec:
    blocking reclaim_at receive_buffer: They describe one program, and presets set them.
    spare_workers recycle: They act within one task, so its swarm's size changes nothing.
  CallSpec:
    backups: The storms draw them, and lose backends far more often.
    distinct_choices shared_counts approximates max_backends: They describe one proxy, and presets set them.
  QueueSpec:
    ack redeliver: They describe one job library, and presets set them.
  ExternalSpec: {}
  WorkloadSpec:
    hosts confirmations: Only calls go to the replica set.
    bulk write_size: A transfer has no rate, and so no max load.
    client client_options dns: They are for clients inside the swarm, and calls have them too.
    measured: Only an import sets it.
