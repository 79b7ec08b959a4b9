# Measured against MongoDB 8.3.7, Valkey 9.1.0, Patroni 4.1.5, etcd 3.4.16 and RabbitMQ 4.2.5 in
# network namespaces on one Linux host, at least three trials each. One caller makes a write every
# 250 ms. validation/clients/outages.py describes the format.
title: Replica sets
situations:
  killed:
    description: The primary's process is killed and not restarted
    scenario: &swarm
      netsim: 1
      duration: 60s
      nodes: {manager: {role: manager}, data: {count: 3}}
      services:
        client: {placement: {constraints: [node.role == manager]}}
        db1:
          endpoint_mode: dnsrr  # The lab had no IPVS.
          placement: {constraints: [node.hostname == data-1]}
          restart_policy: {condition: none}
          image: {shutdown_time: 100ms}
        db2: {placement: {constraints: [node.hostname == data-2]}}
        db3: {placement: {constraints: [node.hostname == data-3]}}
      replica_sets: {db: {members: [db1, db2, db3]}}
      load: {calls: {from: client, to: db, users: 1, think_time: 250ms}}
      faults: [{at: 10s, kill_task: db1}]
    fault_at: 10s
  silent:
    description: The primary's node crashes
    scenario: {<<: *swarm, faults: [{at: 10s, crash: data-1}]}
    fault_at: 10s
  stopped:
    description: The primary gets SIGTERM
    scenario: {<<: *swarm, faults: [], operations: [{at: 10s, scale: {db1: 0}}]}
    fault_at: 10s
  secondary_silent:
    description: A secondary's node crashes
    scenario: {<<: *swarm, faults: [{at: 10s, crash: data-3}]}
    fault_at: 10s
