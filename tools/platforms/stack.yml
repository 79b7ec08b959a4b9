# The café's shop, with too little CPU for its load.
version: "3.8"
services:
  web:
    image: example/shop:1.4
    ports: ["80:8000"]
    deploy:
      replicas: 1
      resources:
        limits: {cpus: "0.5"}
