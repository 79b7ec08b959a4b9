netsim: 1
nodes: {m: {role: boss}}
networks: {net: {}}
services:
  web: {networks: [nett], ports: ["80:80"]}
  api: {networks: [net]}
load: {u: {from: web, to: cach, rate: 10/s}}
