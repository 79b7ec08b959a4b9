x-server: &server
  image: python:3.13
  command: [python3, /srv/peer.py, serve, "8000"]
  configs: [{source: peer, target: /srv/peer.py}]
services:
  web:
    <<: *server
    ports: ["8080:8000", {target: 8000, published: 8081, mode: host}]
    deploy: {replicas: 2, placement: {constraints: [node.role == worker, node.hostname != node-4]}}
  rr:
    <<: *server
    deploy:
      replicas: 2
      endpoint_mode: dnsrr
      placement: {constraints: [node.role == worker, node.hostname != node-4]}
  client:
    <<: *server
    deploy: {placement: {constraints: [node.hostname == node-4]}}
configs:
  peer: {file: ./peer.py}
