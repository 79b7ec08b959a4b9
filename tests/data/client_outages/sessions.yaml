# Measured in network namespaces on one Linux host, with DNAT instead of IPVS, three trials each. The
# presets name the clients' versions. The figures are over all clients of all trials.
title: WebSockets and server-sent events
situations:
  killed:
    description: The server is killed and replaced after 30 s
    scenario: &one_server
      netsim: 1
      duration: 100s
      nodes: {node: {role: manager, cores: 4}}
      services:
        chat: {replicas: 2, ports: ["80:80"]}
        proxy: {software: nginx, ports: ["81:80"], calls: [{to: chat}]}
      load: {clients: {from: outside, to: "chat:80", sessions: 25, client: socket-io}}
    fault_at: 10s
    spare: [chat.2]
    script:
      - {after: 0s, do: kill, task: chat.1}
      - {after: 30s, do: withdraw_without_reset, task: chat.1}
      - {after: 30s, do: announce, task: chat.2}
  silent:
    description: The server goes silent and is replaced after 15 s
    scenario: *one_server
    fault_at: 10s
    spare: [chat.2]
    script:
      - {after: 0s, do: silence, task: chat.1}
      - {after: 15s, do: withdraw_without_reset, task: chat.1}
      - {after: 15s, do: announce, task: chat.2}
  update:
    description: A rolling update of three servers with 120 clients. The figures are counts.
    scenario:
      netsim: 1
      duration: 60s
      nodes: {node: {role: manager, cores: 4}}
      services:
        chat:
          replicas: 3
          ports: ["80:80"]
          image: {shutdown_time: 0s}
          healthcheck: {interval: 5s}
          update_config: {delay: 4s}
      load: {clients: {from: outside, to: "chat:80", sessions: 120, client: socket-io}}
      operations: [{at: 5s, update: {chat: {force: true}}}]
    fault_at: 5s
