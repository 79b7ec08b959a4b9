# Adds nodes, CPU times and load to the services in stack.yml.
# The values that "assumed" lists are estimates. Measure those that matter.
netsim: 1
name: stack
stack: stack.yml
duration: 20s
nodes:
  node: {count: 3, role: manager, cores: 4}
services:
  web:
    work: {cpu: {exponential: {mean: 10ms}}}
    calls:
      - {to: api}                                        # explicit, stack.yml:2: API_URL: api
      - {to: auth}                                       # explicit, stack.yml:2: AUTH_URL: auth
  api:
    work: {cpu: {exponential: {mean: 10ms}}}
  auth:
    work: {cpu: {exponential: {mean: 10ms}}}
load:
  users: {from: outside, to: "web:80", rate: 50/s, connection: {new_share: 50%, reuse_interval: 4s, max_pool: 512}, timeout: 10s}
assumed:  # To confirm a value, delete its entry. Changing it has the same effect.
  nodes.node.count: {value: 3, reason: "nodes are not in the stack file; this is a typical small swarm"}
  nodes.node.cores: {value: 4, range: [2, 16], reason: "nodes are not in the stack file; this is a typical small swarm"}
  services.web.work.cpu: {value: 10ms, range: [300us, 200ms], reason: CPU time per request of a custom application}
  "services.web.calls[0].share": {value: 100%, range: [1%, 100%], reason: one call per request}
  "services.web.calls[1].share": {value: 100%, range: [1%, 100%], reason: one call per request}
  services.api.work.cpu: {value: 10ms, range: [300us, 200ms], reason: CPU time per request of a custom application}
  services.auth.work.cpu: {value: 10ms, range: [300us, 200ms], reason: CPU time per request of a custom application}
  load.users.rate: {value: 50/s, reason: "the load is not in the stack file; port 80 is published"}
  load.users.connection.new_share: {value: 50%, alternatives: [100%, 0%]}

# Checksums. A later import uses them to keep the blocks that you have edited.
# import: head=f8b41bfb nodes=e93e206e services.web=38545881 services.api=ca662a4b services.auth=858101b7
# import: load=660336ce
