what: Redis
images: [redis, redis-stack, redis-stack-server, valkey]
measured: redis 7.0.15 on Debian 12
image.shutdown_time: {value: 100ms, how: measured}
work.backlog: {value: 511, how: measured}
work.connections: {value: 10000, how: "measured: maxclients; the next one gets an error"}
