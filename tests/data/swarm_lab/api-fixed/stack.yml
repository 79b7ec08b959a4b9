# HAProxy finds the tasks of Node.js by DNS round robin and checks them. Node.js ignores SIGTERM.
services:
  lb:
    image: haproxy:3.0
    ports: ["8080:80"]
    configs: [{source: haproxy, target: /usr/local/etc/haproxy/haproxy.cfg}]
    healthcheck:
      test: [CMD, wget, -qO-, "http://127.0.0.1:80/health"]
      interval: 5s
      start_period: 5s
    deploy:
      update_config:
        order: start-first
  api:
    image: node:20
    command: [node, /srv/server.js]
    configs: [{source: server, target: /srv/server.js}]
    healthcheck:
      test: [CMD, wget, -qO-, "http://127.0.0.1:3000/health"]
      interval: 5s
      start_period: 5s
    deploy:
      replicas: 2
      endpoint_mode: dnsrr
      placement: {constraints: [node.role == worker]}
configs:
  haproxy: {file: ./haproxy.cfg}
  server: {file: ../api/server.js}
