netsim: 1
nodes: {box: {}}
containers:
  reversed: {node: box-1, ports: ["20-10:20-10"]}
  uneven: {node: box-1, ports: ["1-5:1-6"]}
  high: {node: box-1, ports: ["65535-65536:1-2", {published: 65535, target: 80, count: 2}]}
