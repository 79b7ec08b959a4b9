# check: causes
# seed: 165639477
# why:
#   the first cause names the defect's kind and place: 'link_down: Expected(code=''link_down'', places=[''shop-db-host-1'']), got [''no_backend at shop-db 100%'', ''no_backend at shop-db 100%'']'
#   two planted defects are both listed: 'link_down and small_pool: no [Expected(code=''link_down'', places=[''shop-db-host-1''])] in client_pool at blog-web 92%, no_backend at shop-db 8%'
# size:
#   the first cause names the defect's kind and place: 1.0
#   two planted defects are both listed: 1.0
# inputs:
#   defects:
#   - kind: link_down
#     branch: shop
#     expected:
#     - link_down
#     - - shop-db-host-1
#   - kind: small_pool
#     branch: blog
#     expected:
#     - client_pool
#     - - blog-web
#   healthy:
#     netsim: 1
#     duration: 30s
#     warmup: 1s
#     nodes:
#       main:
#         role: manager
#         count: 3
#         labels:
#           for: main
#       shop-store-host:
#         count: 2
#         labels:
#           for: shop-store
#       shop-db-host:
#         count: 2
#         labels:
#           for: shop-db
#       blog-web-host:
#         count: 2
#         labels:
#           for: blog-web
#       blog-api-host:
#         count: 2
#         labels:
#           for: blog-api
#     outside:
#       load_balancer:
#         nodes:
#         - main-1
#         - main-2
#         - main-3
#     networks:
#       shop:
#         encrypted: false
#       blog:
#         encrypted: false
#     services:
#       edge:
#         replicas: 2
#         ports:
#         - 80:80
#         networks:
#         - shop
#         - blog
#         routes:
#           /shop:
#             calls:
#             - to: shop-web
#               connection:
#                 pool: 32
#           /blog:
#             calls:
#             - to: blog-web
#               connection: new
#               timeout: 5s
#         work:
#           cpu: 200us
#         placement:
#           constraints:
#           - node.labels.for == main
#       shop-web:
#         replicas: 2
#         networks:
#         - shop
#         endpoint_mode: dnsrr
#         work:
#           cpu:
#             exponential:
#               mean: 500us
#           threads: 1
#         calls:
#         - to: shop-api
#           connection: new
#           retries:
#             max: 1
#             backoff: 10ms
#         placement:
#           constraints:
#           - node.labels.for == main
#       shop-api:
#         replicas: 2
#         networks:
#         - shop
#         endpoint_mode: vip
#         work:
#           cpu:
#             exponential:
#               mean: 500us
#           threads: 1
#           workers: 32
#         calls:
#         - to: shop-store
#           connection: new
#         placement:
#           constraints:
#           - node.labels.for == main
#       shop-store:
#         replicas: 2
#         networks:
#         - shop
#         endpoint_mode: vip
#         work:
#           cpu:
#             exponential:
#               mean: 2ms
#           threads: 1
#           workers: 8
#         calls:
#         - to: shop-db
#           connection:
#             pool: 128
#           retries:
#             max: 1
#             backoff: 10ms
#         placement:
#           constraints:
#           - node.labels.for == shop-store
#       shop-db:
#         replicas: 2
#         networks:
#         - shop
#         endpoint_mode: dnsrr
#         work:
#           cpu:
#             exponential:
#               mean: 500us
#         calls: []
#         placement:
#           constraints:
#           - node.labels.for == shop-db
#       blog-web:
#         replicas: 2
#         networks:
#         - blog
#         endpoint_mode: vip
#         work:
#           cpu:
#             exponential:
#               mean: 2ms
#           threads: 1
#         calls:
#         - to: blog-api
#           connection:
#             pool: 32
#           retries:
#             max: 1
#             backoff: 100ms
#         placement:
#           constraints:
#           - node.labels.for == blog-web
#       blog-api:
#         replicas: 2
#         networks:
#         - blog
#         endpoint_mode: vip
#         work:
#           cpu:
#             exponential:
#               mean: 500us
#           io_wait: 5ms
#         calls: []
#         placement:
#           constraints:
#           - node.labels.for == blog-api
#     load:
#       shop:
#         from: outside
#         to: edge:80/shop
#         rate: 20/s
#         timeout: 3s
#         connection: new
#       blog:
#         from: outside
#         to: edge:80/blog
#         rate: 20/s
#         timeout: 2s
#         connection: new
#     seed: 165639477
#     runs: 1
#   two:
#     netsim: 1
#     duration: 30s
#     warmup: 1s
#     nodes:
#       main:
#         role: manager
#         count: 3
#         labels:
#           for: main
#       shop-store-host:
#         count: 2
#         labels:
#           for: shop-store
#       shop-db-host:
#         count: 2
#         labels:
#           for: shop-db
#       blog-web-host:
#         count: 2
#         labels:
#           for: blog-web
#       blog-api-host:
#         count: 2
#         labels:
#           for: blog-api
#     outside:
#       load_balancer:
#         nodes:
#         - main-1
#         - main-2
#         - main-3
#     networks:
#       shop:
#         encrypted: false
#       blog:
#         encrypted: false
#     services:
#       edge:
#         replicas: 2
#         ports:
#         - 80:80
#         networks:
#         - shop
#         - blog
#         routes:
#           /shop:
#             calls:
#             - to: shop-web
#               connection:
#                 pool: 32
#           /blog:
#             calls:
#             - to: blog-web
#               connection: new
#               timeout: 5s
#         work:
#           cpu: 200us
#         placement:
#           constraints:
#           - node.labels.for == main
#       shop-web:
#         replicas: 2
#         networks:
#         - shop
#         endpoint_mode: dnsrr
#         work:
#           cpu:
#             exponential:
#               mean: 500us
#           threads: 1
#         calls:
#         - to: shop-api
#           connection: new
#           retries:
#             max: 1
#             backoff: 10ms
#         placement:
#           constraints:
#           - node.labels.for == main
#       shop-api:
#         replicas: 2
#         networks:
#         - shop
#         endpoint_mode: vip
#         work:
#           cpu:
#             exponential:
#               mean: 500us
#           threads: 1
#           workers: 32
#         calls:
#         - to: shop-store
#           connection: new
#         placement:
#           constraints:
#           - node.labels.for == main
#       shop-store:
#         replicas: 2
#         networks:
#         - shop
#         endpoint_mode: vip
#         work:
#           cpu:
#             exponential:
#               mean: 2ms
#           threads: 1
#           workers: 8
#         calls:
#         - to: shop-db
#           connection:
#             pool: 128
#           retries:
#             max: 1
#             backoff: 10ms
#           timeout: 1s
#         placement:
#           constraints:
#           - node.labels.for == shop-store
#       shop-db:
#         replicas: 2
#         networks:
#         - shop
#         endpoint_mode: dnsrr
#         work:
#           cpu:
#             exponential:
#               mean: 500us
#         calls: []
#         placement:
#           constraints:
#           - node.labels.for == shop-db
#       blog-web:
#         replicas: 1
#         networks:
#         - blog
#         endpoint_mode: vip
#         work:
#           cpu:
#             exponential:
#               mean: 2ms
#           threads: 1
#         calls:
#         - to: blog-api
#           connection:
#             pool: 1
#           retries:
#             max: 1
#             backoff: 100ms
#         placement:
#           constraints:
#           - node.labels.for == blog-web
#       blog-api:
#         replicas: 2
#         networks:
#         - blog
#         endpoint_mode: vip
#         work:
#           cpu:
#             exponential:
#               mean: 500us
#           io_wait: 100ms
#         calls: []
#         placement:
#           constraints:
#           - node.labels.for == blog-api
#     load:
#       shop:
#         from: outside
#         to: edge:80/shop
#         rate: 20/s
#         timeout: 3s
#         connection: new
#       blog:
#         from: outside
#         to: edge:80/blog
#         rate: 20/s
#         timeout: 2s
#         connection: new
#     faults:
#     - at: 8s
#       link_down: shop-db-host-1
#       for: 10s
#     seed: 165639477
#     runs: 1
netsim: 1
duration: 30s
warmup: 1s
nodes:
  main:
    role: manager
    count: 3
    labels: {for: main}
  shop-store-host:
    count: 2
    labels: {for: shop-store}
  shop-db-host:
    count: 2
    labels: {for: shop-db}
  blog-web-host:
    count: 2
    labels: {for: blog-web}
  blog-api-host:
    count: 2
    labels: {for: blog-api}
