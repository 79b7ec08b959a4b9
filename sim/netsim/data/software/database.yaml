description: a database
role: database
priority: 130
image_contains: [postgres, postgis, timescale, pgvector, mysql, mariadb, percona, mongo, mssql,
  oracle, cockroach, cassandra, scylla, couchdb, couchbase, clickhouse, influxdb, questdb, neo4j,
  arangodb, orientdb, rethinkdb, etcd, consul, zookeeper, vault, qdrant, milvus, weaviate, chroma,
  surrealdb, ravendb, firebird, janusgraph, dgraph, edgedb]
service_names: [postgres, mysql, mariadb, mongo, database, sql, '^(db|rds|pg)$']
cost:
  cpu: [200us, 3ms, 25ms]
  source: >-
    measured, for all queries of one request: PostgreSQL takes 2.9 ms behind Django with kept
    connections, 14 to 17 ms with new ones, and up to 25 ms behind Gitea; the low end, a single
    indexed query, is an estimate
