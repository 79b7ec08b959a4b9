# nginx calls the VIP of a synchronous gunicorn. Each has one task.
services:
  front:
    image: nginx:1.26
    ports: ["8081:80"]
    configs: [{source: nginx, target: /etc/nginx/nginx.conf}]
  tickets:
    image: python:3.13
    command: [gunicorn, --chdir, /srv, --workers, "2", --bind, "0.0.0.0:8000", "app:app"]
    configs: [{source: app, target: /srv/app.py}]
configs:
  nginx: {file: ./nginx.conf}
  app: {file: ./app.py}
