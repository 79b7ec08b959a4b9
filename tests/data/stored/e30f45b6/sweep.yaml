# Pools behind a VIP reach only a few tasks. Which change gives the highest max load?
#   netsim sweep scenarios/sweeps/hot-spot.yaml --out out/hot-spot
sweep:
  scenario: apps/pooled-calls.yaml
  measure: [max_load]
  variants:
    kept connections: {}
    renewed connections:
      services.web.calls: [{to: api, client: aiohttp, connection: {max_age: 5s}}]
    dnsrr:
      services.api.endpoint_mode: dnsrr
    nftables:
      swarm: {engine: "29.10", firewall_backend: nftables}
    proxy:
      services.web.calls: [{to: proxy, client: aiohttp}]
      services.proxy.replicas: 2
