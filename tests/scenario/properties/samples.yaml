# Tiny scenarios that together contain every mapping of the schema. A key is varied where a sample
# sets it, and otherwise in the first mapping that accepts it.
requests:
  duration: 1s
  warmup: 0s
  nodes: {a: {role: manager, count: 2, cores: 2, nic: {}, sysctls: {}, firewall: {}, public: {}}}
  fabric: {}
  outside: {load_balancer: {}, sysctls: {}}
  networks: {net: {}}
  x-netsim: {}
  availability: {node: {mtbf: 365d, mttr: 1h}, update: {every: 7d}}
  services:
    web:
      networks: [net]
      ports: [{published: 80, target: 80}]
      work: {cpu: 1ms}
      ipvs: {persistence: 10s}
      ulimits: {}
      sysctls: {}
      placement: {}
      resources: {limits: {cpus: 1}}
      calls: [{to: db, connection: {}, dns: {}}]
    db:
      networks: [net]
      work: {cpu: {lognormal: {mean: 1ms}}, io_wait: {uniform: {high: 1ms}}}
      routes: {/a: {}, /b: {work: {cpu: {exponential: {mean: 1ms}}}}}
  load:
    users: {from: outside, to: "web:80", rate: {constant: 3/s}, response_size: 1kB}
  assumed:
    services.web.work.cpu: {value: 1ms}
external:
  duration: 1s
  warmup: 0s
  nodes: {a: {role: manager, resolver: {}}}
  outside: {nat_gateway: {}}
  external: {bank: {addresses: 2, rate_limit: {rate: 2/s}}}
  traffic_prices: {}
  services: {web: {}}
  load:
    pay: {from: web, to: bank, rate: {constant: 3/s}, dns: {cache: 1s, next_address: 250ms}}
retries:
  duration: 1s
  warmup: 0s
  nodes: {a: {role: manager}}
  services: {web: {ports: ["80:80"], replicas: 0}}
  load:
    users:
      from: outside
      to: "web:80"
      users: 1
      think_time: 600ms
      timeout: 100ms
      retries: {max: 30, backoff: 10s, max_backoff: 1ms, jitter: 10%}
proxy:
  duration: 2s
  warmup: 0s
  nodes: {a: {role: manager}}
  swarm: {}
  services:
    web:
      software: traefik
      ports: ["80:80"]
      calls: [{to: tasks.db, discovery: 1s, active_check: {}, passive_check: {}, retries: {max: 1}, connection: {}}]
    db:
      replicas: 2
      image: {}
      memory: {base: 1M, per_request: 1M}
      restart_policy: {delay: 200ms}
      healthcheck: {test: curl localhost, interval: 1s}
      stop_grace_period: 1s
      update_config: {}
  load:
    users: {from: outside, to: "web:80", rate: {lognormal: {rate: 2/s}}, timeout: 1s, measured: {rate: 2/s, routes: {/a: {}}}}
  faults: [{at: 300ms, kill_task: db.1}]
  operations: [{at: 1s, update: {db: {force: true}}}]
limits:
  duration: 1s
  warmup: 0s
  nodes: {a: {role: manager}}
  services:
    web:
      ports: ["80:80"]
      calls:
        - to: [one, tasks.two]
          discovery: once
          limit: {concurrency: 1, queue: 1, queue_timeout: 200ms, per: backend}
          rate_limit: {rate: 4/s, burst: 2, max_delay: 100ms, per: source}
    one: {work: {io_wait: 700ms, workers: 4, spare_workers: {}}}
    two: {work: {io_wait: 700ms, recycle: {requests: 3}}}
  load: {users: {from: outside, to: "web:80", rate: {constant: 7/s}}}
  faults: [{at: 100ms, degrade_task: one.1, errors: 10%, delay: 100ms}]
channel:
  duration: 2s
  warmup: 0s
  nodes: {a: {role: manager}}
  services: {web: {}, db: {restart_policy: {delay: 500ms}}}
  load:
    calls:
      from: web
      to: tasks.db
      rate: {constant: 2/s}
      timeout: 1s
      connect_timeout: 1s
      dns: {min_interval: 100ms}
      connection: {streams: 2, max_age: 1s, user_timeout: 1s, keepalive: {interval: 400ms}, reconnect: {backoff: 100ms}}
  faults: [{at: 700ms, kill_task: db.1}]
