# Traefik on each manager, in host mode, polls for the tasks of gunicorn and keeps connections to them.
services:
  proxy:
    image: traefik:v3.7
    command:
      - --providers.swarm.exposedByDefault=false
      - --entrypoints.web.address=:80
      - --global.checkNewVersion=false
      - --log.level=INFO
    ports: [{target: 80, published: 8080, mode: host}]
    volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro"]
    deploy:
      mode: global
      placement: {constraints: [node.role == manager]}
  app:
    image: python:3.13
    command: [gunicorn, --chdir, /srv, --threads, "8", --bind, "0.0.0.0:8000", "app:app"]
    environment: {REDIS_URL: "redis://cache:6379"}
    configs: [{source: app, target: /srv/app.py}]
    healthcheck:
      test: [CMD, wget, -qO-, "http://127.0.0.1:8000/health"]
      interval: 5s
      start_period: 10s
    deploy:
      replicas: 3
      labels:
        - traefik.enable=true
        - traefik.http.routers.app.rule=PathPrefix(`/`)
        - traefik.http.services.app.loadbalancer.server.port=8000
        - traefik.swarm.lbswarm=true
  cache:
    image: redis:8
configs:
  app: {file: ./app.py}
