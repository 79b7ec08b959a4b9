# HAProxy keeps connections to the VIP of gunicorn, which has slow requests and starts first.
services:
  lb:
    image: haproxy:3.0
    ports: ["8080:80"]
    configs: [{source: haproxy, target: /usr/local/etc/haproxy/haproxy.cfg}]
    stop_grace_period: 5s
    deploy:
      replicas: 2
      placement: {constraints: [node.role == worker]}
  app:
    image: python:3.13
    command: [gunicorn, --chdir, /srv, --threads, "16", --keep-alive, "75", --bind, "0.0.0.0:8000", "app:app"]
    environment: {REDIS_URL: "redis://cache:6379"}
    configs: [{source: app, target: /srv/app.py}]
    stop_grace_period: 5s
    deploy:
      replicas: 2
      update_config: {order: start-first}
      placement: {constraints: [node.role == worker]}
  cache:
    image: redis:8
    deploy:
      placement: {constraints: [node.role == manager]}
configs:
  haproxy: {file: ./haproxy.cfg}
  app: {file: ./app.py}
