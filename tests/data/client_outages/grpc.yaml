# Measured with grpcio 1.86.1, @grpc/grpc-js 1.14.7 and nginx 1.31.1 in network namespaces on one
# Linux host, at least three trials each. The VIP was nftables DNAT, not IPVS. One caller makes a
# call every 250 ms with a deadline of 1 s. validation/clients/outages.py describes the format.
title: gRPC
situations:
  killed:
    description: One of three backends is killed, and withdrawn after 1 s
    scenario:
      netsim: 1
      duration: 60s
      nodes: {node: {role: manager, cores: 4}}
      services: {client: {}, proxy: {}, api: {replicas: 3, work: {cpu: 1ms}}}
      load: {calls: {from: client, to: api, users: 1, think_time: 250ms, timeout: 1s}}
    fault_at: 40s
    script:
      - {after: 0s, do: kill, task: "busiest:api"}
      - {after: 1s, do: withdraw, task: "busiest:api"}
  silent:
    description: One of three backends goes silent, and is withdrawn after 15 s
    scenario:
      netsim: 1
      duration: 1100s
      nodes: {node: {role: manager, cores: 4}}
      services: {client: {}, proxy: {}, api: {replicas: 3, work: {cpu: 1ms}}}
      load: {calls: {from: client, to: api, users: 1, think_time: 250ms, timeout: 1s}}
    fault_at: 10s
    script:
      - {after: 0s, do: silence, task: "busiest:api"}
      - {after: 15s, do: withdraw_without_reset, task: "busiest:api"}
  silent_with_reset:
    description: The same, but the load balancer then resets its connections, as IPVS does
    scenario:
      netsim: 1
      duration: 100s
      nodes: {node: {role: manager, cores: 4}}
      services: {client: {}, proxy: {}, api: {replicas: 3, work: {cpu: 1ms}}}
      load: {calls: {from: client, to: api, users: 1, think_time: 250ms, timeout: 1s}}
    fault_at: 10s
    script:
      - {after: 0s, do: silence, task: "busiest:api"}
      - {after: 15s, do: withdraw, task: "busiest:api"}
  silent_and_next_in_turn:
    description: Other connections have made the silent backend the next in turn
    scenario:
      netsim: 1
      duration: 200s
      nodes: {node: {role: manager, cores: 4}}
      services: {client: {}, proxy: {}, api: {replicas: 3, work: {cpu: 1ms}}}
      load: {others: {from: client, to: api, users: 2, think_time: 2s, start: 1s, connection: {pool: 2}},
             calls: {from: client, to: api, users: 1, think_time: 250ms, timeout: 1s}}
    fault_at: 10s
    script:
      - {after: 0s, do: silence, task: "busiest:api"}
      - {after: 15s, do: withdraw_without_reset, task: "busiest:api"}
  replaced:
    description: The only backend is killed, and a new one starts after 5 s
    scenario:
      netsim: 1
      duration: 100s
      nodes: {node: {role: manager, cores: 4}}
      services: {client: {}, proxy: {}, api: {replicas: 2, work: {cpu: 1ms}}}
      load: {calls: {from: client, to: api, users: 1, think_time: 250ms, timeout: 1s}}
    fault_at: 40s
    spare: [api.2]
    script:
      - {after: 0s, do: kill, task: "api.1"}
      - {after: 0s, do: withdraw, task: "api.1"}
      - {after: 5s, do: announce, task: "api.2"}
  replaced_with_stale_dns:
    description: The same, but DNS returns the old address for 1.5 s
    scenario:
      netsim: 1
      duration: 100s
      nodes: {node: {role: manager, cores: 4}}
      services: {client: {}, proxy: {}, api: {replicas: 2, work: {cpu: 1ms}}}
      load: {calls: {from: client, to: api, users: 1, think_time: 250ms, timeout: 1s}}
    fault_at: 40s
    spare: [api.2]
    script:
      - {after: 0s, do: kill, task: "api.1"}
      # The VIP of this lab was a DNAT rule, not an address that goes with the last task.
      - {after: 1500ms, do: withdraw_without_reset, task: "api.1"}
      - {after: 5s, do: announce, task: "api.2"}
  scaled:
    description: Three backends become six. `fault_at` is the median age of the measured channels
    scenario:
      netsim: 1
      duration: 140s
      warmup: 0s
      nodes: {node: {role: manager, cores: 4}}
      services: {client: {}, proxy: {}, api: {replicas: 6, work: {cpu: 1ms}}}
      load: {calls: {from: client, to: api, users: 1, think_time: 250ms, timeout: 1s}}
    fault_at: 17500ms
    spare: [api.4, api.5, api.6]
    script:
      - {after: 0s, do: announce, task: "api.4"}
      - {after: 0s, do: announce, task: "api.5"}
      - {after: 0s, do: announce, task: "api.6"}
  healthy:
    description: Nothing fails
    scenario:
      netsim: 1
      duration: 10s
      warmup: 0s
      nodes: {node: {role: manager, cores: 4}}
      services: {client: {}, proxy: {}, api: {replicas: 1, work: {cpu: 1ms}}}
      load: {calls: {from: client, to: api, users: 1, think_time: 250ms}}
    fault_at: 0s
