# Measured by validation/clients/measure_ipvs_outages.py through IPVS in user-mode Linux 6.1, with grpcio 1.86.1,
# SQLAlchemy 2.1.10, psycopg 3.3.11 and PostgreSQL 15, three trials each. `predicted` was simulated
# before the measurement. validation/clients/outages.py describes the format.
title: Through real IPVS
situations:
  replaced_after_5s:
    description: The only backend goes silent, and IPVS gets a new one after 5 s
    scenario: &scenario
      netsim: 1
      duration: 100s
      nodes: {node: {role: manager, cores: 4}}
      services: {client: {}, api: {replicas: 2, work: {cpu: 1ms}}}
      load: {calls: {from: client, to: api, users: 1, think_time: 250ms}}
    fault_at: 10s
    spare: [api.2]
    script:
      - {after: 0s, do: silence, task: api.1}
      - {after: 5s, do: announce, task: api.2}
      - {after: 5s, do: withdraw, task: api.1}
  replaced_after_15s:
    description: The only backend goes silent, and IPVS gets a new one after 15 s
    scenario: *scenario
    fault_at: 10s
    spare: [api.2]
    script:
      - {after: 0s, do: silence, task: api.1}
      - {after: 15s, do: announce, task: api.2}
      - {after: 15s, do: withdraw, task: api.1}
  replaced_after_30s:
    description: The only backend goes silent, and IPVS gets a new one after 30 s
    scenario: *scenario
    fault_at: 10s
    spare: [api.2]
    script:
      - {after: 0s, do: silence, task: api.1}
      - {after: 30s, do: announce, task: api.2}
      - {after: 30s, do: withdraw, task: api.1}
rows:
  - {id: ipvs/grpcio/default/5s, situation: replaced_after_5s, predicted: 6.7, measured: [8.0, 8.3, 10.8],
     set: {load.calls.client: grpcio, load.calls.timeout: 1s},
     miss: "The guest was slow, so its retransmission timeout was probably above 200 ms."}
  - {id: ipvs/grpcio/default/15s, situation: replaced_after_15s, predicted: 26.0, measured: [16.1, 16.2, 16.8],
     set: {load.calls.client: grpcio, load.calls.timeout: 1s},
     miss: "The retransmission that netsim expects at 13 s came just after the removal."}
  - {id: ipvs/grpcio/default/30s, situation: replaced_after_30s, predicted: 51.3, measured: [31.1, 58.7, 58.7],
     set: {load.calls.client: grpcio, load.calls.timeout: 1s}}
  - {id: ipvs/grpcio/tuned/5s, situation: replaced_after_5s, predicted: 5.7, measured: [6.2, 6.3, 6.9],
     set: {load.calls.client: grpcio, load.calls.timeout: 1s, load.calls.client_options: {keepalive_time: 10s, keepalive_timeout: 5s}}}
  - {id: ipvs/grpcio/tuned/15s, situation: replaced_after_15s, predicted: 18.2, measured: [16.2, 17.0, 18.2],
     set: {load.calls.client: grpcio, load.calls.timeout: 1s, load.calls.client_options: {keepalive_time: 10s, keepalive_timeout: 5s}}}
  - {id: ipvs/grpcio/tuned/30s, situation: replaced_after_30s, predicted: 34.5, measured: [32.0, 32.7, 34.1],
     set: {load.calls.client: grpcio, load.calls.timeout: 1s, load.calls.client_options: {keepalive_time: 10s, keepalive_timeout: 5s}}}
  - {id: ipvs/sqlalchemy/default/5s, situation: replaced_after_5s, predicted: 6.7, measured: [8.7, 9.3, 10.9],
     set: {load.calls.client: sqlalchemy},
     miss: "The guest was slow, so its retransmission timeout was probably above 200 ms."}
  - {id: ipvs/sqlalchemy/default/15s, situation: replaced_after_15s, predicted: 26.0, measured: [29.3, 29.6, 30.6],
     set: {load.calls.client: sqlalchemy}}
  - {id: ipvs/sqlalchemy/default/30s, situation: replaced_after_30s, predicted: 51.6, measured: [31.4, 56.5, 56.9],
     set: {load.calls.client: sqlalchemy}}
  - {id: ipvs/sqlalchemy/tuned/5s, situation: replaced_after_5s, predicted: 5.7, measured: [7.0, 7.6, 8.4],
     set: {load.calls.client: sqlalchemy, load.calls.client_options: {tcp_user_timeout: 5s, connect_timeout: 2s}},
     miss: "The guest was slow, and a new connection to PostgreSQL took time."}
  - {id: ipvs/sqlalchemy/tuned/15s, situation: replaced_after_15s, predicted: 15.7, measured: [15.6, 17.4, 20.0],
     set: {load.calls.client: sqlalchemy, load.calls.client_options: {tcp_user_timeout: 5s, connect_timeout: 2s}}}
  - {id: ipvs/sqlalchemy/tuned/30s, situation: replaced_after_30s, predicted: 30.5, measured: [31.3, 31.7, 40.2],
     set: {load.calls.client: sqlalchemy, load.calls.client_options: {tcp_user_timeout: 5s, connect_timeout: 2s}}}