sessions:
  duration: 2s
  warmup: 100ms
  nodes: {a: {role: manager}}
  services: {web: {ports: ["80:80"]}}
  load:
    chat:
      from: outside
      to: "web:80"
      sessions: 1
      session: {first_backoff: 100ms}
      connection:
        keepalive: {interval: 400ms, timeout: 1s}
        reconnect: {delay: 100ms, backoff: 500ms, max_backoff: 10s}
  faults: [{at: 500ms, kill_task: web.1}]
jobs:
  duration: 2s
  warmup: 0s
  nodes: {a: {role: manager}}
  queues: {jobs: {at: broker, redeliver: {after: 500ms}}, mail: {at: broker}}
  services:
    web: {ports: ["80:80"], calls: [{publish: jobs}, {publish: mail}], autoscale: {target: {requests: 10/s}, max: 2}}
    broker: {}
    worker: {consume: jobs, work: {io_wait: 900ms}}
    mailer: {consume: mail, work: {io_wait: 900ms}}
  load: {users: {from: outside, to: "web:80", rate: {constant: 1/s}}}
  faults: [{at: 1500ms, kill_task: worker.1}, {at: 1500ms, kill_task: mailer.1}]
replica_set:
  duration: 2s
  warmup: 0s
  nodes: {a: {role: manager}}
  services: {web: {}, db1: {}, db2: {}}
  replica_sets: {db: {members: [db1, db2], failover: 500ms}}
  load: {writes: {from: web, to: db, rate: {constant: 2/s}, timeout: 1s}}
  faults: [{at: 700ms, kill_task: db1.1}]
transfers:
  duration: 1s
  warmup: 0s
  nodes:
    a: {role: manager, labels: {rack: x}, nic: {bond: {}}}
    b: {labels: {rack: y}, nic: {burst: {baseline: 100Mbit, credit: 10kB}}}
  fabric: {leaf_spine: {}, vlans: {"10": {}}}
  networks: {net: {attachable: true}}
  containers:
    one: {node: a-1, networks: [net]}
    two: {node: b-1, networks: [net], work: {receive_buffer: 9kB}}
    idle: {node: a-1, count: 2, ports: [{target: 7000, count: 2, mode: host}]}
  load:
    copy: {from: one, to: two, bulk: 20kB, write_size: 8kB, flows: 1}
    logs: {from: one, to: two, datagram: 100B, rate: {poisson: 3/s}}
virtual_machines:
  duration: 1s
  warmup: 0s
  nodes: {a: {role: manager, nic: {}}, b: {}}
  hypervisors: {host: {cores: 8, nodes: [a-1]}}
  services: {one: {}, two: {}}
  load: {calls: {from: one, to: two, rate: {constant: 2/s}, request_size: {exponential: {mean: 9kB}}, response_size: {lognormal: {mean: 9kB}}}}
sites:
  duration: 1s
  warmup: 0s
  nodes: {a: {role: manager, count: 2, labels: {site: [x, y]}}}
  fabric: {wan: {label: site, latency: 1ms, rate: 1Gbit}}
  underlay: {vpn: wireguard}
  outside: {load_balancer: {healthcheck: {}}}
  services: {web: {ports: ["80:80"]}}
  load: {users: {from: outside, to: "web:80", rate: {constant: 3/s}, response_size: {uniform: {high: 2kB}}, timeout: 1s}}
  faults:
    - {at: 100ms, link: a-2, loss: 1%, delay: 1ms, rate: 1Mbit, for: 800ms}
    - {at: 100ms, steal: a-1, share: 10%}
    - {at: 100ms, freeze: a-1, for: 10ms}
    - {at: 100ms, slow_disk: a-1, factor: 2}
    - {at: 950ms, flap: a-2, period: 1s, times: 1}
    - {random: a-2, mtbf: 1h, mttr: 1s}
vrrp:
  duration: 1s
  warmup: 0s
  nodes: {a: {role: manager, count: 2, nic: {bond: {}}}}
  outside: {load_balancer: {vrrp: {track_script: [{script: dockerd}]}}}
  services: {web: {ports: ["80:80"]}}
  load: {users: {from: outside, to: "web:80", rate: {constant: 2/s}, timeout: 1s}}
  faults: [{at: 100ms, link_down: a-1, cable: 1}]
cluster_store:
  duration: 1s
  warmup: 0s
  nodes: {a: {count: 2}}
  cluster_store: {kind: consul, nodes: [a-1]}
  networks: {net: {}}
  containers: {one: {node: a-1, networks: [net]}, two: {node: a-2, networks: [net]}}
  load: {calls: {from: one, to: two, rate: {constant: 2/s}, timeout: 1s}}
  faults: [{at: 700ms, crash: a-2}]
