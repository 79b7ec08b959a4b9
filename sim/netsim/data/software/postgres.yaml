description: PostgreSQL
images: [postgres, postgresql, postgis, timescale, timescaledb, timescaledb-ha, pgvector]
measured_on: postgresql 15 on Debian 12
image.shutdown_time:
  value: 100ms
  source: >-
    measured: SIGINT, the image's stop signal, aborts running queries
work.backlog: {value: 244, source: measured}
work.connections:
  value: 100
  source: >-
    measured: max_connections; further connections get an error
