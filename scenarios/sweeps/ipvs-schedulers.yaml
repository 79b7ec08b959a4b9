# What would another IPVS scheduler gain on uneven nodes? Docker itself always uses rr, which fills
# the small nodes first. IPVS balances connections, so lc gains little if clients keep theirs.
#   netsim sweep scenarios/sweeps/ipvs-schedulers.yaml --out out/schedulers
sweep:
  scenario: apps/uneven-nodes.yaml
  measure: [max_load]
  variants:
    rr (Docker): {}
    lc: {services.api.ipvs: {scheduler: lc}}
    wrr by cores: {services.api.ipvs: {scheduler: wrr, weights: cores}}
    wlc by cores: {services.api.ipvs: {scheduler: wlc, weights: cores}}
    sed by cores: {services.api.ipvs: {scheduler: sed, weights: cores}}
    rr, kept connections: {load.users.connection: {pool: 1000}}
    lc, kept connections: {load.users.connection: {pool: 1000}, services.api.ipvs: {scheduler: lc}}
