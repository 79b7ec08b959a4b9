# Measured against PostgreSQL 18.6, Valkey 9.1.0 and NATS 2.9.10 in network namespaces on one Linux
# host, at least three trials each. The presets name the clients' versions. One caller makes a call
# every 250 ms, directly to the server's address. validation/clients/outages.py describes the format.
title: Pools, Redis and NATS clients
situations:
  killed:
    description: The server is killed and replaced at once
    scenario:
      netsim: 1
      duration: 80s
      nodes: {node: {role: manager, cores: 4}}
      services: {client: {}, db: {replicas: 2, work: {cpu: 1ms}}}
      load: {calls: {from: client, to: tasks.db, users: 1, think_time: 250ms}}
    fault_at: 10s
    spare: [db.2]
    script:
      - {after: 0s, do: kill, task: "db.1"}
      - {after: 0s, do: withdraw, task: "db.1"}
      - {after: 0s, do: announce, task: "db.2"}
  killed_for_5s:
    description: The server is killed and replaced after 5 s
    scenario:
      netsim: 1
      duration: 80s
      nodes: {node: {role: manager, cores: 4}}
      services: {client: {}, db: {replicas: 2, work: {cpu: 1ms}}}
      load: {calls: {from: client, to: tasks.db, users: 1, think_time: 250ms}}
    fault_at: 10s
    spare: [db.2]
    script:
      - {after: 0s, do: kill, task: "db.1"}
      - {after: 5s, do: withdraw, task: "db.1"}
      - {after: 5s, do: announce, task: "db.2"}
  silent:
    description: The server goes silent and is replaced after 15 s
    scenario:
      netsim: 1
      duration: 1130s
      nodes: {node: {role: manager, cores: 4}}
      services: {client: {}, db: {replicas: 2, work: {cpu: 1ms}}}
      load: {calls: {from: client, to: tasks.db, users: 1, think_time: 250ms}}
    fault_at: 10s
    spare: [db.2]
    script:
      - {after: 0s, do: silence, task: "db.1"}
      - {after: 15s, do: withdraw, task: "db.1"}
      - {after: 15s, do: announce, task: "db.2"}
  one_of_three_killed:
    description: The client has a list of three servers, and its connection is young
    scenario:
      netsim: 1
      duration: 400s
      warmup: 0s
      nodes: {node: {role: manager, cores: 4}}
      services: {client: {}, db: {replicas: 3, work: {cpu: 1ms}}}
      load: {calls: {from: client, to: tasks.db, users: 1, think_time: 250ms}}
    fault_at: 12s
    script:
      - {after: 0s, do: kill, task: "busiest:db"}
  one_of_three_silent:
    description: The client has a list of three servers, and its connection is young
    scenario:
      netsim: 1
      duration: 400s
      warmup: 0s
      nodes: {node: {role: manager, cores: 4}}
      services: {client: {}, db: {replicas: 3, work: {cpu: 1ms}}}
      load: {calls: {from: client, to: tasks.db, users: 1, think_time: 250ms}}
    fault_at: 12s
    script:
      - {after: 0s, do: silence, task: "busiest:db"}
