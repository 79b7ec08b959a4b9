# Limited by startup and by many short trials: a stack file alone, in which every cost is assumed.
services:
  proxy:
    image: nginx:1.27
    ports: ["80:80"]
    networks: [front]
    depends_on: [app]
    deploy: {replicas: 2}
  app:
    image: example/app:1
    networks: [front, back]
    environment: {DATABASE_HOST: db, REDIS_HOST: cache}
    depends_on: [db, cache]
    deploy: {replicas: 4}
  cache:
    image: redis:7
    networks: [back]
  db:
    image: postgres:17
    networks: [back]
networks:
  front: {driver: overlay}
  back: {driver: overlay}
