# Servers that replace their workers, and one that cannot start without its database.
netsim: 1
nodes: {node: {role: manager}}
services:
  web:
    software: gunicorn
    software_options: {workers: 2, max_requests: 100}
    ports: ["80:80"]
    image: {needs: [db], if_unavailable: exit}
    healthcheck: {interval: 5s}
    calls: [{to: php}, {to: db}]
  php: {software: php-fpm}
  db: {}
load:
  users: {from: outside, to: "web:80", rate: 1/s}
