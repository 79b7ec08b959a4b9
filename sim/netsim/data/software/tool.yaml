description: an admin tool
role: tool
priority: 240
image_contains: [adminer, phpmyadmin, pgadmin, mongo-express, redis-commander, redisinsight,
  kafdrop, kafka-ui, dozzle, visualizer, swarmpit, swarmprom, shepherd, watchtower, ouroboros,
  swarm-cronjob, backup, curl, busybox, companion, elastalert, curator, certbot, diun, portainer]
cost:
  cpu: [1ms, 5ms, 20ms]
  source: >-
    estimated (low confidence): typical on a 3 GHz core; the true value depends on the request
