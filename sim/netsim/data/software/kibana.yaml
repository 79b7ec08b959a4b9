description: a search dashboard
extends: [dashboard]
priority: 195
image_contains: [kibana, opensearch-dashboards]
service_names: [kibana]
typical_callees: [search]
