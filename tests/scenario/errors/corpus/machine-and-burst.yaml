netsim: 1
nodes:
  m: {role: manager, machine: aws/t3.medum}
  n: {machine: 7}
  k: {nic: {burst: {baseline: 100Mbit, credit: 5TiB}, pps: 1000}}
  j: {nic: {burst: {credit: 1GB}}}
fabric: {alpha: 0}
hypervisors: {h: {cores: 4, nodes: [m-1], nic: {rate: 1}}}