rows:
  - {id: grpc/kill/js_dns_rr, situation: killed, measured: [0.76, 1.03, 1.03],
     set: {load.calls.client: grpc-js, load.calls.to: tasks.api, load.calls.client_options: {lb_policy: round_robin}}}
  - {id: grpc/kill/js_vip, situation: killed, measured: [1.09, 1.34, 1.35],
     set: {load.calls.client: grpc-js}}
  - {id: grpc/kill/py_dns_rr, situation: killed, measured: [0.25, 0.25, 0.5],
     set: {load.calls.client: grpcio, load.calls.to: tasks.api, load.calls.client_options: {lb_policy: round_robin}}}
  - {id: grpc/kill/py_ngx_upstream_vip, situation: killed, measured: [0.29, 0.61, 0.77],
     set: {load.calls.client: grpcio, load.calls.to: proxy, services.proxy: {software: nginx, calls: [{to: api, connection: {pool: 32, requests: 1000, order: lifo}}]}}}
  - {id: grpc/kill/py_vip, situation: killed, measured: [0.3, 0.63, 0.94],
     set: {load.calls.client: grpcio}}
  - {id: grpc/long_call_ka10/js, situation: healthy, metric: first_calls, measured: [49.73, 49.92, 50.39],
     set: {load.calls.client: grpc-js, duration: 160s, services.api.work.io_wait: 150s, load.calls.client_options: {keepalive_time: 10s}},
     miss: "The server's limit on pings is not modeled."}
  - {id: grpc/long_call_ka10/py, situation: healthy, metric: first_calls, measured: [140.16, 140.19, 150.02],
     set: {load.calls.client: grpcio, duration: 160s, services.api.work.io_wait: 150s, load.calls.client_options: {keepalive_time: 10s}}}
  - {id: grpc/replace/gap=5/js_dns, situation: replaced, measured: [5.89, 5.92, 7.28],
     set: {load.calls.client: grpc-js, load.calls.to: tasks.api}}
  - {id: grpc/replace/gap=5/js_dns_rr, situation: replaced, measured: [6.02, 7.2, 7.32],
     set: {load.calls.client: grpc-js, load.calls.to: tasks.api, load.calls.client_options: {lb_policy: round_robin}}}
  - {id: grpc/replace/gap=5/names=stale/js_dns, situation: replaced_with_stale_dns, measured: [30.44, 31.02, 32.2],
     set: {load.calls.client: grpc-js, load.calls.to: tasks.api}}
  - {id: grpc/replace/gap=5/names=stale/js_dns_min1, situation: replaced_with_stale_dns, measured: [6.32, 7.09, 8.4],
     set: {load.calls.client: grpc-js, load.calls.to: tasks.api, load.calls.client_options: {dns_min_time_between_resolutions: 1s}}}
  - {id: grpc/replace/gap=5/names=stale/js_dns_rr, situation: replaced_with_stale_dns, measured: [30.46, 30.73, 30.81],
     set: {load.calls.client: grpc-js, load.calls.to: tasks.api, load.calls.client_options: {lb_policy: round_robin}}}
  - {id: grpc/replace/gap=5/names=stale/js_vip, situation: replaced_with_stale_dns, measured: [6.31, 7.32, 9.28],
     set: {load.calls.client: grpc-js}}
  - {id: grpc/replace/gap=5/names=stale/js_vip_maxbackoff1, situation: replaced_with_stale_dns, measured: [5.44, 5.58, 6.19],
     set: {load.calls.client: grpc-js, load.calls.client_options: {max_reconnect_backoff: 1s}}}
  - {id: grpc/replace/gap=5/names=stale/py_dns, situation: replaced_with_stale_dns, measured: [30.33, 30.44, 30.68],
     set: {load.calls.client: grpcio, load.calls.to: tasks.api}}
  - {id: grpc/replace/gap=5/names=stale/py_dns_min1, situation: replaced_with_stale_dns, measured: [7.24, 7.52, 7.86],
     set: {load.calls.client: grpcio, load.calls.to: tasks.api, load.calls.client_options: {dns_min_time_between_resolutions: 1s}}}
  - {id: grpc/replace/gap=5/names=stale/py_dns_rr, situation: replaced_with_stale_dns, measured: [30.21, 30.37, 30.56],
     set: {load.calls.client: grpcio, load.calls.to: tasks.api, load.calls.client_options: {lb_policy: round_robin}}}
  - {id: grpc/replace/gap=5/names=stale/py_vip, situation: replaced_with_stale_dns, measured: [6.21, 6.35, 9.39],
     set: {load.calls.client: grpcio}}
  - {id: grpc/replace/gap=5/names=stale/py_vip_maxbackoff1, situation: replaced_with_stale_dns, measured: [5.42, 5.49, 5.53],
     set: {load.calls.client: grpcio, load.calls.client_options: {max_reconnect_backoff: 1s}}}
  - {id: grpc/replace/gap=5/py_dns, situation: replaced, measured: [5.51, 5.51, 5.77],
     set: {load.calls.client: grpcio, load.calls.to: tasks.api}}
  - {id: grpc/replace/gap=5/py_dns_rr, situation: replaced, measured: [5.69, 5.95, 6.02],
     set: {load.calls.client: grpcio, load.calls.to: tasks.api, load.calls.client_options: {lb_policy: round_robin}}}
  - {id: grpc/scale/js_dns, situation: scaled, metric: first_call_at_new_task, fault_at: 11900ms, longer_than: 120,
     set: {load.calls.client: grpc-js, load.calls.to: tasks.api}}
  - {id: grpc/scale/js_dns_rr, situation: scaled, metric: first_call_at_new_task, fault_at: 11900ms, longer_than: 120,
     set: {load.calls.client: grpc-js, load.calls.to: tasks.api, load.calls.client_options: {lb_policy: round_robin}}}
  - {id: grpc/scale/js_dns_rr_age10, situation: scaled, metric: first_call_at_new_task, fault_at: 11900ms, measured: [14.5, 19.3, 21.5],
     set: {load.calls.client: grpc-js, load.calls.to: tasks.api, load.calls.client_options: {lb_policy: round_robin, max_connection_age: 10s}}}
  - {id: grpc/scale/js_dns_rr_age10_min1, situation: scaled, metric: first_call_at_new_task, fault_at: 11900ms, measured: [2.8, 3.0, 10.7],
     set: {load.calls.client: grpc-js, load.calls.to: tasks.api, load.calls.client_options: {lb_policy: round_robin, dns_min_time_between_resolutions: 1s, max_connection_age: 10s}}}
  - {id: grpc/scale/js_vip, situation: scaled, metric: first_call_at_new_task, fault_at: 11900ms, longer_than: 120,
     set: {load.calls.client: grpc-js}}
  - {id: grpc/scale/js_vip_age10, situation: scaled, metric: first_call_at_new_task, fault_at: 11900ms, measured: [32.7, 35.2, 37.2],
     set: {load.calls.client: grpc-js, load.calls.client_options: {max_connection_age: 10s}},
     miss: "The lab's DNAT probably restarted its round robin at the old backends."}
  - {id: grpc/scale/js_vip_rr, situation: scaled, metric: first_call_at_new_task, fault_at: 11900ms, longer_than: 120,
     set: {load.calls.client: grpc-js, load.calls.client_options: {lb_policy: round_robin}}}
  - {id: grpc/scale/py_dns, situation: scaled, metric: first_call_at_new_task, longer_than: 120,
     set: {load.calls.client: grpcio, load.calls.to: tasks.api}}
  - {id: grpc/scale/py_dns_age10, situation: scaled, metric: first_call_at_new_task, measured: [12.2, 44.0, 80.1],
     set: {load.calls.client: grpcio, load.calls.to: tasks.api, load.calls.client_options: {max_connection_age: 10s}}}
  - {id: grpc/scale/py_dns_rr, situation: scaled, metric: first_call_at_new_task, longer_than: 120,
     set: {load.calls.client: grpcio, load.calls.to: tasks.api, load.calls.client_options: {lb_policy: round_robin}}}
  - {id: grpc/scale/py_dns_rr_age10, situation: scaled, metric: first_call_at_new_task, measured: [11.9, 13.1, 16.5],
     set: {load.calls.client: grpcio, load.calls.to: tasks.api, load.calls.client_options: {lb_policy: round_robin, max_connection_age: 10s}}}
  - {id: grpc/scale/py_dns_rr_age10_min1, situation: scaled, metric: first_call_at_new_task, measured: [0.6, 4.3, 4.8],
     set: {load.calls.client: grpcio, load.calls.to: tasks.api, load.calls.client_options: {lb_policy: round_robin, dns_min_time_between_resolutions: 1s, max_connection_age: 10s}}}
  - {id: grpc/scale/py_ngx_dns, situation: scaled, metric: first_call_at_new_task, longer_than: 120,
     set: {load.calls.client: grpcio, load.calls.to: proxy, services.proxy: {software: nginx, calls: [{to: tasks.api}]}}}
  - {id: grpc/scale/py_ngx_resolve, situation: scaled, metric: first_call_at_new_task, longer_than: 120,
     set: {load.calls.client: grpcio, load.calls.to: proxy, services.proxy: {software: nginx, calls: [{to: tasks.api, discovery: 600s}]}}}
  - {id: grpc/scale/py_ngx_resolve_valid5, situation: scaled, metric: first_call_at_new_task, measured: [1.3, 4.1, 6.2],
     set: {load.calls.client: grpcio, load.calls.to: proxy, services.proxy: {software: nginx, calls: [{to: tasks.api, discovery: 5s}]}}}
  - {id: grpc/scale/py_ngx_upstream_vip, situation: scaled, metric: first_call_at_new_task, measured: [4.6, 4.8, 9.2],
     set: {load.calls.client: grpcio, load.calls.to: proxy, services.proxy: {software: nginx, calls: [{to: api, connection: {pool: 32, requests: 1000, order: lifo}}]}},
     miss: "nginx replaced its upstream connections every few calls, for an unknown reason."}
  - {id: grpc/scale/py_ngx_upstream_vip_ka0, situation: scaled, metric: first_call_at_new_task, measured: [1.0, 1.1, 1.4],
     set: {load.calls.client: grpcio, load.calls.to: proxy, services.proxy: {software: nginx, calls: [{to: api}]}}}
  - {id: grpc/scale/py_ngx_vip, situation: scaled, metric: first_call_at_new_task, measured: [1.1, 1.2, 1.4],
     set: {load.calls.client: grpcio, load.calls.to: proxy, services.proxy: {software: nginx, calls: [{to: api}]}}}
  - {id: grpc/scale/py_vip, situation: scaled, metric: first_call_at_new_task, longer_than: 120,
     set: {load.calls.client: grpcio}}
  - {id: grpc/scale/py_vip_age10, situation: scaled, metric: first_call_at_new_task, measured: [31.2, 33.4, 36.3],
     set: {load.calls.client: grpcio, load.calls.client_options: {max_connection_age: 10s}},
     miss: "The lab's DNAT probably restarted its round robin at the old backends."}
  - {id: grpc/scale/py_vip_rr, situation: scaled, metric: first_call_at_new_task, longer_than: 120,
     set: {load.calls.client: grpcio, load.calls.client_options: {lb_policy: round_robin}}}
  - {id: grpc/silent/js_dns_rr, situation: silent, measured: [947.3, 947.5, 956.1],
     set: {load.calls.client: grpc-js, load.calls.to: tasks.api, load.calls.client_options: {lb_policy: round_robin}}}
  - {id: grpc/silent/js_dns_rr_ka10_5, situation: silent, measured: [10.35, 10.38, 14.78],
     set: {load.calls.client: grpc-js, load.calls.to: tasks.api, duration: 200s, load.calls.client_options: {lb_policy: round_robin, keepalive_time: 10s, keepalive_timeout: 5s}}}
  - {id: grpc/silent/js_vip, situation: silent, measured: [952.2, 956.6, 962.7],
     set: {load.calls.client: grpc-js}}
  - {id: grpc/silent/js_vip_expire, situation: silent_with_reset, measured: [28.95, 28.99, 29.33],
     set: {load.calls.client: grpc-js}}
  - {id: grpc/silent/js_vip_ka10_5, situation: silent, measured: [9.05, 9.7, 14.06],
     set: {load.calls.client: grpc-js, duration: 200s, load.calls.client_options: {keepalive_time: 10s, keepalive_timeout: 5s}}}
  - {id: grpc/silent/names=deadfirst/js_vip_ka10_5, situation: silent_and_next_in_turn, measured: [144.45, 147.3, 147.65],
     set: {load.calls.client: grpc-js, duration: 200s, load.calls.client_options: {keepalive_time: 10s, keepalive_timeout: 5s}}}
  - {id: grpc/silent/names=deadfirst/py_vip_ka10_5, situation: silent_and_next_in_turn, measured: [10.98, 11.5, 12.01],
     set: {load.calls.client: grpcio, duration: 200s, load.calls.client_options: {keepalive_time: 10s, keepalive_timeout: 5s}}}
  - {id: grpc/silent/py_dns_rr, situation: silent, measured: [947.3, 951.8, 953.2],
     set: {load.calls.client: grpcio, load.calls.to: tasks.api, load.calls.client_options: {lb_policy: round_robin}}}
  - {id: grpc/silent/py_dns_rr_ka10_5, situation: silent, measured: [5.89, 6.17, 6.32],
     set: {load.calls.client: grpcio, load.calls.to: tasks.api, duration: 200s, load.calls.client_options: {lb_policy: round_robin, keepalive_time: 10s, keepalive_timeout: 5s}}}
  - {id: grpc/silent/py_ngx_upstream_vip, situation: silent, measured: [14.11, 14.66, 15.31],
     set: {load.calls.client: grpcio, load.calls.to: proxy, services.proxy: {software: nginx, calls: [{to: api, connection: {pool: 32, requests: 1000, order: lifo}, timeout: 1s}], work: {on_disconnect: cancel}}},
     miss: "nginx replaced its upstream connections every few calls, for an unknown reason."}
  - {id: grpc/silent/py_vip, situation: silent, measured: [952.1, 955.6, 956.8],
     set: {load.calls.client: grpcio}}
  - {id: grpc/silent/py_vip_age10, situation: silent, measured: [951.4, 953.6, 961.7],
     set: {load.calls.client: grpcio, load.calls.client_options: {max_connection_age: 10s}}}
  - {id: grpc/silent/py_vip_expire, situation: silent_with_reset, measured: [28.26, 28.96, 29.37],
     set: {load.calls.client: grpcio}}
  - {id: grpc/silent/py_vip_ka10_5, situation: silent, measured: [5.66, 5.79, 5.79],
     set: {load.calls.client: grpcio, duration: 200s, load.calls.client_options: {keepalive_time: 10s, keepalive_timeout: 5s}}}
  - {id: grpc/streams10/js, situation: healthy, metric: first_calls, measured: [6.499, 6.58, 7.5],
     set: {load.calls.client: grpc-js, load.calls.users: 100, load.calls.think_time: 0s, services.api.work.io_wait: 500ms, load.calls.client_options: {max_concurrent_streams: 10}},
     miss: "The client's own time between calls is not modeled."}
  - {id: grpc/streams10/py, situation: healthy, metric: first_calls, measured: [5.0, 5.17, 5.41],
     set: {load.calls.client: grpcio, load.calls.users: 100, load.calls.think_time: 0s, services.api.work.io_wait: 500ms, load.calls.client_options: {max_concurrent_streams: 10}}}
