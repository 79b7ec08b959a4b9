netsim: 1
nodes: {m: {role: manager, nic: {rate: 10GB}}}
