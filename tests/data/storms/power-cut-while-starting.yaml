# The new task has started, but is not yet healthy, when its node loses power for a moment.
netsim: 1
duration: 40s
nodes: {node: {role: manager, boot_time: 1s}}
services:
  web: {ports: ["80:80"], healthcheck: {interval: 10s}}
load:
  users: {from: outside, to: "web:80", rate: 5/s, timeout: 1s}
operations: [{at: 1s, scale: {web: 2}}]
faults: [{at: 6s, crash: node-1, for: 1s}]
