# Node.js in the routing mesh. An update replaces both tasks at once.
services:
  notes:
    image: node:20
    command: [node, /srv/server.js]
    ports: ["8082:3000"]
    configs: [{source: server, target: /srv/server.js}]
    deploy:
      replicas: 2
      update_config:
        parallelism: 2
configs:
  server: {file: ./server.js}
