# What do the routing mesh, the VIP and encryption cost, and what does macvlan save? Each variant
# changes one choice of the default, except for macvlan, which has neither ports nor VIPs.
#   netsim sweep scenarios/sweeps/network-modes.yaml --out out/modes
sweep:
  scenario: apps/gateway.yaml
  measure: [max_load]
  variants:
    routing mesh, VIP: {}
    host-mode ports:
      services.gateway.ports: [{published: 80, target: 80, mode: host}]
    DNS round robin:
      services.api.endpoint_mode: dnsrr
    encrypted overlay:
      networks.back.encrypted: true
    macvlan:
      networks.back: {driver: macvlan, parent: eth0}
      services.gateway.ports: []
      services.gateway.endpoint_mode: dnsrr
      services.api.endpoint_mode: dnsrr
