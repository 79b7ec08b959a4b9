netsim: 1
nodes: {m: {role: manager}}
networks:
  a: {driver: macvlan, parent: eth0, mode: l2}
  b: {driver: ipvlan, parent: eth0.9, mode: l4}
  c: {driver: overlay, mode: bridge, parent: eth0, icc: false}
  d: {driver: bridge, options: {com.docker.network.bridge.enable_ic: false}}
  e: {driver: bridge, options: {com.docker.network.bridge.gateway_mode_ipv4: isolated}}
  f: {driver: overlay, options: {encapsulation: gre}}
  g: {driver: overlay, options: {com.docker.network.driver.mtu: big, dsr: maybe}}
