# nginx on each node, in host mode, keeps connections to the VIP of Node.js, which has no health check.
services:
  web:
    image: nginx:1.26
    ports: [{target: 80, published: 8080, mode: host}]
    configs: [{source: nginx, target: /etc/nginx/nginx.conf}]
    deploy:
      mode: global
  api:
    image: node:20
    command: [node, /srv/server.js]
    configs: [{source: server, target: /srv/server.js}]
    stop_grace_period: 2s
    deploy:
      replicas: 2
      update_config: {parallelism: 2}
      placement: {constraints: [node.role == worker]}
configs:
  nginx: {file: ./nginx.conf}
  server: {file: ../api/server.js}
