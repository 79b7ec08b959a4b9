netsim: 1
nodes: {m: {role: manager}}
networks:
  a: {driver: macvlan, parent: eth0}
  b: {driver: ipvlan, parent: eth0}
  c: {driver: macvlan, parent: eth1}
  d: {driver: ipvlan, parent: eth0.5000}
  e: {driver: macvlan, parent: eth0.7, mode: passthru}
  f: {driver: macvlan, parent: eth0.7}