rows:
  - {id: ws/kill/eventsource/restored, situation: killed, metric: session_restored, measured: [32.12, 33.02, 34.85],
     set: {load.clients.client: eventsource}}
  - {id: ws/kill/eventsource_nginx/stopped, situation: killed, metric: session_loss_noticed, measured: [3.68, 4.11, 5.27],
     set: {load.clients.client: eventsource, load.clients.to: 'proxy:81'}}
  - {id: ws/kill/node_eventsource/restored, situation: killed, metric: session_restored, measured: [32.23, 33.03, 34.86],
     set: {load.clients.client: eventsource}}
  - {id: ws/kill/node_eventsource_nginx/stopped, situation: killed, metric: session_loss_noticed, measured: [3.72, 4.3, 5.27],
     set: {load.clients.client: eventsource, load.clients.to: 'proxy:81'}}
  - {id: ws/kill/sio/restored, situation: killed, metric: session_restored, measured: [31.12, 34.98, 35.82],
     set: {load.clients.client: socket-io}}
  - {id: ws/kill/sio_d5_max30/restored, situation: killed, metric: session_restored, measured: [31.12, 39.45, 60.51],
     set: {load.clients.client: socket-io, load.clients.client_options: {reconnectionDelay: 5s, reconnectionDelayMax: 30s}}}
  - {id: ws/kill/websockets/restored, situation: killed, metric: session_restored, measured: [33.2, 35.22, 38.38],
     set: {load.clients.client: websockets}}
  - {id: ws/update/start-first, situation: update, metric: most_sessions_at_a_task, measured: [55, 55, 55],
     set: {services.chat.update_config.order: start-first}}
  - {id: ws/update/stop-first, situation: update, metric: most_sessions_at_a_task, measured: [75, 75, 75],
     set: {services.chat.update_config.order: stop-first}}
  - {id: ws/silent/eventsource/noticed, situation: silent, metric: session_loss_noticed, measured: [68.47, 69.72, 69.77],
     set: {load.clients.client: eventsource}}
  - {id: ws/silent/eventsource/restored, situation: silent, metric: session_restored, measured: [71.73, 73.13, 73.41],
     set: {load.clients.client: eventsource}}
  - {id: ws/silent/eventsource_nginx/noticed, situation: silent, metric: session_loss_noticed, measured: [58.52, 59.36, 60.92],
     set: {load.clients.client: eventsource, load.clients.to: 'proxy:81'}}
  - {id: ws/silent/eventsource_nginx/restored, situation: silent, metric: session_restored, measured: [61.9, 62.96, 64.25],
     set: {load.clients.client: eventsource, load.clients.to: 'proxy:81'}}
  - {id: ws/silent/node_eventsource/noticed, situation: silent, metric: session_loss_noticed, measured: [65.85, 69.72, 69.87],
     set: {load.clients.client: eventsource}}
  - {id: ws/silent/node_eventsource/restored, situation: silent, metric: session_restored, measured: [68.96, 73.12, 73.7],
     set: {load.clients.client: eventsource}}
  - {id: ws/silent/node_eventsource_nginx/noticed, situation: silent, metric: session_loss_noticed, measured: [56.67, 59.36, 61.04],
     set: {load.clients.client: eventsource, load.clients.to: 'proxy:81'}}
  - {id: ws/silent/node_eventsource_nginx/restored, situation: silent, metric: session_restored, measured: [61.29, 62.92, 64.28],
     set: {load.clients.client: eventsource, load.clients.to: 'proxy:81'}}
  - {id: ws/silent/node_websocket/noticed, situation: silent, metric: session_loss_noticed, measured: [59.79, 60.22, 61.06],
     set: {load.clients.client: node-websocket}}
  - {id: ws/silent/sio/noticed, situation: silent, metric: session_loss_noticed, measured: [20.61, 32.84, 44.89],
     set: {load.clients.client: socket-io}}
  - {id: ws/silent/sio/restored, situation: silent, metric: session_restored, measured: [21.78, 35.25, 46.3],
     set: {load.clients.client: socket-io}}
  - {id: ws/silent/sio_5_3/noticed, situation: silent, metric: session_loss_noticed, measured: [2.97, 5.44, 7.92],
     set: {load.clients.client: socket-io, load.clients.client_options: {pingInterval: 5s, pingTimeout: 3s}}}
  - {id: ws/silent/sio_5_3/restored, situation: silent, metric: session_restored, measured: [26.0, 30.06, 34.07],
     set: {load.clients.client: socket-io, load.clients.client_options: {pingInterval: 5s, pingTimeout: 3s}}}
  - {id: ws/silent/websockets/noticed, situation: silent, metric: session_loss_noticed, measured: [30.01, 39.56, 51.23],
     set: {load.clients.client: websockets}}
  - {id: ws/silent/websockets/restored, situation: silent, metric: session_restored, measured: [30.19, 40.43, 51.36],
     set: {load.clients.client: websockets}}
  - {id: ws/silent/websockets_5_5/noticed, situation: silent, metric: session_loss_noticed, measured: [15.02, 17.48, 21.15],
     set: {load.clients.client: websockets, load.clients.client_options: {ping_interval: 5s, ping_timeout: 5s}}}
  - {id: ws/silent/websockets_5_5/restored, situation: silent, metric: session_restored, measured: [15.76, 18.04, 29.94],
     set: {load.clients.client: websockets, load.clients.client_options: {ping_interval: 5s, ping_timeout: 5s}}}
  - {id: ws/silent/websockets_5_5_close1/noticed, situation: silent, metric: session_loss_noticed, measured: [6.02, 8.46, 10.99],
     set: {load.clients.client: websockets, load.clients.client_options: {ping_interval: 5s, ping_timeout: 5s, close_timeout: 1s}}}
  - {id: ws/silent/websockets_5_5_close1/restored, situation: silent, metric: session_restored, measured: [16.91, 20.85, 26.71],
     set: {load.clients.client: websockets, load.clients.client_options: {ping_interval: 5s, ping_timeout: 5s, close_timeout: 1s}}}
  - {id: ws/silent/ws/noticed, situation: silent, metric: session_loss_noticed, longer_than: 416,
     set: {load.clients.client: ws, duration: 430s}}
