x-deploy: &d
  replicas: 2
  update_config: {parallelism: 1, delay: 5s}
  resources:
    limits: {cpus: "0.5", memory: 512M}
services:
  edge:
    image: nginx:1.27
    healthcheck: {test: "curl -f localhost", interval: 5s, start_period: 8s}
    ports: ["80:80"]
    depends_on: [tickets]
    networks: [front]
    deploy:
      replicas: 2
      placement: {max_replicas_per_node: 1}
  tickets:
    image: acme/tickets:3
    healthcheck: {test: "curl -f localhost", interval: 5s, start_period: 8s}
    environment:
      DATABASE_URL: postgres://db/t
      PRICING_URL: http://pricing:8080
    networks: [front, back]
    deploy:
      <<: *d
      replicas: 5
  pricing:
    image: acme/pricing:2
    healthcheck: {test: "curl -f localhost", interval: 5s, start_period: 8s}
    networks: [back]
    deploy:
      <<: *d
      replicas: 3
      update_config: {parallelism: 1, delay: 5s, order: start-first}
  db:
    image: postgres:17
    networks: [back]
    volumes: ["pg:/var/lib/postgresql/data"]
networks: {front: {}, back: {}}
volumes: {pg: {}}
