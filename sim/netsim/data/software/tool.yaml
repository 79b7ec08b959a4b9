description: an admin tool
role: tool
priority: 240
image_contains: [phpmyadmin, pgadmin, mongo-express, redis-commander, redisinsight,
  kafdrop, kafka-ui, dozzle, visualizer, swarmpit, swarmprom, shepherd, watchtower, ouroboros,
  swarm-cronjob, backup, curl, busybox, companion, elastalert, curator, certbot, diun, portainer]
cost:
  cpu: [300us, 5ms, 200ms]
  source: >-
    estimated (low confidence): these are web applications of all kinds, so the range is that of a
    custom application
