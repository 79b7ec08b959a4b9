# A Traefik in another stack finds the only task of gunicorn by its labels.
services:
  wiki:
    image: python:3.13
    command: [gunicorn, --chdir, /srv, --threads, "4", --bind, "0.0.0.0:5000", "app:app"]
    configs: [{source: app, target: /srv/app.py}]
    networks: [public]
    deploy:
      labels:
        - traefik.enable=true
        - traefik.http.routers.wiki.rule=PathPrefix(`/`)
        - traefik.http.services.wiki.loadbalancer.server.port=5000
networks:
  public: {external: true}
configs:
  app: {file: ./app.py}