outside:
  load_balancer:
    nodes: [main-1, main-2, main-3]
networks:
  shop: {encrypted: false}
  blog: {encrypted: false}
services:
  edge:
    replicas: 2
    ports: ['80:80']
    networks: [shop, blog]
    routes:
      /shop:
        calls:
        - to: shop-web
          connection: {pool: 32}
      /blog:
        calls:
        - {to: blog-web, connection: new, timeout: 5s}
    work: {cpu: 200us}
    placement:
      constraints: [node.labels.for == main]
  shop-web:
    replicas: 2
    networks: [shop]
    endpoint_mode: dnsrr
    work:
      cpu:
        exponential: {mean: 500us}
      threads: 1
    calls:
    - to: shop-api
      connection: new
      retries: {max: 1, backoff: 10ms}
    placement:
      constraints: [node.labels.for == main]
  shop-api:
    replicas: 2
    networks: [shop]
    endpoint_mode: vip
    work:
      cpu:
        exponential: {mean: 500us}
      threads: 1
      workers: 32
    calls:
    - {to: shop-store, connection: new}
    placement:
      constraints: [node.labels.for == main]
  shop-store:
    replicas: 2
    networks: [shop]
    endpoint_mode: vip
    work:
      cpu:
        exponential: {mean: 2ms}
      threads: 1
      workers: 8
    calls:
    - to: shop-db
      connection: {pool: 128}
      retries: {max: 1, backoff: 10ms}
      timeout: 1s
    placement:
      constraints: [node.labels.for == shop-store]
  shop-db:
    replicas: 2
    networks: [shop]
    endpoint_mode: dnsrr
    work:
      cpu:
        exponential: {mean: 500us}
    calls: []
    placement:
      constraints: [node.labels.for == shop-db]
  blog-web:
    replicas: 2
    networks: [blog]
    endpoint_mode: vip
    work:
      cpu:
        exponential: {mean: 2ms}
      threads: 1
    calls:
    - to: blog-api
      connection: {pool: 32}
      retries: {max: 1, backoff: 100ms}
    placement:
      constraints: [node.labels.for == blog-web]
  blog-api:
    replicas: 2
    networks: [blog]
    endpoint_mode: vip
    work:
      cpu:
        exponential: {mean: 500us}
      io_wait: 5ms
    calls: []
    placement:
      constraints: [node.labels.for == blog-api]
load:
  shop: {from: outside, to: 'edge:80/shop', rate: 20/s, timeout: 3s, connection: new}
  blog: {from: outside, to: 'edge:80/blog', rate: 20/s, timeout: 2s, connection: new}
faults:
- {at: 8s, link_down: shop-db-host-1, for: 10s}
seed: 165639477
runs: 1
