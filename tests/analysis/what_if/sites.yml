# Traefik discovers the sites, and no setting names a data store. `wiki` is turned off.
services:
  traefik:
    image: traefik:v3.1
    command: [--providers.swarm]
    ports: ["80:80"]
  shop:
    image: acme/shop:2.1
    depends_on: [postgres]
    deploy:
      replicas: 2
      labels:
        traefik.http.routers.shop.rule: Host(`shop.example.com`)
        traefik.http.services.shop.loadbalancer.server.port: 8000
  blog:
    image: acme/blog:1.0
    deploy:
      replicas: 2
      labels:
        traefik.http.routers.blog.rule: Host(`blog.example.com`)
        traefik.http.services.blog.loadbalancer.server.port: 8000
  wiki:
    image: acme/wiki:1.0
    deploy:
      replicas: 0
      labels:
        traefik.http.routers.wiki.rule: Host(`wiki.example.com`)
        traefik.http.services.wiki.loadbalancer.server.port: 8000
  postgres:
    image: postgres:17
