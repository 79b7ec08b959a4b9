# The other stack. netsim does not see it.
services:
  traefik:
    image: traefik:v3.7
    command: [--providers.swarm.exposedByDefault=false, "--entrypoints.web.address=:80", --global.checkNewVersion=false]
    ports: ["80:80"]
    networks: [public]
    volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro"]
networks:
  public: {name: public}
