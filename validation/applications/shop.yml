# The stack for shop.py. It uses dnsrr and host-mode ports, so it runs on kernels without IPVS.
version: "3.8"
x-app: &app
  image: shop/app:1
  command: [/usr/bin/python3, /app/shop.py]
  volumes: ["/usr:/usr:ro", "/lib:/lib:ro", "/lib64:/lib64:ro", "${APP}:/app:ro"]
  networks: [back]

services:
  web:
    <<: *app
    environment: {ROLE: web, API: "http://tasks.api:8000"}
    ports: [{target: 8000, published: 8080, mode: host}]
    deploy: {mode: global, endpoint_mode: dnsrr, resources: {limits: {cpus: "0.3"}}}
  api:
    <<: *app
    environment: {ROLE: api, STORE: "http://tasks.store:8000"}
    deploy: {replicas: 2, endpoint_mode: dnsrr, resources: {limits: {cpus: "0.3"}}, placement: {max_replicas_per_node: 1}}
  store:
    <<: *app
    environment: {ROLE: store}
    deploy: {endpoint_mode: dnsrr, resources: {limits: {cpus: "0.3"}}, placement: {constraints: [node.role == manager]}}

networks:
  back: {driver: overlay}
