netsim: 1
nodes: {manager: {role: manager}, worker: {count: 2}}
services: {web: {}}
faults:
  - {at: 1s, link: worker-1, traffic: vxlan, delay: 5ms}
  - {at: 1s, link: worker-1, traffic: icmp, loss: 5%}
