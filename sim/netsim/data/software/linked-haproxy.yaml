description: an HAProxy that configures itself from links
extends: [proxy]
priority: 300
image_contains: [dockercloud/haproxy, eeacms/haproxy]
calls_all_dependencies: true
