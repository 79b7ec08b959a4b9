# The same overlay on each of the three stores, all of which or only the leader of which dies: requests go on in every case;
# how long nobody can join differs by the store's elections, and how soon a dead engine is forgotten by its expiry.
#   netsim sweep scenarios/sweeps/kv-stores.yaml --out out/stores
sweep:
  scenario: ../kv-overlay.yaml
  vary:
    cluster_store.kind: [consul, etcd, zookeeper]
    faults:
      - [{at: 10s, crash: tier=store, for: 30s}]
      - [{at: 10s, crash: leader, for: 30s}]
  runs: 5
