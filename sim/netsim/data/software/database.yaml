description: a database
role: database
priority: 130
image_contains: [postgres, postgis, timescale, pgvector, mysql, mariadb, percona, mongo, mssql,
  oracle, cockroach, cassandra, scylla, couchdb, couchbase, clickhouse, influxdb, questdb, neo4j,
  arangodb, orientdb, rethinkdb, etcd, consul, zookeeper, vault, qdrant, milvus, weaviate, chroma,
  surrealdb, ravendb, firebird, janusgraph, dgraph, edgedb, mssql/server, azure-sql-edge]
service_names: [postgres, mysql, mariadb, mongo, database, sql, '^(db|rds|pg)$']
cost:
  cpu: [50us, 3ms, 25ms]
  source: >-
    measured, for all queries of one request: 0.2 ms for a single indexed query, 3 ms for 13
    statements in MariaDB, 14 to 17 ms behind Django with a new PostgreSQL connection, and up to 25
    ms behind Gitea and Redmine. The low end allows for faster CPUs
