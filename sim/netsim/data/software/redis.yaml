description: Redis
images: [redis, redis-stack, redis-stack-server, valkey]
measured_on: redis 7.0.15 on Debian 12
image.shutdown_time: {value: 100ms, source: measured}
work.backlog: {value: 511, source: measured}
work.connections: {value: 10000, source: "measured: maxclients; further connections get an error"}
