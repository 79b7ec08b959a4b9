netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {a: {subnet: 10.5.0.0/24}}
services:
  c: {networks: {a: {ipv4_address: 10.5.0.9}}}
