netsim: 1
nodes: {m: {role: manager, count: 2, labels: {rack: [a, b]}}}
fabric: {rate: 40Gbit, leaf_spine: {spines: 2, uplink: 40Gbit}}
hypervisors: {fabric: {cores: 4, nodes: [m-1]}}
