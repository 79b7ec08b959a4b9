# check: guesses
# seed: 333838277
# why:
#   the risks do not depend on netsim's guesses: '{''nodes'': ''3x4'', ''cpu_times'': [''web=10ms'']}: [{(''single-point.replica-set'', ''redis-cluster''), (''update-downtime'', ''proxy''), (''update-downtime'', ''web''), (''single-replica'', ''proxy''), (''unhealthy-not-replaced'', ''redis1''), (''memory.unknown'', ''node'')}, {(''update-downtime'', ''proxy''), (''update-downtime'', '''
# size:
#   the risks do not depend on netsim's guesses: 1.0
# inputs:
#   files:
#     stack.yml: |
#       services:
#         web:
#           image: codeberg.org/forgejo/forgejo:11
#           environment: {GOMAXPROCS: '8', GITEA__database__MAX_IDLE_CONNS: '1', REDIS_URL: 'redis://redis1:6379/0'}
#           x-netsim:
#             software_options: {sigterm_handler: 'false'}
#           deploy:
#             replicas: 11
#             resources:
#               limits: {cpus: '1', memory: 1G}
#               reservations: {cpus: '0.5', memory: 512M}
#             update_config: {parallelism: 0}
#           healthcheck: {test: 'curl -f http://localhost:3000/health', interval: 30s, timeout: 10s, retries: 5, start_period: 60s}
#           stop_grace_period: 30s
#           networks: [front]
#         proxy:
#           image: dockercloud/haproxy
#           deploy:
#             replicas: 1
#             restart_policy: {condition: on-failure}
#           depends_on: [web]
#           ports: ['80:80']
#           networks: [front]
#         redis1:
#           image: redis:7
#           command: redis-server
#           environment: {VALKEY_CLUSTER_ENABLED: 'yes'}
#           volumes: ['redis1-data:/data']
#           deploy:
#             replicas: 1
#             resources:
#               limits: {memory: 1G}
#             update_config: {parallelism: 0}
#             restart_policy: {condition: on-failure}
#           healthcheck: {test: 'curl -f http://localhost:6379/health', interval: 10s, start_period: 30s, start_interval: 1s}
#           networks: [front]
#         redis2:
#           image: redis:7
#           command: redis-server
#           environment: {VALKEY_CLUSTER_ENABLED: 'yes', VALKEY_MASTER_HOST: redis1}
#           volumes: ['redis2-data:/data']
#           deploy:
#             replicas: 1
#             placement:
#               constraints: [node.hostname == redis2-host]
#           networks: [front]
#         redis3:
#           image: redis:7
#           command: redis-server
#           environment: {VALKEY_CLUSTER_ENABLED: 'yes', VALKEY_MASTER_HOST: redis1}
#           volumes: ['/srv/redis3:/data']
#           deploy:
#             replicas: 1
#             placement:
#               preferences:
#               - {spread: node.labels.zone}
#             resources:
#               reservations: {cpus: '2', memory: 4G}
#             restart_policy: {condition: any, delay: 1s}
#           healthcheck: {test: 'curl -f http://localhost:6379/health', interval: 30s, timeout: 10s, retries: 5, start_period: 60s}
#           networks: [front]
#       networks:
#         front: {driver: overlay}
#       volumes:
#         redis1-data: {}
#         redis2-data: {}
