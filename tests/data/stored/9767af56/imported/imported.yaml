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
  users: {from: outside, to: "web:80", rate: 20/s, connection: {new_share: 50%, reuse_interval: 4s, max_pool: 512}, timeout: 10s}
assumed:  # To confirm a value, delete its entry. Changing it has the same effect.
  nodes.node.role: {value: manager, reason: roles are not in the stack file}
  services.web.work.cpu: {value: 10ms, range: [300us, 200ms], reason: CPU time per request of a custom application}
  "services.web.calls[to=api].share": {value: 100%, range: [1%, 100%], reason: one call per request}
  "services.web.calls[to=auth].share": {value: 100%, range: [1%, 100%], reason: one call per request}
  services.api.work.cpu: {value: 10ms, range: [300us, 200ms], reason: CPU time per request of a custom application}
  services.auth.work.cpu: {value: 10ms, range: [300us, 200ms], reason: CPU time per request of a custom application}
  load.users.connection.new_share: {value: 50%, alternatives: [100%, 0%]}

# Checksums. A later import uses them to keep the keys that you have edited.
# import: head=f8b41bfb.bcb8a4ab.2da25cdf.63ae79b0.bd0d986d
# import: nodes=2d4d6dcd.eb31eaad.e0862b60.2bdca703.7502f6ea
# import: services.web=93b0df5d.94c32250.3d402fd2.0399ba59.64bfa8d1.d00643e3.2a81cc85
# import: services.api=ca662a4b.97475bc6.617326bb
# import: services.auth=858101b7.960e1c09.2b0987b7
# import: load=789d8707.245f9771.637ce0e7.c557f492.f74a339d.5e487b58.84da7236
# import: calls=c4556a.e1805d
