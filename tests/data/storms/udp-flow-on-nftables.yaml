# The flow keeps its old backend for as long as it sends, which the cause must say.
netsim: 1
duration: 180s
swarm: {firewall_backend: nftables, engine: "29.10"}
nodes: {node: {role: manager}}
services:
  logs: {ports: [{published: 514, target: 514, protocol: udp}]}
load:
  syslog: {from: outside, to: "logs:514", datagram: 200B, rate: 2/s}
operations: [{at: 5s, update: {logs: {force: true}}}]