rows:
  - {id: etcd/kill/http, situation: killed, metric: promotion,
     measured: [1.82, 1.83, 2.48],
     set: {replica_sets.db.software: etcd, load: {}}}
  - {id: etcd/silent/http, situation: silent, metric: promotion,
     measured: [1.12, 1.44, 1.52],
     set: {replica_sets.db.software: etcd, load: {}}}
  - {id: mongo/kill/(promotion), situation: killed, metric: promotion,
     measured: [10.4, 10.56, 11.41],
     set: {replica_sets.db.software: mongodb, load: {}}}
  - {id: mongo/kill/js_default, situation: killed,
     measured: [10.81, 10.96, 11.8],
     set: {replica_sets.db.software: mongodb, load.calls.client: mongodb-node}}
  - {id: mongo/kill/py_default, situation: killed,
     measured: [10.77, 10.96, 11.79],
     set: {replica_sets.db.software: mongodb, load.calls.client: pymongo}}
  - {id: mongo/secondary/js_default, situation: secondary_silent,
     measured: [0.13, 0.28, 0.32],
     set: {replica_sets.db.software: mongodb, load.calls.client: mongodb-node}}
  - {id: mongo/secondary/py_default, situation: secondary_silent,
     measured: [0.1, 0.13, 0.13],
     set: {replica_sets.db.software: mongodb, load.calls.client: pymongo}}
  - {id: mongo/silent/(promotion), situation: silent, metric: promotion,
     measured: [10.79, 11.69, 21.22],
     set: {replica_sets.db.software: mongodb, load: {}}}
  - {id: mongo/silent/js_default, situation: silent,
     measured: [32.89, 34.33, 36.82],
     set: {replica_sets.db.software: mongodb, load.calls.client: mongodb-node}}
  - {id: mongo/silent/js_hb2_ct2, situation: silent,
     measured: [17.34, 17.49, 23.09],
     set: {replica_sets.db.software: mongodb, load.calls.client: mongodb-node,
           load.calls.client_options: {heartbeatFrequencyMS: 2000, connectTimeoutMS: 2000}}}
  - {id: mongo/silent/py_default, situation: silent,
     measured: [21.49, 26.43, 30.13],
     set: {replica_sets.db.software: mongodb, load.calls.client: pymongo}}
  - {id: mongo/silent/py_hb2_ct2, situation: silent,
     measured: [17.34, 18.3, 23.09],
     set: {replica_sets.db.software: mongodb, load.calls.client: pymongo,
           load.calls.client_options: {heartbeatFrequencyMS: 2000, connectTimeoutMS: 2000}}}
  - {id: mongo/silent/py_noretry, situation: silent,
     measured: [21.49, 29.12, 30.23],
     set: {replica_sets.db.software: mongodb, load.calls.client: pymongo,
           load.calls.client_options: {retryWrites: false}}}
  - {id: mongo/silent/py_w1_hb2_ct2, situation: silent,
     measured: [10.69, 12.3, 21.18],
     set: {replica_sets.db.software: mongodb, load.calls.client: pymongo,
           load.calls.client_options: {w: 1, heartbeatFrequencyMS: 2000, connectTimeoutMS: 2000}}}
  - {id: mongo/term/(promotion), situation: stopped, metric: promotion,
     measured: [0.49, 1.08, 1.61],
     set: {replica_sets.db.software: mongodb, load: {}}}
  - {id: mongo/term/js_default, situation: stopped, metric: outage_after_stop,
     measured: [0.95, 1.86, 2.12],
     set: {replica_sets.db.software: mongodb, load.calls.client: mongodb-node}}
  - {id: mongo/term/py_default, situation: stopped, metric: outage_after_stop,
     measured: [0.95, 2.0, 2.15],
     set: {replica_sets.db.software: mongodb, load.calls.client: pymongo}}
  - {id: mongo/term/py_noretry, situation: stopped, metric: outage_after_stop,
     measured: [0.95, 1.86, 2.0],
     set: {replica_sets.db.software: mongodb, load.calls.client: pymongo,
           load.calls.client_options: {retryWrites: false}}}
  - {id: patroni/kill/(promotion), situation: killed, metric: promotion,
     measured: [22.06, 23.32, 30.51],
     set: {replica_sets.db.software: patroni, load: {}}}
  - {id: patroni/kill/sqlalchemy_default, situation: killed,
     measured: [22.63, 23.31, 30.6],
     set: {replica_sets.db.software: patroni, load.calls.client: sqlalchemy}}
  - {id: patroni/kill/ttl=20/5/5/(promotion), situation: killed, metric: promotion,
     measured: [19.13, 21.32, 21.56],
     set: {replica_sets.db.software: patroni,
           replica_sets.db.software_options: {ttl: 20, loop_wait: 5}, load: {}}}
  - {id: patroni/kill/ttl=20/5/5/sqlalchemy_default, situation: killed,
     measured: [19.54, 21.31, 21.61],
     set: {replica_sets.db.software: patroni,
           replica_sets.db.software_options: {ttl: 20, loop_wait: 5},
           load.calls.client: sqlalchemy}}
  - {id: patroni/silent/(promotion), situation: silent, metric: promotion,
     measured: [26.71, 28.88, 31.8],
     set: {replica_sets.db.software: patroni, load: {}}}
  - {id: patroni/silent/psycopg_new_ct2, situation: silent,
     measured: [27.23, 31.55, 38.21],
     set: {replica_sets.db.software: patroni, load.calls.client: psycopg,
           load.calls.client_options: {connect_timeout: 2s}}}
  - {id: patroni/silent/psycopg_new_default, situation: silent,
     measured: [129.97, 130.2, 130.26],
     set: {replica_sets.db.software: patroni, load.calls.client: psycopg, duration: 163s}}
  - {id: patroni/silent/sqlalchemy_default, situation: silent,
     longer_than: 161,
     set: {replica_sets.db.software: patroni, load.calls.client: sqlalchemy, duration: 197s}}
  - {id: patroni/silent/sqlalchemy_ut5, situation: silent,
     measured: [37.57, 43.98, 47.98],
     set: {replica_sets.db.software: patroni, load.calls.client: sqlalchemy,
           load.calls.client_options: {tcp_user_timeout: 5s}, duration: 72s},
     miss: "libpq tries the dead host first for every new connection, also after the promotion.
       In Swarm, its name is gone by then."}
  - {id: patroni/silent/sqlalchemy_ut5_ct2, situation: silent,
     measured: [28.4, 32.29, 35.72],
     set: {replica_sets.db.software: patroni, load.calls.client: sqlalchemy,
           load.calls.client_options: {tcp_user_timeout: 5s, connect_timeout: 2s}}}
  - {id: patroni/term/(promotion), situation: stopped, metric: promotion,
     measured: [4.94, 6.12, 9.04],
     set: {replica_sets.db.software: patroni, load: {}}}
  - {id: patroni/term/sqlalchemy_default, situation: stopped, metric: outage_after_stop,
     measured: [4.95, 6.34, 9.01],
     set: {replica_sets.db.software: patroni, load.calls.client: sqlalchemy}}
  - {id: quorum/kill/pika, situation: killed, metric: promotion,
     measured: [0.18, 0.5, 0.77],
     set: {replica_sets.db.software: rabbitmq, load: {}}}
  - {id: quorum/silent/pika, situation: silent, metric: promotion,
     measured: [5.94, 6.1, 8.39],
     set: {replica_sets.db.software: rabbitmq, load: {}}}
  - {id: sentinel/kill/(promotion), situation: killed, metric: promotion,
     measured: [30.44, 30.76, 31.07],
     set: {replica_sets.db.software: sentinel, load: {}}}
  - {id: sentinel/kill/down=5/(promotion), situation: killed, metric: promotion,
     measured: [5.45, 5.66, 7.56],
     set: {replica_sets.db.software: sentinel,
           replica_sets.db.software_options: {down_after_ms: 5000}, load: {}}}
  - {id: sentinel/kill/down=5/ioredis_default, situation: killed,
     measured: [5.71, 7.4, 9.97],
     set: {replica_sets.db.software: sentinel,
           replica_sets.db.software_options: {down_after_ms: 5000}, load.calls.client: ioredis}}
  - {id: sentinel/kill/down=5/names=1/(promotion), situation: killed, metric: promotion,
     measured: [5.53, 6.12, 6.5],
     set: {replica_sets.db.software: sentinel,
           replica_sets.db.software_options: {down_after_ms: 5000}, load: {}}}
  - {id: sentinel/kill/down=5/names=1/ioredis_default, situation: killed,
     measured: [5.9, 7.95, 8.61],
     set: {replica_sets.db.software: sentinel,
           replica_sets.db.software_options: {down_after_ms: 5000}, load.calls.client: ioredis}}
  - {id: sentinel/kill/down=5/names=1/noderedis_default, situation: killed,
     measured: [8.8, 9.94, 10.31],
     set: {replica_sets.db.software: sentinel,
           replica_sets.db.software_options: {down_after_ms: 5000},
           load.calls.client: node-redis}}
  - {id: sentinel/kill/down=5/names=1/py_default, situation: killed,
     measured: [5.91, 7.17, 7.71],
     set: {replica_sets.db.software: sentinel,
           replica_sets.db.software_options: {down_after_ms: 5000},
           load.calls.client: redis-py-sentinel}}
  - {id: sentinel/kill/down=5/noderedis_default, situation: killed,
     measured: [9.21, 9.9, 10.43],
     set: {replica_sets.db.software: sentinel,
           replica_sets.db.software_options: {down_after_ms: 5000},
           load.calls.client: node-redis}}
  - {id: sentinel/kill/down=5/py_default, situation: killed,
     measured: [5.83, 6.31, 7.87],
     set: {replica_sets.db.software: sentinel,
           replica_sets.db.software_options: {down_after_ms: 5000},
           load.calls.client: redis-py-sentinel}}
  - {id: sentinel/kill/ioredis_default, situation: killed,
     measured: [32.27, 35.52, 36.58],
     set: {replica_sets.db.software: sentinel, load.calls.client: ioredis}}
  - {id: sentinel/kill/noderedis_default, situation: killed,
     measured: [35.04, 36.42, 36.57],
     set: {replica_sets.db.software: sentinel, load.calls.client: node-redis}}
  - {id: sentinel/kill/py_default, situation: killed,
     measured: [31.38, 31.44, 32.54],
     set: {replica_sets.db.software: sentinel, load.calls.client: redis-py-sentinel}}
  - {id: sentinel/silent/(promotion), situation: silent, metric: promotion,
     measured: [31.09, 31.61, 33.17],
     set: {replica_sets.db.software: sentinel, load: {}}}
  - {id: sentinel/silent/down=5/(promotion), situation: silent, metric: promotion,
     measured: [5.63, 6.14, 6.17],
     set: {replica_sets.db.software: sentinel,
           replica_sets.db.software_options: {down_after_ms: 5000}, load: {}}}
  - {id: sentinel/silent/down=5/ioredis_cmd2, situation: silent,
     measured: [942.55, 944.42, 945.24],
     set: {replica_sets.db.software: sentinel,
           replica_sets.db.software_options: {down_after_ms: 5000}, load.calls.client: ioredis,
           load.calls.client_options: {commandTimeout: 2s}, duration: 1059s}}
  - {id: sentinel/silent/down=5/ioredis_default, situation: silent,
     measured: [940.82, 944.26, 944.28],
     set: {replica_sets.db.software: sentinel,
           replica_sets.db.software_options: {down_after_ms: 5000}, load.calls.client: ioredis,
           duration: 1058s}}
  - {id: sentinel/silent/down=5/ioredis_detector, situation: silent,
     measured: [8.61, 10.28, 10.43],
     set: {replica_sets.db.software: sentinel,
           replica_sets.db.software_options: {down_after_ms: 5000}, load.calls.client: ioredis,
           load.calls.client_options: {failoverDetector: true}}}
  - {id: sentinel/silent/down=5/ioredis_detector_deadfirst, situation: silent,
     measured: [18.17, 19.56, 19.82],
     set: {replica_sets.db.software: sentinel,
           replica_sets.db.software_options: {down_after_ms: 5000}, load.calls.client: ioredis,
           load.calls.client_options: {failoverDetector: true}},
     miss: "The client first waits 10 s for the dead Sentinel. The row's scenario has no
       Sentinels."}
  - {id: sentinel/silent/down=5/ioredis_socket2, situation: silent,
     measured: [22.46, 22.56, 22.58],
     set: {replica_sets.db.software: sentinel,
           replica_sets.db.software_options: {down_after_ms: 5000}, load.calls.client: ioredis,
           load.calls.client_options: {socketTimeout: 2s}},
     miss: "The real client spends a second connect timeout of 10 s, probably on the dead
       Sentinel."}
  - {id: sentinel/silent/down=5/ioredis_socket2_ct2, situation: silent,
     measured: [6.53, 8.75, 10.32],
     set: {replica_sets.db.software: sentinel,
           replica_sets.db.software_options: {down_after_ms: 5000}, load.calls.client: ioredis,
           load.calls.client_options: {socketTimeout: 2s, connectTimeout: 2s}}}
  - {id: sentinel/silent/down=5/noderedis_default, situation: silent,
     measured: [8.54, 9.97, 10.34],
     set: {replica_sets.db.software: sentinel,
           replica_sets.db.software_options: {down_after_ms: 5000},
           load.calls.client: node-redis}}
  - {id: sentinel/silent/down=5/py_default, situation: silent,
     measured: [10.64, 10.73, 10.74],
     set: {replica_sets.db.software: sentinel,
           replica_sets.db.software_options: {down_after_ms: 5000},
           load.calls.client: redis-py-sentinel}}
  - {id: sentinel/silent/down=5/py_default_deadfirst, situation: silent,
     measured: [10.36, 10.38, 10.45],
     set: {replica_sets.db.software: sentinel,
           replica_sets.db.software_options: {down_after_ms: 5000},
           load.calls.client: redis-py-sentinel}}
  - {id: sentinel/silent/down=5/py_timeout1, situation: silent,
     measured: [6.47, 7.67, 7.73],
     set: {replica_sets.db.software: sentinel,
           replica_sets.db.software_options: {down_after_ms: 5000},
           load.calls.client: redis-py-sentinel,
           load.calls.client_options: {socket_timeout: 1s, socket_connect_timeout: 1s}}}
  - {id: sentinel/silent/down=5/py_timeout1_deadfirst, situation: silent,
     measured: [6.09, 7.41, 7.48],
     set: {replica_sets.db.software: sentinel,
           replica_sets.db.software_options: {down_after_ms: 5000},
           load.calls.client: redis-py-sentinel,
           load.calls.client_options: {socket_timeout: 1s, socket_connect_timeout: 1s}}}
  - {id: sentinel/silent/ioredis_cmd2, situation: silent,
     longer_than: 61,
     set: {replica_sets.db.software: sentinel, load.calls.client: ioredis,
           load.calls.client_options: {commandTimeout: 2s}, duration: 87s}}
  - {id: sentinel/silent/ioredis_default, situation: silent,
     longer_than: 61,
     set: {replica_sets.db.software: sentinel, load.calls.client: ioredis, duration: 87s}}
  - {id: sentinel/silent/ioredis_detector, situation: silent,
     measured: [35.72, 35.93, 40.07],
     set: {replica_sets.db.software: sentinel, load.calls.client: ioredis,
           load.calls.client_options: {failoverDetector: true}}}
  - {id: sentinel/silent/ioredis_detector_deadfirst, situation: silent,
     measured: [45.65, 45.82, 47.75],
     set: {replica_sets.db.software: sentinel, load.calls.client: ioredis,
           load.calls.client_options: {failoverDetector: true}, duration: 72s},
     miss: "The client first waits 10 s for the dead Sentinel. The row's scenario has no
       Sentinels."}
  - {id: sentinel/silent/ioredis_socket2, situation: silent,
     measured: [33.2, 34.19, 35.93],
     set: {replica_sets.db.software: sentinel, load.calls.client: ioredis,
           load.calls.client_options: {socketTimeout: 2s}}}
  - {id: sentinel/silent/ioredis_socket2_ct2, situation: silent,
     measured: [40.16, 40.19, 40.5],
     set: {replica_sets.db.software: sentinel, load.calls.client: ioredis,
           load.calls.client_options: {socketTimeout: 2s, connectTimeout: 2s}}}
  - {id: sentinel/silent/noderedis_default, situation: silent,
     measured: [34.82, 35.68, 39.84],
     set: {replica_sets.db.software: sentinel, load.calls.client: node-redis}}
  - {id: sentinel/silent/py_default, situation: silent,
     measured: [32.28, 32.56, 34.19],
     set: {replica_sets.db.software: sentinel, load.calls.client: redis-py-sentinel}}
  - {id: sentinel/silent/py_default_deadfirst, situation: silent,
     measured: [32.37, 36.8, 37.49],
     set: {replica_sets.db.software: sentinel, load.calls.client: redis-py-sentinel}}
  - {id: sentinel/silent/py_timeout1, situation: silent,
     measured: [32.38, 32.86, 33.17],
     set: {replica_sets.db.software: sentinel, load.calls.client: redis-py-sentinel,
           load.calls.client_options: {socket_timeout: 1s, socket_connect_timeout: 1s}}}
  - {id: sentinel/silent/py_timeout1_deadfirst, situation: silent,
     measured: [32.27, 32.47, 33.22],
     set: {replica_sets.db.software: sentinel, load.calls.client: redis-py-sentinel,
           load.calls.client_options: {socket_timeout: 1s, socket_connect_timeout: 1s}}}
