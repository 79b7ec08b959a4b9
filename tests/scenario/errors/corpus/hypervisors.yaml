netsim: 1
nodes: {m: {role: manager, cores: 2}, n: {count: 3, cores: 2}}
hypervisors: {lab: {cores: 2, nodes: [n-*]}, b: {cores: 2, nodes: [n-2, m-9, k-*]}, m-1: {cores: 1, nodes: []}}
