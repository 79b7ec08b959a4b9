netsim: 1
nodes: {m: {role: manager}}
networks: {net: {}}
services: {web: {networks: [net], replicas: many}}
load: {u: {from: web.3, to: web, rate: 10/s}}
