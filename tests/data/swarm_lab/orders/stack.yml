# gunicorn is in the routing mesh, and gets no SIGTERM from its shell. PostgreSQL can move.
services:
  app:
    image: python:3.13
    command: [sh, -c, "cd /srv && gunicorn --threads 4 --keep-alive 75 --bind 0.0.0.0:8000 app:app"]
    environment: {DATABASE_URL: "postgresql://postgres@db:5432/postgres"}
    ports: ["8080:8000"]
    configs: [{source: app, target: /srv/app.py}]
    stop_grace_period: 3s
    deploy:
      replicas: 2
  db:
    image: postgres:17
    deploy:
      placement: {constraints: [node.role == worker]}
configs:
  app: {file: ./app.py}
