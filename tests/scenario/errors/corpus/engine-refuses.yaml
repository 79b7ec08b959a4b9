netsim: 1
swarm: {engine: 20.10}
nodes: {m: {role: manager}, w: {engine: "28.5"}}
networks:
  small: {driver: bridge, subnet: 10.1.0.0/31}
  one: {driver: macvlan, parent: eth0, subnet: 10.2.0.0/24}
  two: {driver: macvlan, parent: eth0, subnet: 10.3.0.0/24}
services: {web: {healthcheck: {interval: 9s, start_period: 9s, start_interval: 2s}}}
