# Two drains of its node use up the restarts of web.
netsim: 1
nodes: {node: {count: 3, role: manager}}
services:
  web: {ports: ["80:80"], restart_policy: {max_attempts: 1}}
load:
  users: {from: outside, to: "web:80", rate: 10/s}
