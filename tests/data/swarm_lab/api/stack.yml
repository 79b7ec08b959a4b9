# HAProxy finds the tasks of Node.js by DNS round robin and checks them. Node.js ignores SIGTERM.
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
  haproxy: {file: ./haproxy.cfg}
  server: {file: ./server.js}
