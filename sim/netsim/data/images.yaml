# Well-known images, recognized by a part of their name: their role and their CPU time per request.
# The registry and tag are ignored, and the first matching row applies.
#
# `cpu` is the low, assumed and high CPU time per request. Confidence: low. The assumed value is
# typical for such programs on a 3 GHz core, but the true one depends on the request. `netsim
# import`
# marks each value as an assumption, and `netsim run` reports which assumptions matter.
roles:
  app: {cpu: [2ms, 10ms, 50ms], description: a custom application}
  proxy: {cpu: [50us, 150us, 500us], description: a proxy}
  database: {cpu: [200us, 1ms, 5ms], description: a database}
  cache: {cpu: [20us, 50us, 200us], description: a cache}
  queue: {cpu: [50us, 150us, 500us], description: a message broker}
  search: {cpu: [1ms, 5ms, 25ms], description: a search engine}
  model: {cpu: [200ms, 2s, 20s], description: a language model}
  files: {cpu: [200us, 1ms, 5ms], description: an object store}
  pages: {cpu: [50us, 200us, 1ms], description: a static web server}
  metrics: {cpu: [1ms, 5ms, 25ms], description: a metrics database}
  dashboard: {cpu: [2ms, 10ms, 50ms], description: a dashboard}
  exporter: {cpu: [1ms, 5ms, 20ms], description: a metrics exporter}
  tracing: {cpu: [50us, 200us, 1ms], description: a trace or log collector}
  shipper: {cpu: [50us, 200us, 1ms], description: a log or metrics shipper}
  tunnel: {cpu: [50us, 150us, 500us], description: a tunnel}
  agent: {cpu: [1ms, 5ms, 20ms], description: a node agent}
  docker: {cpu: [200us, 1ms, 5ms], description: a Docker socket proxy}
  tool: {cpu: [1ms, 5ms, 20ms], description: an admin tool}

# `asks`: the roles that the program normally calls if they are on one of its networks.
# `starts_before: asked`: the program calls every service listed under its depends_on or links.
# `data: elsewhere`: the program is a proxy for a data store, so it can have several replicas.
images:
  - {part: [dockercloud/haproxy, eeacms/haproxy], role: proxy, starts_before: asked}
  - {part: [forward-auth, oauth2-proxy, authelia, authentik, keycloak], role: app}
  - {part: [exporter, cadvisor, statsd, pushgateway], role: exporter}
  - {part: [socket-proxy, dockersocket, docker-proxy], role: docker}
  - {part: [pgbouncer, pgpool, proxysql, pgcat], role: database, data: elsewhere}
  - {part: [adminer, phpmyadmin, pgadmin, mongo-express, redis-commander, redisinsight, kafdrop, kafka-ui, dozzle, visualizer, swarmpit,
            swarmprom, shepherd, watchtower, ouroboros, swarm-cronjob, backup, curl, busybox, companion, elastalert, curator, certbot, diun], role: tool}
  - {part: [portainer/agent, portainer-agent, swarmpit/agent, node-agent, newrelic/infrastructure, datadog/agent, netdata], role: agent}
  - {part: [portainer], role: tool}
  - {part: [cloudflared, ngrok, tailscale, wireguard], role: tunnel}
  - {part: [traefik, haproxy, envoy, caddy, nginx, openresty, varnish, squid, kong, "library/httpd", apache, jwilder, swag, lighttpd], role: proxy}
  - {part: [redis, valkey, keydb, dragonfly, memcached], role: cache}
  - {part: [rabbitmq, kafka, nats, redpanda, activemq, artemis, pulsar, mosquitto, emqx, beanstalkd, nsqd, zeromq], role: queue}
  - {part: [elasticsearch, opensearch, solr, meilisearch, typesense, sphinx, manticore], role: search}
  - {part: [prometheus, victoria, thanos, mimir, graphite], role: metrics, asks: [exporter]}
  - {part: [grafana/loki, grafana-loki, jaeger, zipkin, tempo, otel, opentelemetry, logstash, graylog, fluentd, fluent-bit, vector, seq, sentry-relay], role: tracing}
  - {part: [promtail, filebeat, metricbeat, telegraf, logspout, alloy, heartbeat, journalbeat], role: shipper}
  - {part: [grafana, chronograf], role: dashboard, asks: [metrics]}
  - {part: [kibana, opensearch-dashboards], role: dashboard, asks: [search]}
  - {part: [alertmanager, unsee, karma, uptime-kuma], role: dashboard}
  - {part: [postgres, postgis, timescale, pgvector, mysql, mariadb, percona, mongo, mssql, oracle, cockroach, cassandra, scylla, couchdb, couchbase,
            clickhouse, influxdb, questdb, neo4j, arangodb, orientdb, rethinkdb, etcd, consul, zookeeper, vault, qdrant, milvus, weaviate, chroma,
            surrealdb, ravendb, firebird, janusgraph, dgraph, edgedb], role: database}
  - {part: [wordpress, nextcloud, ghost, drupal, joomla, mediawiki, matomo, moodle, prestashop, magento], role: app, asks: [database]}
  - {part: [minio, seaweedfs, sftp, ceph, garage, registry], role: files}
  - {part: [ollama, vllm, localai, llama, text-generation, stable-diffusion, whisper], role: model}

# Programs that raise their open file limit at startup to systemd's default hard limit: Go (package os,
# since 1.19), Java (-XX:+MaxFDLimit), Node.js (PlatformInit in src/node.cc), MySQL and HAProxy. Not measured.
raise_open_files:
  most: 524288
  part: [traefik, caddy, etcd, consul, vault, prometheus, alertmanager, victoria, thanos, minio, seaweedfs, registry, cockroach, influxdb, grafana, loki, tempo,
         jaeger, otel, telegraf, cloudflared, nats, elasticsearch, opensearch, logstash, kafka, zookeeper, cassandra, solr, neo4j, activemq, tomcat, keycloak,
         node, ghost, mysql, mariadb, percona, haproxy]

# For a custom image, the service name can indicate the role.
names:
  - {part: [redis, cache, memcache], role: cache}
  - {part: [postgres, mysql, mariadb, mongo, database, sql], role: database}
  - {whole: [db, rds, pg], role: database}
  - {part: [rabbit, kafka, broker, queue-server, activemq], role: queue}
  - {part: [elasticsearch, opensearch], role: search}
  - {part: [prometheus], role: metrics}
  - {part: [nginx, traefik, haproxy, loadbalancer, load_balancer, load-balancer, reverse-proxy, reverse_proxy, gateway, ingress], role: proxy}
  - {part: [grafana, kibana], role: dashboard}
  - {part: [exporter], role: exporter}
