netsim: 1
nodes: {box: {}}
containers:
  media: {node: box-1, ports: ["10-20:10-20", "15-25:15-25"]}
  other: {node: box-1, ports: ["25:80", "25:80/udp"]}
  game: {node: box-1, count: 3, ports: ["80:80"]}
