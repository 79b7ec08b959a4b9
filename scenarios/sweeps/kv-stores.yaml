# The same overlay on Consul, etcd and ZooKeeper, where either the whole store or only its leader
# crashes. Requests continue in every case. The stores differ in how long containers cannot join,
# which depends on elections, and in how soon a dead engine's registration expires.
#   netsim sweep scenarios/sweeps/kv-stores.yaml --out out/stores
sweep:
  scenario: ../failures/kv-overlay.yaml
  vary:
    cluster_store.kind: [consul, etcd, zookeeper]
    faults:
      - [{at: 10s, crash: tier=store, for: 30s}]
      - [{at: 10s, crash: leader, for: 30s}]
  runs: 5
