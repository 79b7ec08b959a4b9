netsim: 1
nodes: {m: {role: manager}}
networks: {net: {}}
services:
  web: {networks: [net], ports: ["8080:80"], ipvs: {persistence: 10min, persistence_prefix: 33}}
  api: {networks: [net], ipvs: {persistence: 0s, persistance: 5m}}
load:
  users: {from: outside, to: "web:8080", rate: {poisson: 10/s}}