rows:
  - {id: nats/kill/js_default, situation: one_of_three_killed, measured: [0.1, 0.2, 0.21],
     set: {load.calls.client: nats}}
  - {id: nats/kill/py_default, situation: one_of_three_killed, measured: [0.18, 0.23, 0.24],
     set: {load.calls.client: nats}}
  - {id: nats/silent/js_default, situation: one_of_three_silent, measured: [352.13, 352.18, 359.96],
     set: {load.calls.client: nats}}
  - {id: nats/silent/js_ping5, situation: one_of_three_silent, measured: [11.37, 11.56, 15.29],
     set: {load.calls.client: nats, load.calls.client_options: {ping_interval: 5s}}}
  - {id: nats/silent/py_default, situation: one_of_three_silent, measured: [349.09, 353.32, 361.16],
     set: {load.calls.client: nats}}
  - {id: nats/silent/py_ping5, situation: one_of_three_silent, measured: [11.54, 11.54, 14.03],
     set: {load.calls.client: nats, load.calls.client_options: {ping_interval: 5s}}}
  - {id: pool/kill/gap=0/asyncpg_default, situation: killed, measured: [0.62, 2.19, 2.5],
     set: {load.calls.client: asyncpg}}
  - {id: pool/kill/gap=0/ioredis_cmd2, situation: killed, measured: [0.49, 0.6, 0.62],
     set: {load.calls.client: ioredis, load.calls.client_options: {commandTimeout: 2s}}}
  - {id: pool/kill/gap=0/ioredis_default, situation: killed, measured: [0.25, 0.58, 0.77],
     set: {load.calls.client: ioredis}}
  - {id: pool/kill/gap=0/noderedis_default, situation: killed, measured: [0.28, 0.58, 0.82],
     set: {load.calls.client: node-redis}}
  - {id: pool/kill/gap=0/pg_default, situation: killed, measured: [0.2, 0.48, 0.55],
     set: {load.calls.client: node-postgres}}
  - {id: pool/kill/gap=0/psycopg_pool_check, situation: killed, measured: [5.0, 6.84, 7.57],
     set: {load.calls.client: psycopg-pool, load.calls.client_options: {check: true}}}
  - {id: pool/kill/gap=0/psycopg_pool_check_n10, situation: killed, measured: [33.34, 38.02, 38.42],
     set: {load.calls.client: psycopg-pool, load.calls.client_options: {check: true, min_size: 10}}}
  - {id: pool/kill/gap=0/psycopg_pool_default, situation: killed, measured: [1.16, 2.42, 2.42],
     set: {load.calls.client: psycopg-pool}}
  - {id: pool/kill/gap=0/redispy_default, situation: killed, measured: [0.61, 1.0, 1.15],
     set: {load.calls.client: redis-py}}
  - {id: pool/kill/gap=0/redispy_from_url, situation: killed, measured: [0.39, 1.29, 2.11],
     set: {load.calls.client: redis-py-url}}
  - {id: pool/kill/gap=0/sqlalchemy_default, situation: killed, measured: [0.53, 1.33, 1.6],
     set: {load.calls.client: sqlalchemy}}
  - {id: pool/kill/gap=0/sqlalchemy_preping, situation: killed, measured: [0.58, 1.28, 1.55],
     set: {load.calls.client: sqlalchemy, load.calls.client_options: {pool_pre_ping: true}}}
  - {id: pool/kill/gap=5/ioredis_cmd2, situation: killed_for_5s, measured: [6.4, 6.57, 8.33],
     set: {load.calls.client: ioredis, load.calls.client_options: {commandTimeout: 2s}}}
  - {id: pool/kill/gap=5/ioredis_default, situation: killed_for_5s, measured: [5.74, 6.33, 6.65],
     set: {load.calls.client: ioredis}}
  - {id: pool/kill/gap=5/noderedis_default, situation: killed_for_5s, measured: [6.59, 6.62, 7.7],
     set: {load.calls.client: node-redis}}
  - {id: pool/kill/gap=5/pg_default, situation: killed_for_5s, measured: [5.75, 6.05, 6.45],
     set: {load.calls.client: node-postgres}}
  - {id: pool/kill/gap=5/psycopg_pool_check, situation: killed_for_5s, measured: [6.61, 8.2, 8.71],
     set: {load.calls.client: psycopg-pool, load.calls.client_options: {check: true}}}
  - {id: pool/kill/gap=5/psycopg_pool_default, situation: killed_for_5s, measured: [5.88, 7.6, 9.9],
     set: {load.calls.client: psycopg-pool}}
  - {id: pool/kill/gap=5/redispy_default, situation: killed_for_5s, measured: [5.81, 6.22, 7.43],
     set: {load.calls.client: redis-py}}
  - {id: pool/kill/gap=5/redispy_from_url, situation: killed_for_5s, measured: [5.83, 6.72, 7.12],
     set: {load.calls.client: redis-py-url}}
  - {id: pool/kill/gap=5/sqlalchemy_default, situation: killed_for_5s, measured: [6.63, 6.8, 7.78],
     set: {load.calls.client: sqlalchemy},
     miss: "Misses by 0.5 s. The lab's machine was busy."}
  - {id: pool/kill/gap=5/sqlalchemy_preping, situation: killed_for_5s, measured: [5.85, 6.65, 7.71],
     set: {load.calls.client: sqlalchemy, load.calls.client_options: {pool_pre_ping: true}}}
  - {id: pool/silent/gap=15/asyncpg_cmd5, situation: silent, measured: [51.57, 51.6, 51.75],
     set: {load.calls.client: asyncpg, load.calls.client_options: {command_timeout: 5s}},
     miss: "asyncpg waits a second time, to cancel the query, and did so on five connections."}
  - {id: pool/silent/gap=15/asyncpg_cmd5_acq2, situation: silent, measured: [21.86, 21.93, 21.97],
     set: {load.calls.client: asyncpg, load.calls.client_options: {command_timeout: 5s, timeout: 2s}},
     miss: "asyncpg waits a second time, to cancel the query."}
  - {id: pool/silent/gap=15/asyncpg_default, situation: silent, measured: [942.83, 942.97, 943.1],
     set: {load.calls.client: asyncpg}}
  - {id: pool/silent/gap=15/ioredis_cmd2, situation: silent, measured: [940.1, 941.79, 948.17],
     set: {load.calls.client: ioredis, load.calls.client_options: {commandTimeout: 2s}}}
  - {id: pool/silent/gap=15/ioredis_default, situation: silent, measured: [940.01, 940.91, 943.8],
     set: {load.calls.client: ioredis}}
  - {id: pool/silent/gap=15/ioredis_socket2, situation: silent, measured: [22.57, 22.82, 22.85],
     set: {load.calls.client: ioredis, load.calls.client_options: {socketTimeout: 2s}}}
  - {id: pool/silent/gap=15/noderedis_default, situation: silent, measured: [941.27, 941.69, 943.8],
     set: {load.calls.client: node-redis}}
  - {id: pool/silent/gap=15/noderedis_socket2, situation: silent, longer_than: 1100,
     set: {load.calls.client: node-redis},
     miss: "socketTimeout closes this client for good. The preset rejects the option."}
  - {id: pool/silent/gap=15/pg_default, situation: silent, measured: [941.71, 941.81, 948.17],
     set: {load.calls.client: node-postgres}}
  - {id: pool/silent/gap=15/pg_keepalive, situation: silent, measured: [941.99, 943.03, 943.8],
     set: {load.calls.client: node-postgres, load.calls.client_options: {keepAlive: true}}}
  - {id: pool/silent/gap=15/pg_query5, situation: silent, measured: [141.59, 141.75, 142.16],
     set: {load.calls.client: node-postgres, load.calls.client_options: {query_timeout: 5s}}}
  - {id: pool/silent/gap=15/pg_query5_ct2, situation: silent, measured: [16.63, 16.77, 16.88],
     set: {load.calls.client: node-postgres, load.calls.client_options: {query_timeout: 5s, connectionTimeoutMillis: 2s}}}
  - {id: pool/silent/gap=15/psycopg_pool_check, situation: silent, longer_than: 1100,
     set: {load.calls.client: psycopg-pool, load.calls.client_options: {check: true}}}
  - {id: pool/silent/gap=15/psycopg_pool_check_n10, situation: silent, longer_than: 1100,
     set: {load.calls.client: psycopg-pool, load.calls.client_options: {check: true, min_size: 10}}}
  - {id: pool/silent/gap=15/psycopg_pool_default, situation: silent, longer_than: 1100,
     set: {load.calls.client: psycopg-pool}}
  - {id: pool/silent/gap=15/psycopg_pool_ka, situation: silent, measured: [18.5, 18.85, 18.88],
     set: {load.calls.client: psycopg-pool, load.calls.client_options: {tcp_user_timeout: 5s, connect_timeout: 2s, keepalives_idle: 2s, keepalives_interval: 1s}}}
  - {id: pool/silent/gap=15/psycopg_pool_ut5_ct2, situation: silent, measured: [23.55, 23.56, 23.57],
     set: {load.calls.client: psycopg-pool, load.calls.client_options: {tcp_user_timeout: 5s, connect_timeout: 2s}}}
  - {id: pool/silent/gap=15/redispy_default, situation: silent, measured: [15.12, 15.34, 15.39],
     set: {load.calls.client: redis-py}}
  - {id: pool/silent/gap=15/redispy_from_url, situation: silent, measured: [15.94, 16.04, 16.08],
     set: {load.calls.client: redis-py-url}}
  - {id: pool/silent/gap=15/redispy_timeout1, situation: silent, measured: [15.44, 15.45, 15.5],
     set: {load.calls.client: redis-py, load.calls.client_options: {socket_timeout: 1s, socket_connect_timeout: 1s}}}
  - {id: pool/silent/gap=15/sqlalchemy_default, situation: silent, measured: [941.62, 941.74, 944.04],
     set: {load.calls.client: sqlalchemy}}
  - {id: pool/silent/gap=15/sqlalchemy_preping, situation: silent, measured: [939.06, 939.68, 940.3],
     set: {load.calls.client: sqlalchemy, load.calls.client_options: {pool_pre_ping: true}}}
  - {id: pool/silent/gap=15/sqlalchemy_preping_ut5, situation: silent, measured: [16.2, 16.23, 16.28],
     set: {load.calls.client: sqlalchemy, load.calls.client_options: {pool_pre_ping: true, tcp_user_timeout: 5s}}}
  - {id: pool/silent/gap=15/sqlalchemy_preping_ut5_ct2, situation: silent, measured: [16.96, 17.0, 17.02],
     set: {load.calls.client: sqlalchemy, load.calls.client_options: {pool_pre_ping: true, tcp_user_timeout: 5s, connect_timeout: 2s}}}
  - {id: pool/silent/gap=15/sqlalchemy_ut5_ct2, situation: silent, measured: [17.18, 17.2, 17.28],
     set: {load.calls.client: sqlalchemy, load.calls.client_options: {tcp_user_timeout: 5s, connect_timeout: 2s}}}
