description: a cache
role: cache
priority: 210
image_contains: [redis, valkey, keydb, dragonfly, memcached]
service_names: [redis, memcache, cache]
cost:
  cpu: [13us, 50us, 300us]
  source: >-
    measured: Redis takes 0.04 to 0.29 ms for the three commands of a request with a session, less
    under load; the low end is one such command
