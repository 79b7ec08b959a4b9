# The stack for forum.py. See shop.yml.
version: "3.8"
x-app: &app
  image: shop/app:1
  command: [/usr/bin/python3, /app/forum.py]
  volumes: ["/usr:/usr:ro", "/lib:/lib:ro", "/lib64:/lib64:ro", "${APP}:/app:ro"]
  networks: [back]

services:
  web:
    <<: *app
    environment: {ROLE: web, PEOPLE: "http://tasks.people:8000", POSTS: "http://tasks.posts:8000"}
    ports: [{target: 8000, published: 8080, mode: host}]
    deploy: {mode: global, endpoint_mode: dnsrr, resources: {limits: {cpus: "0.25"}}}
  people:
    <<: *app
    environment: {ROLE: people}
    deploy: {endpoint_mode: dnsrr, resources: {limits: {cpus: "0.3"}}, placement: {constraints: [node.role == manager]}}
  posts:
    <<: *app
    environment: {ROLE: posts}
    deploy: {replicas: 2, endpoint_mode: dnsrr, resources: {limits: {cpus: "0.35"}}, placement: {max_replicas_per_node: 1}}

networks:
  back: {driver: overlay}
