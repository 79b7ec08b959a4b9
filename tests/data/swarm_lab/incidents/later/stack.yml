# Three paths from the manager to two tasks whose requests take 8 s, which is less than a stopping
# dockerd allows: Traefik to their addresses, nginx to their VIP, and the routing mesh.
services:
  proxy:
    image: traefik:v3.7
    command:
      - --providers.swarm=true
      - --providers.swarm.exposedByDefault=false
      - --providers.swarm.network=lab_default
      - --entrypoints.web.address=:80
      - --global.checkNewVersion=false
    ports: [{target: 80, published: 8080, mode: host}]
    volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro"]
    deploy:
      placement: {constraints: [node.role == manager]}
  front:
    image: nginx:1.26
    ports: [{target: 80, published: 8081, mode: host}]
    configs: [{source: front, target: /etc/nginx/nginx.conf}]
    deploy:
      placement: {constraints: [node.role == manager]}
  report:
    image: node:20
    command: [node, /srv/server.js]
    environment: {WAIT_MS: 8000}
    ports: ["8082:3000"]
    configs: [{source: server, target: /srv/server.js}]
    stop_grace_period: 1m
    deploy:
      mode: global
      placement: {constraints: [node.role == worker]}
      labels:
        - traefik.enable=true
        - traefik.http.routers.report.rule=PathPrefix(`/`)
        - traefik.http.services.report.loadbalancer.server.port=3000
configs:
  front: {file: ./front.conf}
  server: {file: ./server.js}
