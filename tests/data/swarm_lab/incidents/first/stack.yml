# Three paths from the manager to worker-1 (node-2): Traefik to one of two tasks, nginx to a pinned
# task, and the routing mesh to one of two tasks whose requests take 20 s. No task can move.
services:
  proxy:
    image: traefik:v3.7
    command:
      - --providers.swarm=true
      - --providers.swarm.exposedByDefault=false
      - --entrypoints.web.address=:80
      - --global.checkNewVersion=false
    ports: [{target: 80, published: 8080, mode: host}]
    volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro"]
    deploy:
      placement: {constraints: [node.role == manager]}
  api:
    image: nginx:1.26
    configs: [{source: static, target: /etc/nginx/nginx.conf}]
    deploy:
      replicas: 2
      placement: {constraints: [node.role == worker], max_replicas_per_node: 1}
      labels:
        - traefik.enable=true
        - traefik.http.routers.api.rule=PathPrefix(`/`)
        - traefik.http.services.api.loadbalancer.server.port=80
  front:
    image: nginx:1.26
    ports: [{target: 80, published: 8081, mode: host}]
    configs: [{source: front, target: /etc/nginx/nginx.conf}]
    deploy:
      placement: {constraints: [node.role == manager]}
  store:
    image: nginx:1.26
    configs: [{source: static, target: /etc/nginx/nginx.conf}]
    deploy:
      placement: {constraints: [node.hostname == node-2]}
  export:
    image: node:20
    command: [node, /srv/server.js]
    environment: {WAIT_MS: 20000}
    ports: ["8082:3000"]
    configs: [{source: server, target: /srv/server.js}]
    stop_grace_period: 2m
    deploy:
      mode: global
      placement: {constraints: [node.role == worker]}
configs:
  static: {file: ./static.conf}
  front: {file: ./front.conf}
  server: {file: ./server.js}
