# check: guesses
# seed: 165639478
# why:
#   the risks do not depend on netsim's guesses: '{''loads'': [''15/s''], ''cpu_times'': [''web=10ms'']}: [{(''job-loss'', ''worker''), (''relative-bind-mount'', ''rabbitmq1''), (''pinned-data'', ''rabbitmq1''), (''update-downtime'', ''etcd1''), (''local-data'', ''etcd1''), (''update-downtime'', ''rabbitmq1''), (''pinned-service'', ''rabbitmq1''), (''unreplicated-data'', ''etcd1'')}, {('''
# size:
#   the risks do not depend on netsim's guesses: 1.0
# inputs:
#   files:
#     proxy-default.vcl: |
#       vcl 4.1;
#       backend default { .host = "web"; .port = "3000"; }
#     rabbitmq1-rabbitmq.conf: |
#       default_queue_type = classic
#     stack.yml: |
#       services:
#         web:
#           image: redmine
#           environment: {ETCD_ENDPOINTS: 'http://etcd1:2379', BROKER_URL: 'amqp://rabbitmq1:5672'}
#           deploy:
#             replicas: 5
#             placement:
#               preferences:
#               - {spread: node.labels.zone}
#             resources:
#               limits: {cpus: '0.25', memory: 256M}
#           healthcheck: {test: 'curl -f http://localhost:3000/health', interval: 5s, timeout: 2s, retries: 3}
#           stop_grace_period: 2s
#           networks: [front]
#         proxy:
#           image: varnish
#           deploy:
#             replicas: 3
#             resources:
#               limits: {cpus: '2'}
#             restart_policy: {condition: on-failure}
#           healthcheck: {test: 'curl -f http://localhost:80/health', interval: 5s, timeout: 2s, retries: 3}
#           depends_on: [web]
#           ports:
#           - {target: 80, published: 80, mode: host}
#           networks: [front]
#           configs:
#           - {source: proxy-default.vcl, target: /etc/varnish/default.vcl}
#         etcd1:
#           image: quay.io/coreos/etcd:v3.6.5
#           command: etcd
#           environment: {GOMAXPROCS: '8'}
#           volumes: ['etcd1-data:/etcd-data']
#           deploy:
#             replicas: 3
#             resources:
#               reservations: {cpus: '2', memory: 4G}
#             update_config: {parallelism: 0}
#           healthcheck: {test: nc -z localhost 2379}
#           init: true
#           networks: [front]
#         rabbitmq1:
#           image: rabbitmq:4-management
#           volumes: ['rabbitmq1-data:/var/lib/rabbitmq', './rabbitmq1-rabbitmq.conf:/etc/rabbitmq/rabbitmq.conf:ro']
#           deploy:
#             replicas: 1
#             placement:
#               constraints: [node.labels.rabbitmq1 == true]
#           healthcheck: {test: nc -z localhost 5672, interval: 10s, start_period: 30s, start_interval: 1s}
#           networks: [front]
#         worker:
#           image: example/shop:1
#           command: rq worker-pool --worker-ttl=1260 --job-monitoring-interval 90
#           environment: {ETCD_ENDPOINTS: 'http://etcd1:2379', BROKER_URL: 'amqp://rabbitmq1:5672'}
#           x-netsim:
#             software_options: {retry: '0'}
#           deploy:
#             replicas: 2
#             resources:
#               limits: {cpus: '1', memory: 1G}
#               reservations: {cpus: '0.5', memory: 512M}
#             update_config: {order: start-first, parallelism: 2, delay: 10s, failure_action: rollback}
#           healthcheck: {test: 'curl -f http://localhost:8000/health', interval: 5s, timeout: 2s, retries: 3}
#           stop_grace_period: 2s
#           networks: [front]
#       networks:
#         front: {driver: overlay}
#       volumes:
#         etcd1-data: {}
#         rabbitmq1-data: {}
#       configs:
#         proxy-default.vcl: {file: ./proxy-default.vcl}
