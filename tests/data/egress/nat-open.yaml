# The experiment nat-open of validation/connection_lab.py. A dropped SYN fails its request.
netsim: 1
start: cold
duration: 60s
warmup: 0s
nodes: {node: {role: manager, kernel: "7.3", profile: ports-300.yaml}}
networks: {back: {}}
services: {client: {networks: [back]}}
external: {server: {rtt: 100us, response_time: {constant: 15s}}}
load:
  probe: {from: client, to: server, rate: {constant: 18/s}, connection: new, connect_timeout: 500ms}
