# nginx calls the VIP of a synchronous gunicorn. Each has one task.
services:
  front:
    image: nginx:1.26
    ports: ["8081:80"]
    configs: [{source: nginx, target: /etc/nginx/nginx.conf}]
    deploy:
      update_config:
        order: start-first
    healthcheck:
      test: ["CMD", "bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/80"]
      interval: 5s
      start_period: 60s
  tickets:
    image: python:3.13
    command: [gunicorn, --chdir, /srv, --workers, "2", --bind, "0.0.0.0:8000", "app:app"]
    configs: [{source: app, target: /srv/app.py}]
    deploy:
      update_config:
        order: start-first
    healthcheck:
      test: ["CMD", "python3", "-Sc", "import socket; s = socket.create_connection(('127.0.0.1', 8000)); s.send(b'OPTIONS / HTTP/1.0\\r\\n\\r\\n'); s.recv(1)"]
      interval: 5s
      start_period: 60s
configs:
  nginx: {file: ./nginx.conf}
  app: {file: ./app.py}
