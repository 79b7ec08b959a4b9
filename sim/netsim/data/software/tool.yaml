description: an admin tool
role: tool
priority: 240
image_contains: [phpmyadmin, pgadmin, mongo-express, redis-commander, redisinsight,
  kafdrop, kafka-ui, dozzle, visualizer, swarmpit, swarmprom, shepherd, watchtower, ouroboros,
  swarm-cronjob, backup, curl, busybox, companion, elastalert, curator, certbot, diun, portainer,
  temporalio/ui, temporalio/web, temporalio/admin-tools, almir/webhook, adnanh/webhook, redpandadata/console,
  minio/console, minio/mc, registry-ui, registry-frontend, kafka-manager, kowl, schema-registry-ui,
  elasticsearch-head, elasticvue, dejavu, redis-insight, mongoku, nosqlclient, supabase/studio, postgres-meta,
  gantry, docker-gc, docker-prune, dockge, cloudflare-ddns, ofelia, pgweb, pghero, dbgate, cloudbeaver]
cost:
  cpu: [300us, 5ms, 200ms]
  source: >-
    estimated (low confidence): these are web applications of all kinds, so the range is that of a
    custom application
