# An experiment fails a member of a store under several clients. A case is EXPERIMENT.CLIENT.
versions:
  docker: 20.10.24
  servers: >-
    Valkey 9.1.0, MongoDB 8.3.7, Patroni 4.1.6 with PostgreSQL 18.6, etcd 3.4.16, MariaDB 10.11.19
    with Galera 26.4.23, RabbitMQ 4.2.5, NATS 2.9.10, HAProxy 2.6.12
  python: >-
    redis-py 8.2.1, PyMongo 4.20.3, psycopg 3.3.11, psycopg_pool 3.3.4, asyncpg 0.32.0,
    SQLAlchemy 2.1.10, PyMySQL 1.2.4, aio-pika 10.2.1, nats-py 2.17.0
  node: >-
    Node.js 20, ioredis 6.2.0, node-redis 6.4.0, mongodb 7.10.1, mysql2 3.27.0,
    amqp-connection-manager 5.0.0, nats.js 3.4.0, etcd3 1.1.2

# Each store in a scenario: the `software` of its members, its set, and the software of its voters.
stores:
  cluster: {member: redis, size: 6, set: {software: redis-cluster}}
  sentinel: {member: redis, voter: sentinel, set: {software: sentinel}}
  mongo: {member: mongodb, set: {software: mongodb}}
  patroni: {member: patroni, voter: etcd, set: {software: patroni}}
  galera: {member: mariadb, set: {software: galera}}
  rabbit: {member: rabbitmq, image: {shutdown_time: 100ms}, set: {software: rabbitmq}}
  nats: {member: nats, set: {software: nats}}
  etcd: {member: etcd, set: {software: etcd}}

# HAProxy's call, as `servers` configures it.
proxies:
  role: &proxy
    connect_timeout: 4s
    timeout: 30m
    retries: {max: 2}
    active_check: {interval: 3s, timeout: 3s, failures: 3, successes: 2, interval_from: end,
                   closes_connections: true}
  writer: &writer
    <<: *proxy
    algorithm: first
    active_check: {interval: 2s, timeout: 2s, failures: 3, successes: 2, interval_from: end}
  closing_writer:
    <<: *writer
    active_check: {interval: 2s, timeout: 2s, failures: 3, successes: 2, interval_from: end,
                   closes_connections: true}
  amqp:
    <<: *writer
    active_check: {interval: 5s, timeout: 4s, failures: 3, successes: 2, interval_from: end}

# Each client as a call. It is a function in files/clients.py, or in clients.js if it starts with js_.
# It lists the lost member first. With `first`, it lists that member first instead (0 is the primary).
clients:
  rc_py: {call: {client: redis-py}}
  js_rc_ioredis: {call: {client: ioredis}}
  js_rc_ioredis_cure: {call: &ioredis {client: ioredis, client_options: {socketTimeout: 2s, connectTimeout: 2s}}}
  js_rc_noderedis: {call: {client: node-redis}}
  rs_py: {call: {client: redis-py-sentinel}}
  js_rs_ioredis: {call: {client: ioredis}}
  js_rs_ioredis_cure: {call: *ioredis}
  js_rs_noderedis: {call: {client: node-redis}}
  js_rs_noderedis_last: {call: {client: node-redis}, reverses_voters: true}
  mg_py: {call: {client: pymongo}}
  mg_py_cure: {call: {client: pymongo, client_options: {heartbeatFrequencyMS: 2000, connectTimeoutMS: 2000}}}
  mg_py_majority: {call: {client: pymongo, client_options: {w: majority}}}
  mg_py_read: {call: {client: pymongo, confirmations: 1}}  # netsim sends reads to the primary.
  js_mg: {call: {client: mongodb-node}}
  pg_ha_sqla: {call: {client: sqlalchemy}, proxy: role}
  pg_asyncpg: {call: {client: asyncpg}}
  pg_asyncpg_cure: {call: {client: asyncpg, client_options: {command_timeout: 5s, timeout: 2s}}}
  pg_pool_cure:
    call:
      client: psycopg-pool
      client_options: {tcp_user_timeout: 5s, connect_timeout: 2s, keepalives_idle: 2s, keepalives_interval: 1s}
  pg_new: {call: {client: psycopg, connection: new}}
  my_ha_writer: {call: {client: sqlalchemy}, proxy: writer}
  my_ha_writer_cure: {call: {client: sqlalchemy}, proxy: closing_writer}
  my_ha_other: {call: {client: sqlalchemy}, proxy: writer, first: 0}
  js_my_cluster: {call: {client: mysql2-cluster}}
  mq_ha_leader: {call: {client: aio-pika}, proxy: amqp}
  mq_classic: {call: {client: aio-pika}, first: 1, set: {software_options: {queue_type: classic}}}
  js_mq_leader: {call: {client: amqp-connection-manager}}
  js_mq_follower: {call: {client: amqp-connection-manager}, victim: 1}  # Its queue's leader survives.
  nt_other: {call: &nats {client: nats, client_options: {noRandomize: true}, timeout: 5s}, first: 2}
  nt_own_cure: {call: {<<: *nats, client_options: {noRandomize: true, ping_interval: 5s}}}
  js_nt_own: {call: *nats}
  js_etcd: {call: {client: etcd3-node}}

