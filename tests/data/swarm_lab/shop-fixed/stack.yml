# nginx opens a connection per request to the VIP of gunicorn. Each worker keeps one to PostgreSQL.
services:
  web:
    image: nginx:1.26
    ports: ["8080:80"]
    configs: [{source: nginx, target: /etc/nginx/nginx.conf}]
    healthcheck:
      test: [CMD, wget, -qO-, "http://127.0.0.1:80/health"]
      interval: 5s
      start_period: 5s
    deploy:
      replicas: 2
      placement: {constraints: [node.role == worker]}
  app:
    image: python:3.13
    command: [gunicorn, --chdir, /srv, --workers, "2", --bind, "0.0.0.0:8000", "app:app"]
    environment: {DATABASE_URL: "postgresql://postgres@db:5432/postgres"}
    configs: [{source: app, target: /srv/app.py}]
    healthcheck:
      test: [CMD, wget, -qO-, "http://127.0.0.1:8000/health"]
      interval: 5s
      start_period: 6s
    deploy:
      replicas: 2
      placement: {constraints: [node.role == worker]}
  db:
    image: postgres:17
    volumes: ["data:/var/lib/postgresql/data"]
    deploy:
      placement: {constraints: [node.hostname == node-4]}
volumes:
  data: {}
configs:
  nginx: {file: ./nginx.conf}
  app: {file: ./app.py}
