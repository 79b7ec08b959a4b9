netsim: 1
nodes: {m: {role: manager, count: 2}}
services: {w: {networks: [docker_gwbridge]}}
