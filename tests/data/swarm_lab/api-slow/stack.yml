# Like api, but Node.js waits 4 s before it listens, so the first check of a new task always fails.
services:
  lb:
    image: haproxy:3.0
    ports: ["8080:80"]
    configs: [{source: haproxy, target: /usr/local/etc/haproxy/haproxy.cfg}]
  api:
    image: node:20
    command: [node, /srv/server.js]
    configs: [{source: server, target: /srv/server.js}]
    deploy:
      replicas: 2
      endpoint_mode: dnsrr
      placement: {constraints: [node.role == worker]}
configs:
  haproxy: {file: ../api/haproxy.cfg}
  server: {file: ./server.js}
