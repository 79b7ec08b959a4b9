# The node is back, so it resets the old connection to its host-mode port.
netsim: 1
duration: 180s
nodes: {node: {role: manager, boot_time: 1s}}
services:
  web: {ports: [{published: 80, target: 80, mode: host}]}
load:
  users: {from: outside, to: "web:80", rate: 1/s, timeout: 1s, connection: {streams: 100}}
faults: [{at: 5s, crash: node-1, for: 5s}]