# `victim` is the member that fails (default 0, the primary), and `watch_s` how long clients go on.
recorded:
  cluster-crash: {store: cluster, event: crash, clients: [rc_py, js_rc_ioredis, js_rc_ioredis_cure, js_rc_noderedis]}
  cluster-drain: {store: cluster, event: drain, clients: [js_rc_noderedis]}
  sentinel-crash:
    {store: sentinel, event: crash, options: {down_after_ms: 5000},
     clients: [rs_py, js_rs_ioredis_cure, js_rs_noderedis, js_rs_noderedis_last]}
  sentinel-drain: {store: sentinel, event: drain, options: {down_after_ms: 5000}, clients: [js_rs_ioredis]}
  sentinel-kill: {store: sentinel, event: kill, options: {down_after_ms: 30000}, clients: [rs_py]}
  mongo-crash: {store: mongo, event: crash, clients: [mg_py, mg_py_cure]}
  mongo-secondary: {store: mongo, event: crash, victim: 1, watch_s: 50, clients: [mg_py, mg_py_read]}
  mongo-drain: {store: mongo, event: drain, watch_s: 25, clients: [mg_py]}
  mongo-arbiter: {store: mongo, event: crash, victim: 1, watch_s: 40, has_arbiter: true, clients: [mg_py, mg_py_majority]}
  patroni-crash: {store: patroni, event: crash, clients: [pg_ha_sqla, pg_asyncpg, pg_asyncpg_cure, pg_pool_cure]}
  patroni-replica: {store: patroni, event: crash, victim: 1, watch_s: 50, clients: [pg_ha_sqla, pg_new]}
  patroni-drain: {store: patroni, event: drain, watch_s: 50, clients: [pg_ha_sqla, pg_asyncpg]}
  # The leader kept its role, but needed 17 to 22 s to start on the busy machine.
  patroni-kill: {store: patroni, event: kill, watch_s: 50, startup_s: 19, clients: [pg_ha_sqla]}
  galera-crash: {store: galera, event: crash, clients: [my_ha_writer, my_ha_writer_cure, js_my_cluster]}
  galera-drain: {store: galera, event: drain, watch_s: 40, clients: [my_ha_writer]}
  rabbit-crash: {store: rabbit, event: crash, watch_s: 220, clients: [mq_ha_leader, mq_classic, js_mq_leader, js_mq_follower]}
  nats-crash: {store: nats, event: crash, clients: [nt_other, js_nt_own]}
  etcd-follower: {store: etcd, event: crash, victim: 1, clients: [js_etcd]}

# Why netsim disagrees with a case.
misses:
  sentinel-drain.js_rs_ioredis: >-
    The real client waited out its connect timeout at the address of the stopped primary.
  nats-swarm-partition.nt_other: In most runs, but not in the trial, Swarm evicts a healthy node.
  mongo-swarm-update.mg_py: &quiesce >-
    Writes stalled for 4.5 s when Swarm killed the old primary, 10 s after its SIGTERM.
  mongo-swarm-update.js_mg: *quiesce
  nats-swarm-update.nt_other: &few >-
    netsim fails a few requests at each of the three stops, and the rule counts from the first to the last.
  nats-swarm-update.js_nt_own: *few
  nats-swarm-follower.nt_other: &return >-
    After the partition, the stream lost its leader again and again. Swarm had evicted a healthy node.
  nats-swarm-follower.nt_own_cure: *return

# These were chosen after the model was finished, and all were predicted before any was measured.
drawn:
  nats-swarm-crash: {store: nats, event: crash, on_swarm: true, clients: [nt_other, nt_own_cure, js_nt_own]}
  nats-swarm-partition: {store: nats, event: partition, on_swarm: true, clients: [nt_other, js_nt_own]}
  mongo-swarm-update: {store: mongo, event: update, on_swarm: true, watch_s: 100, clients: [mg_py, js_mg]}
  cluster-kill: {store: cluster, event: kill, watch_s: 50, clients: [rc_py, js_rc_ioredis]}
  rabbit-drain: {store: rabbit, event: drain, watch_s: 50, clients: [js_mq_leader, mq_ha_leader]}
  galera-backup: {store: galera, event: crash, victim: 1, watch_s: 40, clients: [my_ha_other]}
  etcd-drain: {store: etcd, event: drain, watch_s: 40, clients: [js_etcd]}
  nats-drain: {store: nats, event: drain, watch_s: 40, clients: [js_nt_own]}
  patroni-leader: {store: patroni, event: crash, clients: [pg_new]}

# The second blind set, after the corrections that the first led to.
redrawn:
  nats-swarm-update: {store: nats, event: update, on_swarm: true, watch_s: 80, clients: [nt_other, js_nt_own]}
  nats-swarm-follower: {store: nats, event: partition, victim: 1, on_swarm: true, watch_s: 60, clients: [nt_other, nt_own_cure]}
  mongo-swarm-crash: {store: mongo, event: crash, on_swarm: true, watch_s: 55, clients: [js_mg, mg_py_majority]}
  etcd-leader: {store: etcd, event: crash, watch_s: 40, clients: [js_etcd]}
  cluster-replica: {store: cluster, event: crash, victim: 3, watch_s: 30, clients: [rc_py]}
  cluster-stop: {store: cluster, event: drain, watch_s: 45, clients: [rc_py, js_rc_ioredis]}
  galera-stop: {store: galera, event: drain, watch_s: 35, clients: [js_my_cluster, my_ha_writer_cure]}
  patroni-stop: {store: patroni, event: drain, watch_s: 35, clients: [pg_new, pg_pool_cure]}
  sentinel-restart: {store: sentinel, event: kill, options: {down_after_ms: 30000}, watch_s: 45, clients: [js_rs_ioredis]}
