# A stack file in which api names a database that it cannot reach. It is never simulated.
services:
  api:
    image: example/orders
    ports: ["80:80"]
    environment: {DATABASE_URL: "postgres://db/orders"}
    networks: [front]
  db: {image: postgres:17, networks: [data]}
networks: {front: {}, data: {}}
