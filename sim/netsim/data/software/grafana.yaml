description: a metrics dashboard
extends: [dashboard]
priority: 150
image_contains: [grafana, chronograf]
service_names: [grafana]
typical_callees: [metrics]
