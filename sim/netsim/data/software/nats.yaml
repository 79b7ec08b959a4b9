description: NATS
extends: [queue]
commands: [nats-server]
images: [nats]
measured_on: NATS 2.9.10
options:
  primary:
    flags: [--routes, -routes]
    directive: 'routes\s*[=:]?\s*\['
    pattern: '"?(?:nats(?:-route)?://(?:[^@,\s]*@)?)?([\w.-]{1,253})(?:[,"\]].*|:\d.*)?'
    source: https://docs.nats.io/running-a-nats-service/configuration/clustering
driver: nats
replica_set.mode:
  value: forwarding
  source: "documented: any server routes a message to the leader of its JetStream stream"
replica_set.while_unavailable:
  value: fail
  source: "documented: a message that no leader takes is not kept, and its publisher gets an error"
replica_set.failover:
  value: {uniform: {low: 4s, high: 9s}}
  source: "minElectionTimeoutDefault and maxElectionTimeoutDefault in server/raft.go"
replica_set.switchover:
  value: {uniform: {low: 100ms, high: 1s}}
  source: "estimated (low confidence): a leader steps down when its server shuts down"
