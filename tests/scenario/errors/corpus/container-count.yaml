netsim: 1
nodes: {box: {}}
networks: {a: {driver: bridge, subnet: 10.9.0.0/24}, b: {driver: bridge}}
containers:
  game: {node: box-1, count: 3, networks: {a: {ipv4_address: 10.9.0.5}}}
  admin: {node: box-1, networks: [a], links: [game], calls: [{to: game.4}]}
operations: [{at: 1s, connect: {game: b}}]
