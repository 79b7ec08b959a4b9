what: PostgreSQL
images: [postgres, postgresql, postgis, timescale, timescaledb, timescaledb-ha, pgvector]
measured: postgresql 15 on Debian 12
image.shutdown_time: {value: 100ms, how: "measured: SIGINT, the stop signal of the image, cuts queries"}
work.backlog: {value: 244, how: measured}
work.connections: {value: 100, how: "measured: max_connections; the next one gets an error"}
