netsim: 1
nodes: {m: {role: manager, count: 2}}
networks:
  lan: {driver: macvlan, parent: eth0, subnet: 10.5.0.0/24}
  any: {driver: bridge}
services:
  web: {networks: {lan: {ipv4_address: 10.5.0.20}}}
containers:
  a: {node: m-1, networks: {lan: {ipv4_address: 10.6.0.9}}}
  b: {node: m-1, networks: {lan: {ipv4_address: 10.5.0.1}}}
  c: {node: m-1, networks: {lan: {ipv4_address: 10.5.0.9}}}
  d: {node: m-2, networks: {lan: {ipv4_address: 10.5.0.9}}}
  e: {node: m-2, networks: {any: {ipv4_address: 10.5.0.9}}}
