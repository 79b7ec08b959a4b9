netsim: 1
nodes: {m: {role: manager}, w: {count: 2, nic: {mtu: 1400}}}
networks: {shop: {}}
services: {web: {mode: global, networks: [shop]}}
