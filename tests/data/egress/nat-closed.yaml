# The experiment nat-closed of validation/connection_lab.py. A dropped SYN fails its request.
netsim: 1
start: cold
duration: 180s
warmup: 0s
nodes: {node: {role: manager, kernel: "6.1", profile: ports-1000.yaml}}
networks: {back: {}}
services: {client: {networks: [back]}}
external: {server: {rtt: 100us, response_time: {constant: 100ms}}}
load:
  probe: {from: client, to: server, rate: {constant: 7/s}, connection: new, connect_timeout: 500ms}
